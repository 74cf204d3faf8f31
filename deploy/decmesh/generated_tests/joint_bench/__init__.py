"""The tests that compare a control law with itself, on one joint at a time."""
