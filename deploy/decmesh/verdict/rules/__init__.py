"""The rules that judge a run. They simulate nothing."""
