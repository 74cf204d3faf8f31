"""Conformance tests: send scripted inputs to a board program and check its responses."""
