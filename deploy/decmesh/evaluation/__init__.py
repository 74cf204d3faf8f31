"""The one way to simulate, follow up and judge a scenario."""
