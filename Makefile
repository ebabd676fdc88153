# Ottla. `make help` lists the targets. Each installs what it needs, and builds under build/ with a preset of CMake.
.DEFAULT_GOAL := build
.PHONY: build demo test test-ci test-all asan tsan lint format stress bench package docs clean help
.NOTPARALLEL:  # targets share build folders and the package manager's lock; each runs in parallel itself
MAKEFLAGS += --no-print-directory
# The tests start Python thousands of times. Without its cache of bytecode, each start takes seconds.
unexport PYTHONDONTWRITEBYTECODE

PYTHONS ?= python3
PROCESSORS ?= x86_64
SUITE ?= main
OUT ?= build/bench/$(SUITE)

python = build/python-env/bin/python
pytest = $(python) -m pytest -q
option = $(if $2,$1 '$2')

# Builds the tests and the wheel with the preset $1 in the folder $2. It installs the groups $3 first, and fetches the
# groups $4 and makes the wheel while the tests compile.
define for_tests
@.ci/setup build python test $3
@.ci/build $1 lib/libottla.so cluster_cli
@{ .ci/setup clients $4 && .ci/wheel --of $2 --into $(2:/release=)/python-env $(PYTHONS); } & \
  .ci/build $1; built=$$?; wait $$! && exit $$built
endef
with = $(call for_tests,test,build/release,$1,$2)
with_tests = $(call with,,)
with_java = $(call with,java,java-clients)
with_all = $(call with,java clang browser valgrind,all-clients)
with_slow_tests = $(with_all)$(then)@.ci/build test microbench$(then)@.ci/test $@

# The commands of `make $1 $2=NAME` are in the variable $1.NAME. $3 is the default.
choices = $(sort $(patsubst $1.%,%,$(filter $1.%,$(.VARIABLES))))
chosen = $(or $($1.$(or $($2),$3)),$(error make $1 needs $2= with one of: $(call choices,$1)))
define then


endef

build: ## build the program, build/release/bin/ottla, and the library
	@.ci/setup build
	@.ci/build release
	@echo "built build/release/bin/ottla"

demo: ## build the program, and kill a leader under load
	@.ci/setup build
	@.ci/build release cluster_cli
	@build/release/bin/ottla demo
	@printf '\nTo see a cluster in the web console, run this, and open the address that it prints last:\n\n    build/release/bin/ottla node --dev 3\n'

test: ## test every module, binding and quick page, and librdkafka as a foreign client
	$(with_tests)
	@.ci/test test

test-ci: ## add the slow tests: all clients, Kafka's tools, Apache Kafka, faults, a browser, the notebooks and 100 seeds
	$(with_slow_tests)

test-all: ## add the long tests: the large model checks, 1,000 seeds, Apache Kafka 3.9, and each scenario of the benchmarks
	$(with_slow_tests)

asan: ## run the quick tests and those of security under the address and undefined behaviour sanitizers
	$(call for_tests,asan,build/asan,java clang,all-clients)
	@.ci/test asan

tsan: ## run the tests of all that has threads under the thread sanitizer
	$(call for_tests,tsan,build/tsan,clang,)
	@.ci/test tsan

lint: ## run the hooks of pre-commit and clang-tidy; SINCE=commit gives clang-tidy only the files that changed
	@.ci/setup build python test lint
	@build/lint-env/bin/pre-commit run --all-files --show-diff-on-failure
	@.ci/tidy $(call option,--since,$(SINCE)) $(call option,--minutes,$(MINUTES))

format: ## rewrite the sources with the hooks of pre-commit
	@.ci/setup python lint
	@build/lint-env/bin/pre-commit run --all-files > /dev/null || build/lint-env/bin/pre-commit run --all-files

stress: ## run one kind of test for long; COUNT sets its seeds, rounds or seconds, and SEED the first seed
	$(call chosen,stress,WHAT)

seeds = @.ci/setup build test$(then)@.ci/build test $1$(then)@OTTLA_SEEDS=$(or $(COUNT),$3) OTTLA_FIRST_SEED=$(or $(SEED),$4) \
  OTTLA_TRACE=$(TRACE) $5 build/release/test/$1 --gtest_filter=$2
long = $(then)@ulimit -n "$$(ulimit -Hn)"; $(pytest) -s -rs -o faulthandler_timeout=0 --stress $(call option,--count,$(COUNT)) $1
stress.sim = $(call seeds,core_sim_world_test,Simulation.violates_no_invariant_in_any_seed,10000,1001)
stress.sim-disks = $(call seeds,core_sim_world_test,Simulation.violates_no_invariant_in_any_seed,10000,1001,OTTLA_DISKS=1)
stress.sim-queues = $(call seeds,core_sim_world_test,ShareSimulation.violates_no_invariant_in_any_seed,10000,1001)
stress.sim-gray = $(call seeds,cluster_admin_test,DiagnosisSimulation.*,10000,1001)
stress.sim-mirror = $(call seeds,cluster_mirror_test,CopySimulation.*,3000,1001)
stress.sim-schemas = $(call seeds,core_sim_world_test,Simulation.violates_no_invariant_of_the_schema_registry,1000,1001)
stress.histories = $(call seeds,core_log_test,LogHistory.random_histories_violate_no_invariant,100000,1000000)
stress.fuzz = @.ci/setup build clang$(then)@.ci/build fuzz$(then)@.ci/fuzz build/fuzz $(or $(COUNT),60)
stress.mutants = $(with_tests)$(then)@.ci/mutants build/release $(call option,--only,$(ONLY)) $(call option,--sample,$(COUNT))
stress.soak = $(with_tests)$(call long,cluster/cli/tests/node_soak.py)
stress.hostile = $(with_tests)$(call long,bindings-tests/kafka/hostile_soak.py)
stress.faults = $(with_java)$(call long,bindings-tests/kafka/fault_test.py bindings-tests/kafka/share_fault_test.py \
  cluster/cli/tests/power_cut_test.py)
