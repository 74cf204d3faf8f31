"""`decmesh test`: check scenarios against the requirements and claims in their files."""
