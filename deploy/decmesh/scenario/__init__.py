"""Read and validate TOML scenario files, and resolve them to SI units and ticks."""