stress.gray = $(with_java)$(call long,bindings-tests/kafka/gray_failure_test.py)
stress.mirror = $(with_java)$(call long,bindings-tests/kafka/migration_test.py)
stress.s3 = $(with_tests)$(call long,bindings-tests/kafka/s3_stores.py)
stress.oauth = $(call with,java,java-clients keycloak)$(call long,bindings-tests/kafka/keycloak_rotation.py)
stress.portable = @.ci/setup build python test clients portable macos$(then)@.ci/build test bindings_c_test$(then)@.ci/macos test
stress.kits = $(with_java)$(call long,cluster/testkits/tests)
stress.chaos = $(with_tests)$(call long,bindings-tests/python/recipes_test.py)
stress.sql-cases = $(with_tests)$(call long,--seed $(or $(SEED),1000000) bindings-tests/sql/oracle_test.py)
stress.sql-faults = $(with_tests)$(call long,bindings-tests/sql/workers_test.py bindings-tests/sql/recovery_test.py)
stress.flink = $(call with,java,flink)$(call long,bindings-tests/sql/flink_jobs.py)

bench: ## measure; AGAINST=path/to/ottla compares two builds, and ONLY=fetch picks scenarios
	$(call chosen,bench,SUITE)

report = $(with_java)$(then)$(if $1,@.ci/build test $1$(then))@$(python) cluster/bench/bench.py --suite $(SUITE) --out $(OUT) \
  $(call option,--against,$(AGAINST)) $(call option,--only,$(ONLY)) $(call option,--sizes,$(SIZES))
bench.main = $(call report,)
bench.queues = $(call report,)
bench.registry = $(call report,)
bench.mirror = $(call report,)
bench.sql = $(call report,)
bench.scale = $(call report,scale_bench)
bench.micro = @.ci/setup build test$(then)@.ci/build test microbench$(then)@for bench in build/release/microbench/*; do \
  echo "== $${bench\#\#*/}"; $$bench || exit 1; done
bench.failover = $(with_java)$(call long,$(addprefix bindings-tests/kafka/,\
  failover_bench.py rolling_test.py moving_test.py repairing_test.py throttle_bench.py))
bench.quotas = $(with_java)$(call long,$(call option,--against,$(AGAINST)) \
  bindings-tests/kafka/quotas_test.py bindings-tests/kafka/instructions_bench.py)
bench.console = $(with_all)$(call long,bindings-tests/console/speed_bench.py)

package: ## make a package or a whole release in dist/, or test the packages and the files of cluster/deploy
	$(call chosen,package,WHAT)

program = @.ci/setup build package$(then)@.ci/build release cluster_cli$(then)@cluster/deploy/package.py $1 build/release/bin/ottla dist
wheel = @.ci/setup build python$(then)@.ci/build release$(then)@.ci/wheel --of build/release --to dist
package.wheel = $(wheel) $(PYTHONS)
package.wheels = @.ci/setup build python portable$(then)@.ci/portable $(PROCESSORS)
package.macos = @.ci/setup build python portable macos$(then)@.ci/macos build
package.image = $(call program,image)
package.deb = $(call program,deb)
package.kits = @.ci/setup build java package$(then)@.ci/build release cluster_cli$(then)@cluster/testkits/package.py dist build/release/bin/ottla
package.release = @.ci/setup build package$(then)@.ci/release all
package.test = $(call with,java package deploy,java-clients)$(then)@$(pytest) cluster/deploy/tests

docs: ## build the site in build/site, where a broken link fails; or serve it, update its generated pages, and more
	$(call chosen,docs,WHAT,site)

mkdocs = @.ci/setup python docs$(then)@NO_MKDOCS_2_WARNING=1 build/docs-env/bin/python -m mkdocs $1 --config-file docs/tools/mkdocs.yml
docs.site = $(call mkdocs,build)$(then)@echo "built build/site"
docs.serve = $(call mkdocs,serve --no-strict)
docs.screenshots = $(with_all)$(then)@$(python) bindings-tests/console/screenshots.py build/screenshots
define docs.update
$(with_tests)
@OTTLA_UPDATE=1 build/release/test/core_model_test --gtest_filter='Pages.*' --gtest_brief=1
@$(pytest) --update bindings-tests/docs/reference_test.py bindings-tests/python/codes_test.py \
  cluster/testkits/tests/sources_test.py \
  bindings-tests/kafka/authorization_test.py::test_the_acl_page_says_what_each_request_needs
endef
define docs.notebooks
$(wheel) --into build/notebooks-env
@build/notebooks-env/bin/python -m pip install -q "$$(ls -t dist/ottla-*.whl | head -1)[notebooks]"
@build/notebooks-env/bin/jupyter lab $$([ "$$(id -u)" != 0 ] || echo --allow-root) notebooks
endef

clean: ## remove everything that was built
	@rm -rf build

help: ## this list
	@sed -n 's/^\([a-z -]*\):.*## /\1\t/p' Makefile | expand -t 12
	@echo
	@printf '%-15s %s\n' 'stress WHAT=' '$(call choices,stress)' 'bench SUITE=' '$(call choices,bench)' \
	  'package WHAT=' '$(call choices,package)' 'docs WHAT=' '$(call choices,docs)'
