"""The work of `decmesh check`: it confirms predictions with trial runs, and searches for advice.

Subject                                         Start at
The order of the analysis                       confirmed_check
The verdicts that give exit code 24             failures
The runs that can refute a prediction           trial_run, sideways_check
Settings that remove a problem                  remedy_search, advice, network_remedies
The recommended rounds                          applied_rounds
The output                                      report, scenario_warnings, text/
"""
