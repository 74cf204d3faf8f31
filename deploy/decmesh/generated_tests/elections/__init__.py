"""The generated tests of a custom election rule: fault schedules on a locked body."""
