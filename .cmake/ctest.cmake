# The labels and time limits of the C++ tests. CTest reads this file after it has asked the programs for their tests.
# A test is named PROGRAM.Suite.name, and has its module as a label: `ctest --preset test -L core_log`.

# `make test` leaves these to `make test-all`. Each takes seconds, and its rules have smaller tests, too.
set(slow
    "core_raft_test.Rules.keep_their_invariants_in_every_order"
    "core_replica_test.ReplicationModel.(persisted_.*|reassignments|durability_changes|two_records)"
    "core_sim_world_test.Simulation.violates_no_invariant_in_any_seed")
list(JOIN slow "|" slow)

# The limits are for a busy machine. They only end a test that hangs.
function(ottla_label test module is_slow)
  if(is_slow)
    set_tests_properties("${test}" PROPERTIES LABELS "${module};slow" TIMEOUT 2400 COST 100)
  else()
    set_tests_properties("${test}" PROPERTIES LABELS "${module}" TIMEOUT 600)
  endif()
endfunction()

set(programs "@programs@")
foreach(program IN LISTS programs)
  string(REGEX REPLACE "_test$" "" module "${program}")
  foreach(test IN LISTS ${program}_TESTS)
    string(REGEX MATCH "^(${slow})$" is_slow "${test}")
    ottla_label("${test}" "${module}" "${is_slow}")
  endforeach()
endforeach()

# Runs a random test with some of its seeds.
function(ottla_seeds module test first count is_slow)
  math(EXPR last "${first} + ${count} - 1")
  set(name "${module}_test.${test}/${first}-${last}")
  if(DEFINED ${module}_test_TESTS)
    add_test("${name}" "@PROJECT_BINARY_DIR@/test/${module}_test" "--gtest_filter=${test}")
    set_tests_properties("${name}" PROPERTIES ENVIRONMENT "OTTLA_FIRST_SEED=${first};OTTLA_SEEDS=${count}"
                                              FAIL_REGULAR_EXPRESSION "Running 0 tests")
    ottla_label("${name}" "${module}" "${is_slow}")
  endif()
endfunction()

ottla_seeds(core_sim_world Simulation.violates_no_invariant_in_any_seed 1 20 FALSE)
