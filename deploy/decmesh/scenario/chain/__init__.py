"""The robot of equal modules that `body.modules` generates."""
