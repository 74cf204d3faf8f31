"""A board's knowledge of the body, from its own sensors and its neighbours' samples."""
