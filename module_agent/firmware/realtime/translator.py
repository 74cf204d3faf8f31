"""Conversion between a realtime board's slots and the plant's ticks.

Inside the board a tick is a slot, i.e. one loop period. Slot s begins with plant tick s * (ticks
per period). The delay line, the integrator and the extrapolation count in slots, whereas frames
carry plant ticks. Only this module converts between the two.

The lumped delay is measured from the sensor to the joint. One period of it elapses between the
sample's arrival and the torque's effect. The delay line supplies the rest, in whole periods and at
least one.
"""

from dataclasses import replace

from module_agent.firmware.config import BoardConfig
from protocol.robot.cadence import Cadence
from protocol.robot.hardware import STEADY
from protocol.wire.frames import NO_TICK, LinkFrame, Observation


class SlotTranslator:
    """Converter between one board's slots and the plant's ticks."""

    def __init__(self, config: BoardConfig) -> None:
        assert config.cadence is not None, "requires a realtime scenario"
        self.cadence: Cadence = config.cadence
        self.ticks_per_period = self.cadence.ticks_per_period[config.index]
        self.config = self._in_slots(config)
        """The board's configuration with all times in slots, and election times in rounds."""
        self._epoch_ticks = 0 if config.election is None else config.election.period_rounds

    def _in_slots(self, config: BoardConfig) -> BoardConfig:
        period, election, estimators = self.ticks_per_period, config.election, config.estimators
        if estimators is not None:
            estimators = estimators.in_periods(period)
        if (failsafe := config.failsafe) is not None:
            failsafe = failsafe._replace(timeout_ticks=failsafe.timeout_ticks // period)
        if election is not None:
            rounds = election.period_rounds // self.cadence.ticks_per_round
            election = election._replace(
                period_rounds=rounds, ticks_per_round=self.cadence.ticks_per_round
            )
        return replace(
            config,
            tick_s=config.tick_s * period,
            lumped_delay_ticks=max(1, config.lumped_delay_ticks // period - 1),
            election=election,
            estimators=estimators,
            failsafe=failsafe,
            neighbour_timeout_ticks=self.whole_periods(config.neighbour_timeout_ticks),
            clock=STEADY,  # In realtime, the runtime owns the clock and its imperfections.
        )

    def plant_tick(self, slot: int) -> int:
        """Return the plant tick with which a slot begins."""
        return slot * self.ticks_per_period

    def slot(self, tick: int) -> int:
        """Return the slot that contains a plant tick."""
        return tick // self.ticks_per_period

    def whole_periods(self, ticks: int) -> int:
        """Convert a delay in plant ticks to periods, rounding up."""
        return -(-ticks // self.ticks_per_period)

    def round(self, slot: int) -> int:
        """Return the election round that contains a slot. All boards use the same numbering.

        If an epoch is not a whole number of rounds, the remainder belongs to its last round.
        """
        if self._epoch_ticks == 0:
            return slot
        epoch, ticks = divmod(self.plant_tick(slot), self._epoch_ticks)
        rounds = self._epoch_ticks // self.cadence.ticks_per_round
        return epoch * rounds + min(ticks // self.cadence.ticks_per_round, rounds - 1)

    def observation(self, observation: Observation) -> Observation:
        """Convert an observation's tick to a slot, and remove its separately applied command."""
        return observation._replace(tick=self.slot(observation.tick), command=b"")

    def incoming(self, frame: LinkFrame) -> LinkFrame:
        """Convert a received frame's sample tick to the nearest slot, and its roll's to a slot.

        The roll's tick is rounded down, so that an echo of it never looks newer than the original.
        """
        period = self.ticks_per_period
        if frame.roll_tick != NO_TICK:
            frame = frame._replace(roll_tick=self.slot(frame.roll_tick))
        if frame.sample_tick == NO_TICK:
            return frame
        return frame._replace(sample_tick=(frame.sample_tick + period // 2) // period)

    def outgoing(self, frame: LinkFrame) -> LinkFrame:
        """Convert an outgoing frame's slots to plant ticks."""
        if frame.roll_tick != NO_TICK:
            frame = frame._replace(roll_tick=self.plant_tick(frame.roll_tick))
        sample_tick = frame.sample_tick
        if sample_tick != NO_TICK:
            sample_tick = self.plant_tick(sample_tick)
        return frame._replace(tick=self.plant_tick(frame.tick), sample_tick=sample_tick)
