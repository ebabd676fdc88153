# `make help` lists the targets. Each one installs the packages that it needs, and builds under build/.
.DEFAULT_GOAL := build
.NOTPARALLEL:  # targets share build folders and the package manager's lock; each runs in parallel itself
MAKEFLAGS += --no-print-directory
# The tests start Python thousands of times. Without its bytecode cache, each start takes seconds.
unexport PYTHONDONTWRITEBYTECODE

VENV = .venv
EXTRAS ?= $(if $(filter notebooks,$(MAKECMDGOALS)),notebooks,sql)
PYTHONS ?= python3
PROCESSORS ?= x86_64
PORT ?= 8000
# The oldest commit from which a cluster must be able to upgrade.
FROM ?= eb86f598

OTTLA = build/release/bin/ottla
PYTHON = build/python-env/bin/python
PYTEST = $(PYTHON) -m pytest -q
PRE_COMMIT = build/lint-env/bin/pre-commit run --all-files
MKDOCS = NO_MKDOCS_2_WARNING=1 build/docs-env/bin/python -m mkdocs

##@ Get started
.PHONY: build demo demo-connectors venv notebooks playground clean help

build: ## Build the program, build/release/bin/ottla, and the C library
	@.ci/setup build
	@.ci/build release shipped
	@echo "built $(OTTLA)"

demo: program ## Build the program, and kill a leader under load
	@$(OTTLA) demo
	@printf '\nTo see a cluster in the web console, run this, and open the address that it prints last:\n\n'
	@printf '    $(OTTLA) node --dev 3\n'

demo-connectors: test-env ## Keep a Delta table equal to a join of two tables in a temporary PostgreSQL
	@.ci/setup connectors
	@build/connectors-env/bin/python examples/python/postgres_to_delta.py

venv: build ## Install Ottla, its SQL extra and pytest in the Python environment .venv, or in VENV=path
	@.ci/setup python
	@[ -e $(VENV)/bin/python ] || python3 -m venv $(VENV)
	@.ci/wheel --of build/release --into $(VENV) --extras $(EXTRAS) $(VENV)/bin/python
	@$(VENV)/bin/python -m pip install -q pytest
	@printf '\nOttla is installed. To use it in this shell, run:\n\n    source $(VENV)/bin/activate\n'

# Jupyter serves the whole checkout, because the notebooks link to the documentation.
notebooks: venv ## Add JupyterLab to that environment, and open the notebooks
	@$(VENV)/bin/jupyter lab $$([ "$$(id -u)" != 0 ] || echo --allow-root) \
	  --ServerApp.root_dir=. --LabApp.default_url=/lab/tree/notebooks

playground: docs-playground ## Build the playground as WebAssembly, and serve it with the site at PORT (8000); needs micromamba
	@printf '\nOpen this address. Ctrl-C ends the server.\n\n    http://127.0.0.1:$(PORT)/playground/\n\n'
	@python3 -m http.server --bind 127.0.0.1 --directory build/site $(PORT) > /dev/null

clean: ## Remove build/
	@rm -rf build

help: ## Show this list
	@awk -F ':.*## ' '/^##@/ { printf "\n%s\n", substr($$0, 5) } /^[a-z].*## / { printf "  %-19s %s\n", $$1, $$2 }' Makefile

##@ Test and check
.PHONY: test test-thorough test-ci test-all test-connectors test-playground test-kafka test-safety test-upgrade asan tsan debug format lint

test: test-env ## Check a checkout: tests of every module and binding, and librdkafka as a foreign client
	@.ci/build test smoke_tests
	@.ci/test smoke

test-thorough: test-build ## Add the rest of the modules' tests, the exhaustive tables and the long waits
	@.ci/test test

test-ci: test-build all-clients ## Add the slow tests: all clients, Apache Kafka, faults, a browser
	@.ci/test test-ci

test-all: test-build all-clients ## Add the long tests: the large model checks, 2,000 seeds, Apache Kafka 3.9
	@.ci/setup jupyter
	@.ci/build test microbench smoke_tests
	@.ci/test test-all

test-connectors: test-env ## Run the tests of the connectors, with a real PostgreSQL
	@.ci/setup connectors
	@build/connectors-env/bin/python -m pytest -q -nauto -m "not long" bindings-tests/connectors

test-playground: test-env docs-playground ## Play all lessons on the playground's page, and compare them with the native build
	@.ci/setup browser
	@$(PYTEST) -s -rs bindings-tests/console/static_page.py

