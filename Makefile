# make run          install, then run the paper's experiment
# make lint         check style, formatting and types
# make check        lint and run the fast tests
# make test         lint and run all tests
# make bench        run the benchmarks; BENCH="--quick" for a short run
# make board        build the standalone C board; ZENOH_C or ZENOH_PICO is the library's installation prefix
# make firmware     build the Cortex-M firmware into build/ and print its sizes
# make docs         regenerate documentation tables, test vectors and C tables
# make lock         update the lock files (needs uv)
# make clean        delete .venv, build output and runs/

PYTHON ?= python3
BIN := .venv/bin
CORES := $(shell getconf _NPROCESSORS_ONLN)
# Work stealing keeps adjacent tests, which share cached runs, on one worker. Bytecode caching stays
# on because the tests start thousands of processes.
PYTEST := PYTHONDONTWRITEBYTECODE= $(BIN)/pytest --dist worksteal -n $(CORES)

.PHONY: board firmware run check test bench docs lint lock clean

run: .venv/run
	$(BIN)/decmesh paper

# Lists the slowest tests. Mark a test `slow` if it takes over 0.2 s on an idle machine.
check: lint
	$(PYTEST) -m "not sampling and not processes and not slow" --durations 10

test: lint
	$(PYTEST)

# These C files are formatted by hand or generated. Every other one follows .clang-format.
C_EXEMPT := $(addprefix module_agent/c/, \
  board.c board.h board_file.c body_view.c body_view.h frames.c frames.h hal.h hal_pipe.c \
  hal_zenoh.c link.c link.h main.c msgpack.c msgpack.h own_time.c own_time.h plausibility.c \
  plausibility.h python.c wire_tables.h)
C_LINTED := $(filter-out $(C_EXEMPT),$(shell find protocol module_agent plant_server deploy tests -name '*.[ch]'))

lint: .venv/dev
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	@if command -v clang-format >/dev/null; then clang-format --dry-run --Werror $(C_LINTED); \
	  else echo "clang-format is not installed: skipping the C format check"; fi
	@if command -v biome >/dev/null; then biome lint --error-on-warnings; \
	  else echo "biome is not installed: skipping the check of the live page"; fi
	$(BIN)/mypy

# Everything but hal_*.c is portable C11: implement hal.h to run it elsewhere.
BOARD := $(filter-out %/python.c $(wildcard module_agent/c/hal_*.c),$(wildcard module_agent/c/*.c)) \
  module_agent/c/hal_file.c module_agent/c/hal_zenoh.c
BOARD_OUT ?= build/board
SYSTEM := $(if $(filter Darwin,$(shell uname)),ZENOH_MACOS,ZENOH_LINUX)
ifeq ($(ZENOH_C)$(ZENOH_PICO),)
ZENOH_PICO := $(shell pkg-config --variable=prefix zenohpico 2>/dev/null)
ZENOH_C := $(shell pkg-config --variable=prefix zenohc 2>/dev/null)
endif
ifneq ($(ZENOH_PICO),)
BACKEND = module_agent/c/hal_zenoh_pico.c -D$(SYSTEM) -isystem $(ZENOH_PICO)/include -L$(ZENOH_PICO)/lib -lzenohpico
else
BACKEND = module_agent/c/hal_zenoh_c.c -DWITH_ZENOH_C -isystem $(ZENOH_C)/include -L$(ZENOH_C)/lib \
  -Wl,-rpath,$(abspath $(ZENOH_C))/lib -lzenohc
endif
board:
	@test -n "$(ZENOH_PICO)$(ZENOH_C)" || { echo "make board ZENOH_PICO=… or ZENOH_C=…: the folder with the library's include/ and lib/"; exit 2; }
	mkdir -p $(dir $(BOARD_OUT))
	$(CC) -std=c11 -O2 -ffp-contract=off -Wall -Wextra -Werror $(BOARD) $(BACKEND) -o $(BOARD_OUT) -lpthread -lm

firmware: .venv/dev
	$(BIN)/decmesh firmware

bench: .venv/bench
	$(BIN)/python -m tests.bench $(BENCH)

docs: .venv/run
	$(BIN)/python -m deploy.codegen --write

.venv/bin/python:
	$(PYTHON) -m venv .venv

.venv/run: .venv/bin/python requirements.lock pyproject.toml $(wildcard module_agent/c/*.[ch] module_agent/mcu/c/*.[ch] plant_server/body/c/*.[ch] deploy/decmesh/launch/native/c/*.[ch] protocol/arithmetic/*.[ch])
	$(BIN)/pip install --quiet --disable-pip-version-check --require-hashes -r requirements.lock
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --no-build-isolation --editable .
	@# A plain path entry takes precedence over a folder named decmesh, such as this clone.
	echo "$(CURDIR)/deploy" > "$$($(BIN)/python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/decmesh-source.pth"
	@$(BIN)/python -c "from module_agent.firmware import board_in_c as c; c.C_AVAILABLE or print('no C compiler: boards run in Python')"
	touch $@

# --no-compile saves time: most modules of these packages are never imported.
.venv/dev: .venv/run requirements-dev.lock
	$(BIN)/pip install --quiet --disable-pip-version-check --no-compile --require-hashes -r requirements-dev.lock
	touch $@

# Installation may fail: the benchmarks skip missing systems.
.venv/bench: .venv/dev requirements-bench.lock
	-$(BIN)/pip install --quiet --disable-pip-version-check --require-hashes -r requirements-bench.lock
	touch $@

LOCK := uv pip compile pyproject.toml --universal --generate-hashes --no-emit-index-url --no-header --quiet --upgrade
lock:
	$(LOCK) --extra build --output-file requirements.lock
	$(LOCK) --extra dev --output-file requirements-dev.lock
	$(LOCK) --extra bench --constraint requirements-dev.lock --output-file requirements-bench.lock

clean:
	rm -rf .venv build *.egg-info runs
