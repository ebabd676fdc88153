# Ottla. `make help` lists the targets. CMake presets build everything under build/, and make only starts them.
.DEFAULT_GOAL := build
.PHONY: build wheel wheels image deb demo notebooks docs docs-serve docs-update test test-all mutants check-layers asan tsan bench microbench fuzz sim histories sql-cases soak fault-test \
        chaos-test sql-fault-test flink-test deploy-test bench-failover bench-quotas bench-console screenshots format lint clean help
.NOTPARALLEL:  # targets share build folders and the package manager's lock; each runs in parallel itself
MAKEFLAGS += --no-print-directory

SECONDS_EACH ?= 60
SEEDS ?= 10000
FIRST_SEED ?= 1001
TRACE ?= 0
DISKS ?= 0
HISTORIES ?= 100000
CASES ?= 2000
SECONDS ?= 180
PYTHONS ?= python3
PROCESSORS ?= x86_64
SEED ?= 1000000
ROUNDS ?= 20
KILLS ?= 100
RUNS ?= 50
ONLY ?=
SAMPLE ?=
SUITE ?= main
OUT ?= build/bench/$(SUITE)
AGAINST ?=
SIZES ?=

build: ## build the release preset; the program is build/release/bin/ottla
	@.ci/setup build
	@.ci/build release
	@echo "built build/release/bin/ottla"

wheel: ## make the Python wheel, into dist/; PYTHONS="python3.9 python3.13" makes one for each
	@.ci/setup build python
	@.ci/build release
	@.ci/wheel --of build/release --to dist $(PYTHONS)

wheels: ## make the wheels that run on every Linux with glibc 2.28 or newer, for each of PROCESSORS (x86_64), into dist/
	@.ci/setup build python portable
	@.ci/portable $(PROCESSORS)

image: ## make the container image, as an archive in dist/
	@.ci/setup build package
	@.ci/build release cluster_cli
	@cluster/deploy/package.py image build/release/bin/ottla dist

deb: ## make the Debian package with the systemd unit, into dist/
	@.ci/setup build package
	@.ci/build release cluster_cli
	@cluster/deploy/package.py deb build/release/bin/ottla dist

demo: ## install what is missing, build the program, and show the main job
	@.ci/setup build
	@.ci/build release cluster_cli
	@build/release/bin/ottla demo
	@printf '\nTo see a cluster in the web console, run this, and open the address that it prints last:\n\n    build/release/bin/ottla node --dev 3\n'

notebooks: ## install what is missing, and open the notebooks in a browser
	@.ci/setup build python
	@.ci/build release
	@.ci/wheel --of build/release --to dist --into build/notebooks-env
	@build/notebooks-env/bin/python -m pip install -q "$$(ls -t dist/ottla-*.whl | head -1)[notebooks]"
	@build/notebooks-env/bin/jupyter lab $$([ "$$(id -u)" != 0 ] || echo --allow-root) notebooks

docs: ## install what is missing, and build the documentation site in build/site; a broken link fails it
	@.ci/setup docs
	@.ci/docs build
	@echo "built build/site"

docs-update: ## regenerate the pages of docs/reference from the sources and the program
	@.ci/setup build test python
	@.ci/build test
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@OTTLA_UPDATE_PAGES=1 build/release/test/core_model_test --gtest_filter='Pages.*' --gtest_brief=1
	@OTTLA_UPDATE_PAGES=1 build/python-env/bin/python -m pytest -q bindings-tests/docs/reference_test.py \
	  bindings-tests/kafka/authorization_test.py::test_the_acl_page_says_what_each_request_needs

docs-serve: ## serve the documentation site at http://127.0.0.1:8000, and rebuild it when a page changes
	@.ci/setup docs
	@.ci/docs serve --no-strict

test: ## install what is missing, build, and run the tests of every module, binding and page, and of librdkafka and Java
	@.ci/setup build test python
	@.ci/setup clients & .ci/build test; built=$$?; wait $$! && exit $$built  # downloads while it compiles
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS) || [ $$? = 3 ]  # 3: the registry does not answer, and the tests report that
	@.ci/test build/release