test-kafka: program ## Run Apache Kafka's own integration tests against nodes; ONLY='Class set' picks some
	@.ci/setup python test java kafka-tests
	@python3 $(BROKER)/apache/apache_suite.py $(foreach name,$(ONLY),'$(name)')

test-safety: ## Run the long simulations and model checks with fresh seeds; SEED repeats a run
	@.ci/setup build test
	@.ci/build test
	@export OTTLA_FIRST_SEED=$(or $(SEED),$$(date +%s)0000); echo "SEED=$$OTTLA_FIRST_SEED"; \
	  ctest --preset test-all -L long --verbose -j "$$(getconf _NPROCESSORS_ONLN)"

test-upgrade: test-env java-clients ## Upgrade a cluster of an older commit under load, roll back, and finalize; FROM=commit picks it
	@.ci/setup connectors
	@older=$$(.ci/older '$(FROM)') || exit; $(subst python-env,connectors-env,$(STRESS)) --against "$$older" $(BROKER)/upgrade/rolling_upgrade.py

asan: ## Run tests under the address and undefined behaviour sanitizers
	@.ci/setup build python test java clang all-clients
	@.ci/build asan
	@.ci/wheel --of build/asan --for-tests build/asan/python-env
	@.ci/test asan

tsan: ## Run the tests of multithreaded code under the thread sanitizer
	@.ci/setup build python test clang clients
	@.ci/build tsan
	@.ci/wheel --of build/tsan --for-tests build/tsan/python-env
	@.ci/test tsan

debug: ## Build for editing and debugging, in build/debug; TARGET=core_storage_log_test builds only that
	@.ci/setup build test clang
	@.ci/build debug $(TARGET)

format: ## Format the sources
	@.ci/setup python lint
	@$(PRE_COMMIT) > /dev/null || $(PRE_COMMIT)

lint: ## Check the format, and run clang-tidy; SINCE=commit limits clang-tidy to the changed files
	@.ci/setup build python test lint
	@$(PRE_COMMIT) --show-diff-on-failure
	@.ci/tidy $(if $(SINCE),--since '$(SINCE)') $(if $(MINUTES),--minutes $(MINUTES))

##@ Simulate. COUNT sets the number of seeds, SEED the first one, and TRACE=1 prints every event
.PHONY: sim sim-gray sim-mirror sim-log

sim: ## Whole clusters under faults (5,000 seeds); WORKLOAD=name and FAULTS=name,name pick seeds that have them
	@OTTLA_WORKLOAD=$(WORKLOAD) OTTLA_FAULTS=$(FAULTS) .ci/seeds core_sim_world_test Simulation.violates_no_invariant_in_any_seed 5000

sim-gray: ## Lasting faults, and their diagnosis (10,000)
	@.ci/seeds cluster_clients_admin_test 'DiagnosisSimulation.*' 10000

sim-mirror: ## Mirrors and backups (3,000)
	@.ci/seeds cluster_clients_mirror_test 'CopySimulation.*' 3000

sim-log: ## Random histories of one log (100,000)
	@.ci/seeds core_storage_log_test LogHistory.random_histories_violate_no_invariant 100000 1000000

##@ Stress. COUNT sets the number in parentheses
.PHONY: mutants fuzz stress-soak stress-hostile stress-routine stress-faults stress-gray stress-mirror stress-s3 stress-oauth \
        stress-scrub stress-portable stress-kits stress-chaos stress-sql-cases stress-sql-faults stress-connectors stress-flink

STRESS = ulimit -n "$$(ulimit -Hn)"; $(PYTEST) -s -rs -o faulthandler_timeout=0 --stress $(if $(COUNT),--count $(COUNT))
BROKER = bindings-tests/broker

mutants: test-build ## Check that the tests catch (all) mutants; ONLY=name,name picks some
	@.ci/setup connectors
	@.ci/mutants build/release $(if $(ONLY),--only '$(ONLY)') $(if $(COUNT),--sample $(COUNT))

fuzz: ## Run every fuzzer for (60) seconds
	@.ci/setup build clang
	@.ci/build fuzz
	@.ci/fuzz build/fuzz $(or $(COUNT),60)

stress-soak: test-env ## Keep a node under load for (180) seconds
	@$(STRESS) cluster/cli/tests/node_soak.py

stress-hostile: test-env ## Let a hostile user attack a secure cluster for (600) seconds
	@$(STRESS) $(BROKER)/security/hostile_soak.py

stress-routine: test-env java-clients ## Restart, grow, shrink and flood two aged clusters, each for (900) seconds
	@$(STRESS) $(BROKER)/operations/routine_test.py $(BROKER)/operations/backlog_test.py

