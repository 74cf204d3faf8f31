"""The resolution of `[body] legs = 2`: one planar chain becomes two legs and their holders."""
