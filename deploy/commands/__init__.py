"""The `decmesh` subcommands, one module per group, and their terminal output."""