stress-faults: test-env java-clients ## Run the fault tests with (20) kills of the leader
	@$(STRESS) $(BROKER)/faults/fault_test.py $(BROKER)/faults/share_fault_test.py cluster/cli/tests/power_cut_test.py \
	  $(BROKER)/faults/replicas_test.py

stress-gray: test-env java-clients ## Try each gray failure on every node, then kills, pauses and power cuts for (3,600) seconds
	@$(STRESS) $(BROKER)/faults/gray_failure_test.py

stress-scrub: test-env ## Measure the comparison of replicas with (1,000,000) keys of 1 kB each
	@$(STRESS) cluster/cli/tests/scrub_cost.py

stress-mirror: test-env java-clients ## Move and restore applications, with (100) kills of copiers and leaders
	@$(STRESS) $(BROKER)/copies/migration_test.py $(BROKER)/copies/drill_test.py

stress-s3: test-env java-clients ## Back up to MinIO and SeaweedFS, and tier to them through (50) kills; needs micromamba
	@$(STRESS) $(BROKER)/copies/s3_stores.py $(BROKER)/copies/s3_tiering.py

stress-oauth: test-env java-clients ## Produce for (10) token lifetimes while Keycloak rotates its key twice
	@.ci/setup keycloak
	@$(STRESS) $(BROKER)/security/keycloak_rotation.py

stress-portable: ## Run the C and Python tests on the code for macOS, compiled for Linux
	@.ci/setup build python test clients portable macos
	@.ci/build test bindings_c_test
	@.ci/macos test

stress-kits: test-env java-clients ## Test the packaged kits, time their start, and compare them with @EmbeddedKafka
	@$(STRESS) cluster/testkits/tests

stress-chaos: test-env ## Run each recipe (50) times with its bug and with its fix
	@$(STRESS) bindings-tests/python/recipes_test.py

stress-sql-cases: test-env ## Compare (2,000) random continuous queries with their batch results
	@$(STRESS) --seed $(or $(SEED),1000000) bindings-tests/sql/oracle_test.py

stress-sql-faults: test-env ## Run continuous queries through (100) kills of workers and leaders
	@$(STRESS) bindings-tests/sql/workers_test.py bindings-tests/sql/recovery_test.py

stress-connectors: test-env ## Run pgbench and a production database through the connectors, with (50) kills each
	@.ci/setup connectors
	@$(subst python-env,connectors-env,$(STRESS)) bindings-tests/connectors/pgbench_test.py \
	    bindings-tests/connectors/postgres_faults_test.py bindings-tests/connectors/production_test.py

stress-flink: test-env ## Compare the results of queries on Ottla and on Apache Flink
	@.ci/setup java flink
	@$(STRESS) bindings-tests/sql/flink_jobs.py

##@ Measure. AGAINST=path/to/ottla compares two builds, ONLY=pattern picks scenarios, and OUT=folder gets the report
.PHONY: bench bench-scale bench-queues bench-registry bench-mirror bench-sql bench-micro bench-failover bench-quotas \
        bench-console bench-connectors bench-tiering bench-threads

BENCH = $(PYTHON) cluster/bench/bench.py $(if $(AGAINST),--against '$(AGAINST)') $(if $(ONLY),--only '$(ONLY)') \
        $(if $(SIZES),--sizes '$(SIZES)') $(if $(OUT),--out '$(OUT)')

bench: bench-build ## Ottla against Apache Kafka
	@$(BENCH) --suite main

bench-threads: bench-build ## A secure cluster, and network threads on many emulated cores; needs root
	@$(BENCH) --suite threads

bench-scale: bench-build ## Large clusters
	@.ci/build measure scale_bench
	@$(BENCH) --suite scale

bench-queues: bench-build ## Share groups
	@$(BENCH) --suite queues

bench-registry: bench-build ## The schema registry
	@$(BENCH) --suite registry

bench-mirror: bench-build ## Mirrors
	@$(BENCH) --suite mirror

bench-tiering: bench-build ## Tiered storage with a slow store, against Apache Kafka
	@.ci/setup kafka-tests
	@$(BENCH) --suite tiering

bench-sql: bench-build ## Continuous SQL
	@$(BENCH) --suite sql

bench-connectors: bench-build ## Sources and sinks, against Debezium
	@.ci/setup connectors debezium
	@$(subst python-env,connectors-env,$(BENCH)) --suite connectors

bench-micro: ## The micro-benchmarks of single modules
	@.ci/setup build test
	@.ci/build measure microbench
	@for bench in build/release/microbench/*; do echo "== $${bench##*/}"; $$bench || exit 1; done

