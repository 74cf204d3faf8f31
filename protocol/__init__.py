"""Definitions shared by all decmesh processes: frames, Zenoh keys and the resolved scenario.

The package contains no control logic or dynamics. It depends only on the standard library, msgpack
and msgspec, which keeps a board process small.

Read `README.md` first, the wire specification. `wire/frames.py` implements its frames, and
`robot/scenario.py` the resolved scenario.
"""
