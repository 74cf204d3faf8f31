"""Build the deployment folders for a robot whose processes run on separate hosts."""
