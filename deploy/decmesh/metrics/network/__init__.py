"""Elections, links, buses and recovery times.

The path from the frames to the verdict on failed elections:

    recording/epochs           Finds the elections in the boards' frames, and those that failed.
    election_suspects          Lists the faults that can fail an election.
    election_causes            Ranks them, and decides which failures have no excuse.
      touched_elections        The elections that a fault excuses.
      lost_votes               The votes that a link fault hit.
      timely_votes             The same election with less loss.
      fault_attribution        The record of each election's faults, and its wording.
      custom_election_causes   The same decision for custom code.
      poor_links               Lasting loss and delay cannot excuse most elections.
      lasting_links            The link conditions that remain without the events.
    verdict/rules/
      election_verdict         Decides whether the failures fail the run.
"""
