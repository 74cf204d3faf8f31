"""Protection of the files that a user has, or relies on.

| Module | Protects against |
|---|---|
| `atomic_file` | A half-written file under its final name |
| `kept_files` | A command that replaces a file which it has not written |
| `protected_files` | A repeat of custom code that rewrites the files of its first run |
| `stale_junit` | An earlier command's JUnit file that passes for the result of a failed one |
"""
