"""The processes that a launcher starts (`children`), and those that they start (`process_tree`)."""
