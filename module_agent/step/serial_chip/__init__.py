"""A step board whose code runs on a real chip, behind a serial port (`c/step/serial`)."""
