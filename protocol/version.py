"""The version of decmesh. It is defined here because deployed hosts have no package metadata."""

RELEASE = "0.20.0"
