"""A host library's logs are complete after each step, although it never flushes or closes them."""

import shutil
import sys

import pytest

from decmesh.generated_tests.sanitizer import sanitizing_compiler
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.step.engine import StepInputs
from module_agent.step.engines import build_engine
from protocol.robot.sensors import Readings
from tests.commands import decmesh

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        sys.platform != "linux" or not shutil.which("g++"), reason="needs libstdc++"
    ),
]

TICKS = 5
STREAMS = r"""#include "decmesh.h"
#include <cstdio>
#include <fstream>
#include <thread>
#include <unistd.h>
#include <vector>
static std::ofstream global("global.log");
static void block_a_reader() {
  int ends[2];
  if (pipe(ends) != 0) return;
  FILE *file = fdopen(ends[0], "r");
  std::thread([file] { fgetc(file); }).detach();
  while (ftrylockfile(file) == 0) { funlockfile(file); usleep(100); }
}
static std::ofstream started(const char *name) {
  std::ofstream file(name);
  file << 0;
  return file;
}
extern "C" void decmesh_step(const decmesh_config *, const decmesh_inputs *in, decmesh_outputs *) {
  int tick = in->readings.tick;
  if (tick == 0) block_a_reader();
  global << tick;
  static FILE *file = fopen("c.log", "w");
  fprintf(file, "%d", tick);
  static auto *leaked = new std::fstream("leaked.log", std::ios::out);
  *leaked << tick;
  static std::wofstream wide("wide.log");
  wide << tick;
  static std::ofstream characters("characters.log");
  characters.put('0' + tick);
  static std::vector<std::ofstream> moved;
  if (tick == 0) moved.emplace_back("moved.log");
  moved.resize(4 * moved.size());
  moved[0] << tick;
  static std::ofstream assigned;
  if (tick == 0) assigned = started("assigned.log");
  else assigned.put('0' + tick);
  static std::vector<std::ofstream> constructed;
  if (tick == 0) constructed.push_back(started("constructed.log"));
  else constructed[0].put('0' + tick);
  std::ofstream("local.log", std::ios::app) << tick;
  auto *deleted = new std::ofstream("deleted.log", std::ios::app);
  *deleted << tick;
  std::thread([deleted] { delete deleted; }).join();
  static std::ofstream reopened;
  reopened.close();
  reopened.open("reopened.log", std::ios::app);
  reopened << tick;
}
"""
LOGS = "global", "c", "leaked", "wide", "characters", "moved", "local", "deleted", "reopened"
LOGS += "assigned", "constructed"
FIRMWARE = r"""#include "decmesh.h"
#include <cstdio>
#include <fstream>
extern "C" void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *) {
  if (config->board != 2 || in->readings.tick < 0) return;
  static std::ofstream stream("stream.log", std::ios::app);
  static FILE *file = fopen("file.log", "a");
  stream << in->readings.tick << '\n';
  fprintf(file, "%d\n", (int)in->readings.tick);
}
"""  # noqa: E501
UNPLUGGED = """\
extends = "paper"
run = { duration_s = 0.1, tick_ms = 5 }
board."*".source = "board.cpp"
event = [{ at_s = 0.05, do = "unplug", joint = "hip" }]
"""


@pytest.mark.parametrize("is_sanitized", [False, True], ids=["plain", "sanitized"])
@pytest.mark.parametrize("compiler", ["gcc", "clang"])
def test_each_kind_of_stream_is_written_after_each_step(
    tmp_path, monkeypatch, compiler, is_sanitized
):
    if not shutil.which(compiler):
        pytest.skip(f"needs {compiler}")
    monkeypatch.setenv("CC", compiler)
    if is_sanitized:
        monkeypatch.setenv("CC", sanitizing_compiler())
    monkeypatch.chdir(tmp_path)
    (source := tmp_path / "board.cpp").write_text(STREAMS)
    config = board_config(load("paper", [f"board.*.source={source}"]), "knee")
    engine, expected = build_engine(config, 1, 1), ""
    for tick in range(TICKS):
        engine.step(StepInputs(config, tick, Readings(*[0] * len(Readings._fields)), 3, ()))
        expected += str(tick)
        logs = {name: (tmp_path / f"{name}.log").read_text() for name in LOGS}
        assert logs == dict.fromkeys(LOGS, expected)


@pytest.mark.parametrize("options", [[], ["--twin"]], ids=["processes", "twin"])
def test_an_unplugged_board_keeps_its_logs(tmp_path, options):
    (tmp_path / "board.cpp").write_text(FIRMWARE)
    (tmp_path / "robot.toml").write_text(UNPLUGGED)
    process = decmesh("run", "robot.toml", *options, "--out", "out", cwd=tmp_path)
    for name in ("stream.log", "file.log"):
        assert (tmp_path / name).read_text().split() == list(map(str, range(10))), process.stderr
