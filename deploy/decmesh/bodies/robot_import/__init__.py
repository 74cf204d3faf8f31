"""Convert a URDF or MuJoCo model into a sagittal-plane chain of segments and a scenario."""
