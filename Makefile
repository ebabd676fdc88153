# Ottla. `make help` lists the targets. CMake presets build everything under build/, and make only starts them.
.DEFAULT_GOAL := build
.PHONY: build wheel wheels demo notebooks test walls asan tsan bench fuzz sim histories soak accidents gaps format lint clean help
.NOTPARALLEL:  # targets share build folders and the package manager's lock; each runs in parallel itself
MAKEFLAGS += --no-print-directory

SECONDS_EACH ?= 60
SEEDS ?= 10000
FIRST_SEED ?= 1001
TRACE ?= 0
DISKS ?= 0
HISTORIES ?= 100000
SECONDS ?= 180
PYTHONS ?= python3
PROCESSORS ?= x86_64
SEED ?= 1000000
ROUNDS ?= 20

build: ## build the release preset; the program is build/release/bin/ottla
	@.ci/setup build
	@.ci/build release
	@echo "built build/release/bin/ottla"

wheel: ## make the Python wheel, into dist/; PYTHONS="python3.9 python3.13" makes one for each
	@.ci/setup build python
	@.ci/wheel $(PYTHONS)

wheels: ## make the wheels that run on every Linux with glibc 2.28 or newer, for each of PROCESSORS (x86_64), into dist/
	@.ci/setup build python portable
	@.ci/portable $(PROCESSORS)

demo: ## install what is missing, build the program, and show the main job
	@.ci/setup build
	@.ci/build release cluster_cli
	@build/release/bin/ottla demo

notebooks: ## install what is missing, and open the notebooks in a browser
	@.ci/setup build python
	@.ci/wheel --into build/notebooks-env
	@build/notebooks-env/bin/python -m pip install -q "$$(ls -t dist/ottla-*.whl | head -1)[notebooks]"
	@build/notebooks-env/bin/jupyter lab $$([ "$$(id -u)" != 0 ] || echo --allow-root) notebooks

test: ## install what is missing, build, run every test, print a verdict
	@.ci/setup build test python clients
	@.ci/build dev
	@.ci/wheel --of build/dev --into build/python-env $(PYTHONS) || [ $$? = 3 ]  # 3: the registry does not answer, and the tests report that
	@.ci/test build/dev

walls: ## check that the rooms keep to the layer table, and that the checker can fail
	@.ci/setup build test
	@.ci/build dev
	@python3 .ci/walls.py --build build/dev
	@python3 -m pytest -q .ci/walls_test.py

asan: ## the tests, the end-to-end ones included, under the address and undefined behaviour sanitizers, compiled by Clang
	@.ci/setup build test python clients fuzz
	@.ci/build asan
	@.ci/wheel --of build/asan --into build/asan/python-env $(PYTHONS)
	@OTTLA_SEEDS=100 .ci/test build/asan --sanitized  # the simulator's lives take several times as long

tsan: ## the tests of the rooms that meet threads, under the thread sanitizer; `make walls` keeps threads out of the others
	@.ci/setup build test
	@.ci/build tsan
	@OTTLA_SEEDS=100 .ci/test build/tsan --programs-only

bench: ## run the benchmarks
	@.ci/setup build test
	@.ci/build dev
	@for bench in build/dev/bench/*; do echo "== $$(basename $$bench)"; $$bench || exit 1; done

fuzz: ## run every fuzzer for SECONDS_EACH seconds (60)
	@.ci/setup build fuzz
	@.ci/build fuzz
	@.ci/fuzz build/fuzz $(SECONDS_EACH)

sim: ## simulate SEEDS (10000) more lives of one broker or several, from FIRST_SEED (1001) on; TRACE=1 tells all that happens; DISKS=1 takes only seeds that replace disks in turn
	@.ci/setup build test
	@.ci/build dev
	@OTTLA_SEEDS=$(SEEDS) OTTLA_FIRST_SEED=$(FIRST_SEED) OTTLA_TRACE=$(TRACE) OTTLA_DISKS=$(DISKS) build/dev/test/core_sim_world_test --gtest_filter='Life.breaks*'

histories: ## run HISTORIES (100000) more random histories of a log, from SEED (1000000) on
	@.ci/setup build test
	@.ci/build dev core_log_test
	@OTTLA_HISTORIES=$(HISTORIES) OTTLA_SEED=$(SEED) build/dev/test/core_log_test --gtest_filter='LogHistory.random*'

soak: ## churn clients, topics and restarts of a node for SECONDS (180), and check memory, descriptors and records
	@.ci/setup build test
	@.ci/build release
	@OTTLA_SOAK_SECONDS=$(SECONDS) OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s cluster/cli/tests/node_soak.py

accidents: ## write through three nodes while the leader is killed ROUNDS (20) times, and other accidents last 30 s
	@.ci/setup build test clients
	@.ci/build release cluster_cli
	@OTTLA_KILL_ROUNDS=$(ROUNDS) OTTLA_SILENCE_SECONDS=30 OTTLA_DISK_ROUNDS=10 OTTLA_PAUSE_MAX_MS=500 OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s -rs bindings-tests/kafka/fault_test.py

gaps: ## measure how long writes wait when nodes die, stand still or restart, ROUNDS (20) times each
	@.ci/setup build test clients
	@.ci/build release cluster_cli
	@OTTLA_ROUNDS=$(ROUNDS) OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s bindings-tests/kafka/failover_bench.py

format: ## rewrite the sources with clang-format
	@.ci/setup lint
	@git ls-files '*.cc' '*.h' '*.hpp' '*.c' | xargs clang-format-14 -i

lint: ## clang-format check and clang-tidy
	@.ci/setup build test lint
	@.ci/lint

clean: ## remove everything that was built
	@rm -rf build

help: ## this list
	@sed -n 's/^\([a-z]*\):.*## /\1\t/p' Makefile | expand -t 10
