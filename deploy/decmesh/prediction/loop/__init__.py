"""The linearised control loop: its stability and margins, with elections and with a cut link."""