test-all: test ## make test, and then all other clients, Kafka's tools, Apache Kafka itself, faults, the console in a browser, the notebooks, the site, the large model checks and 800 more seeds
	@.ci/setup all-clients & .ci/build test microbench; built=$$?; wait $$! && exit $$built
	@.ci/setup docs browser
	@.ci/docs install-for-tests || [ $$? = 3 ]
	@bash -ec 'source .ci/venv.sh; venv build/pandas-env $(lastword $(PYTHONS)) pandas==3.1.2 pyarrow==27.0.0' || [ $$? = 3 ]
	@.ci/test build/release --rest

mutants: ## check that the tests catch every mutant; ONLY=a,b picks some by name, SAMPLE=5 by the commit's hash
	@.ci/setup build test python
	@.ci/build test
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@.ci/mutants build/release $(if $(ONLY),--only $(ONLY)) $(if $(SAMPLE),--sample $(SAMPLE))

check-layers: ## check that the modules keep to the layer table, and that the checker can fail
	@.ci/setup build test
	@.ci/build test
	@python3 .ci/layers.py --build build/release
	@python3 -m pytest -q .ci/layers_test.py

asan: ## the tests, the end-to-end ones included, under the address and undefined behaviour sanitizers, compiled by Clang
	@.ci/setup build test python all-clients fuzz browser
	@.ci/build asan
	@.ci/wheel --of build/asan --into build/asan/python-env $(PYTHONS)
	@OTTLA_SEEDS=100 .ci/test build/asan --sanitized  # simulation runs take several times as long

tsan: ## the tests of the modules that use threads, under the thread sanitizer; `make check-layers` keeps threads out of the others
	@.ci/setup build test
	@.ci/build tsan
	@OTTLA_SEEDS=100 .ci/test build/tsan --programs-only

bench: ## measure Ottla beside Apache Kafka and the floor, into OUT; AGAINST=path/to/ottla compares two builds; ONLY=fetch picks scenarios; SUITE=scale measures large clusters, SUITE=registry the schema registry, SUITE=sql continuous SQL, SUITE=queues share groups
	@.ci/setup build test python clients
	@.ci/build release
	@.ci/build test bench_load bench_floor $(if $(filter scale,$(SUITE)),scale_bench)
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@build/python-env/bin/python cluster/bench/bench.py --suite $(SUITE) --out $(OUT) $(if $(AGAINST),--against $(AGAINST)) $(if $(ONLY),--only '$(ONLY)') $(if $(SIZES),--sizes '$(SIZES)')

