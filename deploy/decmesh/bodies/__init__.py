"""Sources of robot bodies: human segment tables, and URDF or MuJoCo files."""
