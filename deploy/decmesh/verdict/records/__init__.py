"""The types in which a verdict is stated and stored. They know no rule and no simulation.

kinds                The kinds of warnings, and the category of each
judgement            Reasons, gates and the status that they give
gates                The gate of each command and search, and the exit code
allow_lists          The warnings that generated tests allow
requirement_result   The result of one requirement
follow_up_policy     Which runs get a follow-up, and its plan
follow_up            The results of the repeats, as a recording stores them
"""
