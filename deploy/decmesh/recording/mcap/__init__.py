"""The format of `run.mcap`: container, channel definitions, encoding and decoding."""