microbench: ## run the modules' micro-benchmarks
	@.ci/setup build test
	@.ci/build test microbench
	@for bench in build/release/microbench/*; do echo "== $$(basename $$bench)"; $$bench || exit 1; done

fuzz: ## run every fuzzer for SECONDS_EACH seconds (60)
	@.ci/setup build fuzz
	@.ci/build fuzz
	@.ci/fuzz build/fuzz $(SECONDS_EACH)

sim: ## simulate SEEDS (10000) more seeds, from FIRST_SEED (1001) on; TRACE=1 prints every event; DISKS=1 takes only seeds that replace disks in turn; QUEUES=1 takes the seeds of share groups
	@.ci/setup build test
	@.ci/build test core_sim_world_test
	@OTTLA_SEEDS=$(SEEDS) OTTLA_FIRST_SEED=$(FIRST_SEED) OTTLA_TRACE=$(TRACE) OTTLA_DISKS=$(DISKS) build/release/test/core_sim_world_test --gtest_filter='$(if $(filter 1,$(QUEUES)),Share)Simulation.violates_no_invariant_in_any_seed'

histories: ## run HISTORIES (100000) more random histories of a log, from SEED (1000000) on
	@.ci/setup build test
	@.ci/build test core_log_test
	@OTTLA_HISTORIES=$(HISTORIES) OTTLA_SEED=$(SEED) build/release/test/core_log_test --gtest_filter='LogHistory.random*'

sql-cases: ## compare CASES (2000) more random continuous queries, from SEED (1000000) on, with their batch answers
	@.ci/setup build python
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@OTTLA_SQL_CASES=$(CASES) OTTLA_SQL_SEED=$(SEED) build/python-env/bin/python -m pytest -q bindings-tests/sql/oracle_test.py

soak: ## churn clients, topics and restarts of a node for SECONDS (180), and check memory, descriptors and records
	@.ci/setup build test
	@.ci/build release
	@OTTLA_SOAK_SECONDS=$(SECONDS) OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s cluster/cli/tests/node_soak.py

fault-test: ## write through three nodes while the leader is killed ROUNDS (20) times, and other faults last 30 s
	@.ci/setup build test clients
	@.ci/build release cluster_cli
	@OTTLA_KILL_ROUNDS=$(ROUNDS) OTTLA_FAULT_SECONDS=30 OTTLA_DISK_ROUNDS=10 OTTLA_PAUSE_MAX_MS=500 OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s -rs bindings-tests/kafka/fault_test.py bindings-tests/kafka/share_fault_test.py

chaos-test: ## run each recipe RUNS (50) times with its bug and with its fix, and applications under chaos with as many seeds
	@.ci/setup build python
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@ulimit -n "$$(ulimit -Hn)"; OTTLA_RUNS=$(RUNS) \
	  build/python-env/bin/python -m pytest -q -rP --show-capture=stdout bindings-tests/python/recipes_test.py

sql-fault-test: ## run continuous queries while workers and leaders are killed KILLS (100) times, and on a million records
	@.ci/setup build test python
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@OTTLA_SQL_KILLS=$(KILLS) OTTLA_SQL_TAKE_OVER_SECONDS=10 OTTLA_SQL_IDLE_SECONDS=2 OTTLA_SQL_RECORDS=1000000 OTTLA_PROGRAM=build/release/bin/ottla \
	  build/python-env/bin/python -m pytest -q -s bindings-tests/sql/workers_test.py bindings-tests/sql/recovery_test.py

flink-test: ## run queries of SQL on Ottla and on a local Apache Flink, and compare their results
	@.ci/setup build python flink
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@build/python-env/bin/python -m pytest -q bindings-tests/sql/flink_jobs.py

deploy-test: ## test the image, the Compose files, the chart, the .deb, the alerts and the release workflow; it needs root and micromamba
	@.ci/setup build clients deploy
	@.ci/build release cluster_cli
	@OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q cluster/deploy/tests

bench-failover: ## measure the failover time when nodes are killed, paused, restarted or upgraded, ROUNDS (20) times each
	@.ci/setup build test clients
	@.ci/build test cluster_cli ottla_next
	@OTTLA_ROUNDS=$(ROUNDS) OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s \
	  $(addprefix bindings-tests/kafka/,failover_bench.py rolling_test.py moving_test.py repairing_test.py throttle_bench.py)

bench-quotas: ## measure how closely clients keep to their quotas, and a request's instructions; AGAINST=path/to/ottla compares those
	@.ci/setup build test all-clients
	@.ci/build test cluster_cli
	@OTTLA_QUOTA_SECONDS=60 OTTLA_AGAINST=$(AGAINST) OTTLA_PROGRAM=build/release/bin/ottla python3 -m pytest -q -s \
	  $(addprefix bindings-tests/kafka/,quotas_test.py instructions_bench.py)

bench-console: ## measure the console: a search of ten million records, 30,000 partitions, and a failover
	@.ci/setup build python browser all-clients
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@build/python-env/bin/python -m pytest -q -s bindings-tests/console/speed_bench.py

screenshots: ## take pictures of every page of the console, into build/screenshots
	@.ci/setup build python browser all-clients
	@.ci/build release
	@.ci/wheel --of build/release --into build/python-env $(PYTHONS)
	@build/python-env/bin/python bindings-tests/console/screenshots.py build/screenshots

format: ## rewrite the sources with clang-format, with the Ruff of `make test`, and with the Prettier of `make test-all`
	@.ci/setup lint
	@git ls-files '*.cc' '*.h' '*.hpp' '*.c' | xargs clang-format-14 -i
	@build/python-env/bin/python -m ruff format
	@prettier=build/kafka-clients/console/node_modules/.bin/prettier; \
	  [ ! -x $$prettier ] || $$prettier --log-level warn --print-width 120 --write 'cluster/console/web/**/*.{js,css}'

lint: ## clang-format check and clang-tidy
	@.ci/setup build test lint
	@.ci/lint

clean: ## remove everything that was built
	@rm -rf build

help: ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' Makefile | expand -t 16
