"""The fail-operational mode (S27 to S32). `supervisor` connects the other modules to a board."""
