"""The manual's recipes give a library the simulated time, also across the wrap of a timer."""

import time

import pytest

import decmesh
from tests.decmesh.emulation import needs_emulator
from tests.docs.documents import CHAPTERS, blocks
from tests.module_agent.step.projects import needs_compiler

pytestmark = pytest.mark.slow

PRINTED = {block.file: block.text for block in blocks(CHAPTERS / "reference/execution.md")}
REPLUG = [{"at_s": 0.1, "do": "unplug", "joint": "hip", "duration_s": 0.02}]
SIMPLE_PID = """
import time

class PID:
    '''A PI controller with the constructor of simple-pid 2, which also reads the clock.'''

    def __init__(self, kp, ki, kd, sample_time=0.01, time_fn=time.monotonic):
        self.kp, self.ki, self.time_fn, self.last, self.sum = kp, ki, time_fn, time_fn(), 0.0

    def __call__(self, value):
        now = self.time_fn()
        self.sum, self.last = self.sum + value * (now - self.last), now
        return -(self.kp * value + self.ki * self.sum)
"""
SMALL_PID = """
import time

class Integral:
    def __init__(self):
        self.sum, self.last = 0.0, time.monotonic()

    def __call__(self, error):
        now = time.monotonic()
        self.sum, self.last = self.sum + error * (now - self.last), now
        return self.sum
"""
LIBRARY = """
#include <Arduino.h>

struct Integral {
  TIME last_us = micros(), last_ms = millis();
  float sum = 0;

  float update(float error) {
    TIME now_us = micros(), now_ms = millis();
    if (now_us < last_us && now_ms < last_ms)
      puts("wrapped");
    sum += error * (micros() - last_us) * 1e-6f + error * (millis() - last_ms) * 1e-3f;
    last_us = now_us, last_ms = now_ms;
    return sum;
  }
};
"""
LAW = """
#include "decmesh_servo.h"
#include <stdio.h>
#include "integral.h"

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  set_clock(seen->tick, config->tick_s, decmesh_param(config, "start_s", 0));
  static Integral integral;
  if (seen->tick == 123)
    printf("%lu %lu\\n", (unsigned long)millis(), (unsigned long)micros());
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s + 5 * integral.update(seen->error_rad));
}
"""
BEFORE_WRAP_S = 4294967


class WithoutClock:
    """The law of both Python recipes, integrated over ticks."""

    def __init__(self, config):
        self.tick_s, self.sum, self.last = config.tick_s, 0.0, None

    def torque_nm(self, seen):
        if self.last is not None:
            self.sum += seen.error_rad * (seen.tick - self.last) * self.tick_s
        self.last, load = seen.tick, seen.body.supported
        feedback_nm = 60 * seen.error_rad + 20 * seen.rate_rad_s + 5 * self.sum
        return -(load.mass_kg * 9.81 * load.x_m + feedback_nm)


def run(controller, **keys):
    keys = {"run.duration_s": 0.35, "event": REPLUG, "board.hip.controller": controller, **keys}
    result = decmesh.run("paper", set=keys)
    assert result.ending == "complete"
    return result


@pytest.mark.parametrize("module", ["pid_servo", "timed_servo"])
def test_a_python_library_integrates_over_the_simulated_time(module, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / f"{module}.py").write_text(PRINTED[f"{module}.py"])
    (tmp_path / "simple_pid.py").write_text(SIMPLE_PID)
    (tmp_path / "small_pid.py").write_text(SMALL_PID)
    clock = time.monotonic
    first, second = (run(f"{module}:Servo").ticks for _ in range(2))
    assert time.monotonic is clock
    assert first.state_sha256 == second.state_sha256
    assert first.angles_rad == pytest.approx(run(WithoutClock).ticks.angles_rad, abs=1e-12)


@needs_compiler
@pytest.mark.parametrize("core", [None, pytest.param("cortex-m4f", marks=needs_emulator)])
@pytest.mark.parametrize("time_type", ["unsigned long", "uint32_t"])
def test_the_wrap_of_the_arduino_timers_changes_no_bit(time_type, core, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Arduino.h").write_text(PRINTED["Arduino.h"].replace("unsigned long", time_type))
    (tmp_path / "integral.h").write_text(LIBRARY.replace("TIME", time_type))
    (tmp_path / "law.cpp").write_text(LAW)
    from_zero = run("law.cpp:torque_nm", event=[])
    assert [line.text for line in from_zero.log] == ["123 123000"]
    keys = {"board.hip.params.start_s": BEFORE_WRAP_S}
    keys |= {"board.hip.mcu.core": core} if core else {}
    late = run("law.cpp:torque_nm", event=[], **keys)
    wraps_s = [round(line.time_s - 0.00049, 3) for line in late.log if line.text == "wrapped"]
    assert wraps_s == ([0.296] if core or time_type == "uint32_t" else [])
    assert late.ticks.state_sha256 == from_zero.ticks.state_sha256
    replugged = run("law.cpp:torque_nm", **keys)
    assert replugged.ticks.state_sha256 == run("law.cpp:torque_nm").ticks.state_sha256
