"""The generated tests of custom control code: stimuli that the built-in boards calibrate."""
