"""The command line: the Typer application `app`, and one module per group of commands."""

from decmesh.cli.application import app

__all__ = ["app"]