bench-failover: bench-build ## The failover time when nodes are killed, paused or restarted, COUNT (20) times each
	@$(STRESS) $(BROKER)/faults/failover_bench.py \
	  $(addprefix $(BROKER)/operations/,rolling_test.py moving_test.py repairing_test.py throttle_bench.py)

bench-quotas: bench-build ## How closely clients keep to their quotas; with Valgrind, the instructions per request
	@$(STRESS) $(if $(AGAINST),--against '$(AGAINST)') \
	  $(BROKER)/operations/quotas_test.py $(BROKER)/operations/instructions_bench.py

bench-console: bench-build all-clients ## The console with ten million records, with 30,000 partitions, and in a failover
	@$(STRESS) bindings-tests/console/speed_bench.py

##@ Package, into dist/
.PHONY: wheel wheels wheels-macos library image deb kits release test-packages

wheel: build ## The wheel for systems like this one; PYTHONS="python3.14 python3.15" makes several
	@.ci/setup python
	@.ci/wheel --of build/release --to dist $(PYTHONS)

wheels: ## The wheels for any Linux; VERSIONS=3.14 makes one, and PROCESSORS="x86_64 aarch64" adds Arm
	@.ci/setup build python portable
	@.ci/portable $(PROCESSORS)

wheels-macos: ## The wheels for macOS
	@.ci/setup build python portable macos
	@.ci/macos build

library: ## The archive of the C library for any Linux; PROCESSORS="x86_64 aarch64" adds Arm
	@.ci/setup build python portable package
	@.ci/portable --library $(PROCESSORS)

image: program ## The container image
	@.ci/setup package
	@cluster/deploy/package.py image $(OTTLA) dist

deb: program ## The Debian package
	@.ci/setup package
	@cluster/deploy/package.py deb $(OTTLA) dist

kits: program ## The test kits: a Maven repository, and the npm packages
	@.ci/setup java package
	@cluster/testkits/package.py dist $(OTTLA)

release: ## All files of a release, each tried on a bare Debian
	@.ci/setup build package
	@.ci/release all

test-packages: test-build java-clients ## Test the image, the chart, the .deb and the alerts; needs root and micromamba
	@.ci/setup package deploy
	@$(PYTEST) cluster/deploy/tests

##@ Document
.PHONY: docs docs-playground docs-serve docs-update docs-screenshots docs-animation

docs: ## Build the site in build/site; a broken link is an error
	@.ci/setup python docs
	@$(MKDOCS) build --config-file docs/tools/mkdocs.yml
	@echo "built build/site"

docs-playground: ## Build the site with the playground in it; installs Emscripten with micromamba
	@.ci/setup emscripten
	@.ci/build playground
	@OTTLA_LAB=build/playground $(MAKE) docs

docs-serve: ## Serve the site, and rebuild it when a page changes
	@.ci/setup python docs
	@$(MKDOCS) serve --no-strict --config-file docs/tools/mkdocs.yml

docs-update: test-env ## Regenerate the reference pages and the kits' generated code
	@.ci/build test core_foundation_model_test core_sim_world_test
	@OTTLA_UPDATE=1 ctest --preset test -R '^core_(foundation_model|sim_world)_test[.]Pages[.]'
	@$(PYTEST) --update bindings-tests/docs/reference_test.py bindings-tests/python/codes_test.py \
	  cluster/testkits/tests/sources_test.py \
	  $(BROKER)/security/authorization_test.py::test_the_acl_page_says_what_each_request_needs

docs-screenshots: test-env all-clients ## Take a screenshot of each page of the console, into build/screenshots
	@$(PYTHON) bindings-tests/console/screenshots.py build/screenshots

docs-animation: test-env all-clients ## Record the lesson on acks as the README's animation, docs/playground.gif
	@$(PYTHON) docs/tools/record_playground.py

##@ Prepare. The targets above run these when they need them
.PHONY: program test-env test-build bench-build java-clients all-clients

program: ## Build only the program
	@.ci/setup build
	@.ci/build release cluster_cli

test-env: build ## Install the package and the test tools in build/python-env
	@.ci/setup python test clients
	@.ci/build test test_helpers
	@.ci/wheel --of build/release --for-tests build/python-env $(PYTHONS)

test-build: test-env ## Add all C++ tests
	@.ci/build test

bench-build: test-env java-clients ## Build the load generator and the floor
	@.ci/build test bench_load bench_floor

java-clients: ## Fetch Apache Kafka, its tools and its Java client into build/
	@.ci/setup python java java-clients

all-clients: ## Fetch all foreign clients and a browser, and list those that are not available
	@.ci/setup python java clang browser valgrind clients all-clients connectors
