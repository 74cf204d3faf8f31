"""The Python API behind `import decmesh`: scenarios, runs and recordings."""
