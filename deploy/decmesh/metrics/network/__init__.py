"""Elections, links, buses and recovery times."""
