"""The results of a stress test as text, HTML and JUnit XML."""
