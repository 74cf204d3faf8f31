"""Whether a run passes: its warnings, its requirements and the one judgement."""
