"""Predictions from a scenario alone, without a run of the robot.

Subject                                         Start at
Linear stability, gain and delay margins        stability, margins
Stability while the boards take turns           switched
Failed elections, and the rounds they need      agreement, rounds, loss_rounds
Cuts, spare links and detours                   cuts, redundancy, detours
Late and silent links                           bus, late_links, silences, expired_samples
Settings that remove a problem                  advice, network_remedies
"""
