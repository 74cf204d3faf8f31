"""Scalar measures of a run, by name: the columns of a study and the subjects of requirements."""
