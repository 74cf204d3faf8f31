"""Sections of the report; each builds its figures and tables from the runs."""
