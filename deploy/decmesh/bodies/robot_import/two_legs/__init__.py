"""The import of a robot with both of its legs, for `decmesh import --legs 2`."""
