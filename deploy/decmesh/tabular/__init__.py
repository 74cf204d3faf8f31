"""Reading, writing and storing tables of numbers."""
