"""The types in which a verdict is stated and stored."""
