"""The fail-operational mode (S27 to S31). `supervisor` connects the other modules to a board."""
