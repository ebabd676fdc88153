# The labels and time limits of the C++ tests. CTest reads this file after it has asked the programs for their tests.
# A test is named PROGRAM.Suite.name, and has its module as a label: `ctest --preset test -L core_log`.

# `make test-thorough` leaves out the slow tests. Each takes many seconds, and what it tests has quicker tests, too.
set(slow
    "cluster_admin_test.DiagnosisSimulation.*"
    "cluster_mirror_test.CopySimulation.*"
    "cluster_node_test.KilledNode.*"
    "cluster_node_test.JoinedNodes.are_unaffected_by_a_node_with_a_duplicate_id"
    "core_broker_test.Api/ExpensiveRequests.*"
    "core_replica_test.ReplicationModel.replicated_topic_with_disk_losses"
    "core_sim_lab_test.Explain.matches_the_nodes_in_a_thousand_random_states"
    "core_sim_world_test.Simulation.violates_no_invariant_of_the_schema_registry"
    "core_sim_world_test.Simulation.violates_no_invariant_in_any_seed/21-100"
    "core_wire_test.Golden.a_changed_byte_does_no_harm")
# The long tests take minutes, so CI and the sanitizers leave them out, too.
set(long
    "core_log_test.LogHistory.random_histories_violate_no_invariant"
    "core_raft_test.Quorum.keeps_its_invariants_whatever_fails"
    "core_raft_test.Rules.keep_their_invariants_in_every_order"
    "core_replica_test.ReplicationModel.(persisted_.*|reassignments|durability_changes|two_records)"
    "core_replica_test.Replication.keeps_every_acknowledged_record"
    "core_sim_world_test.ShareSimulation.violates_no_invariant_in_any_seed"
    "core_sim_world_test.Simulation.(is_a_function_of_its_seed|violates_no_invariant_in_any_seed(/501-1000)?)")
list(JOIN slow "|" slow)
list(JOIN long "|" long)

# The limits are for a busy machine. They only end a test that hangs.
function(ottla_label test module)
  if(test MATCHES "^(${long})$")
    set_tests_properties("${test}" PROPERTIES LABELS "${module};slow;long" TIMEOUT 3600 COST 1000)
  elseif(test MATCHES "^(${slow})$")
    set_tests_properties("${test}" PROPERTIES LABELS "${module};slow" TIMEOUT 1800 COST 100)
  else()
    set_tests_properties("${test}" PROPERTIES LABELS "${module}" TIMEOUT 900)
  endif()
endfunction()

set(programs "@programs@")
foreach(program IN LISTS programs)
  string(REGEX REPLACE "_test$" "" module "${program}")
  foreach(test IN LISTS ${program}_TESTS)
    ottla_label("${test}" "${module}")
  endforeach()
endforeach()

# Adds a run of a random test with some of its seeds.
function(ottla_seeds module test first last)
  set(name "${module}_test.${test}/${first}-${last}")
  math(EXPR count "${last} - ${first} + 1")
  if(DEFINED ${module}_test_TESTS)
    add_test("${name}" "@PROJECT_BINARY_DIR@/test/${module}_test" "--gtest_filter=${test}")
    set_tests_properties("${name}" PROPERTIES ENVIRONMENT "OTTLA_FIRST_SEED=${first};OTTLA_SEEDS=${count}"
                                              FAIL_REGULAR_EXPRESSION "Running 0 tests")
    ottla_label("${name}" "${module}")
  endif()
endfunction()

ottla_seeds(core_log LogHistory.random_histories_violate_no_invariant 1 500)
ottla_seeds(core_sim_world ShareSimulation.violates_no_invariant_in_any_seed 1 40)
set(simulation Simulation.violates_no_invariant_in_any_seed)
ottla_seeds(core_sim_world ${simulation} 1 20)
ottla_seeds(core_sim_world ${simulation} 21 100)
# Two runs share the simulator's 1,000 seeds: the test itself has the first half.
ottla_seeds(core_sim_world ${simulation} 501 1000)
if(DEFINED core_sim_world_test_TESTS)
  set_tests_properties(core_sim_world_test.${simulation} PROPERTIES ENVIRONMENT OTTLA_SEEDS=500)
endif()
