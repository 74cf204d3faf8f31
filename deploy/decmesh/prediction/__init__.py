"""Predictions from a scenario alone, without a run of the robot.

`network` needs no model of the body. `loop` builds on it, because late frames and elections change
the control loop. The files beside these folders need both.

Subject                                         Start at
All linear verdicts on a robot                  stability
Gain and delay margins                          loop/margins
Stability while the boards take turns           loop/switched
Failed elections, and the rounds they need      agreement, network/rounds, network/loss_rounds
Cuts, spare links and detours                   loop/cuts, redundancy, network/detours
Late and silent links                           network/bus, network/late_links, network/silences
"""
