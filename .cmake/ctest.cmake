# The labels and time limits of the C++ tests. CTest reads this file after it has asked the programs for their tests.
# A test is named PROGRAM.Suite.name, and has its module as a label: `ctest --preset test -L core_storage_log`.

# `make test-thorough` leaves out the slow tests. Each takes many seconds, and what it tests has quicker tests, too.
set(slow
    "cluster_server_node_test.KilledNode.*"
    "cluster_server_node_test.JoinedNodes.are_unaffected_by_a_node_with_a_duplicate_id"
    "core_broker_test.Api/ExpensiveRequests.*"
    "core_replication_replica_test.ReplicationModel.replicated_topic_with_disk_losses"
    "core_sim_lab_test.Explain.is_true_after_random_steps"
    "core_sim_lab_test.Scripts.(are_cut_at_each_limit|cannot_pile_up_records_for_one_turn_of_a_producer)"
    "core_protocol_wire_test.Golden.a_changed_byte_does_no_harm")
list(JOIN slow "|" slow)

# The limits are for a busy machine. They only end a test that hangs.
set(programs "@programs@")
foreach(program IN LISTS programs)
  string(REGEX REPLACE "_test$" "" module "${program}")
  set(tests ${program}_NOT_BUILT)  # CMake adds this failing test for a missing program.
  if(DEFINED ${program}_TESTS)
    set(tests "${${program}_TESTS}")
  endif()
  foreach(test IN LISTS tests)
    if(test MATCHES "^(${slow})$")
      set_tests_properties("${test}" PROPERTIES LABELS "${module};slow" TIMEOUT 1800 COST 100)
    else()
      set_tests_properties("${test}" PROPERTIES LABELS "${module}" TIMEOUT 900)
    endif()
  endforeach()
endforeach()

# A safety test that takes minutes. Only this function gives the label `long`, which CI and the sanitizers leave out, and
# it adds a shallow form with fixed seeds that they run instead. `make test-safety` runs the long forms with fresh seeds.
function(ottla_long_test module test shallow_setting)  # and perhaps a setting for the long form
  set(name "${module}_test.${test}")
  if(DEFINED ${module}_test_TESTS)
    set_tests_properties("${name}" PROPERTIES LABELS "${module};slow;long" TIMEOUT 14400 COST 1000 ENVIRONMENT "${ARGN}")
    add_test("${name}/shallow" "@PROJECT_BINARY_DIR@/test/${module}_test" "--gtest_filter=${test}")
    set_tests_properties("${name}/shallow" PROPERTIES LABELS "${module};slow" TIMEOUT 3600 COST 200
                         ENVIRONMENT "OTTLA_FIRST_SEED=1;${shallow_setting}" FAIL_REGULAR_EXPRESSION "Running 0 tests")
  endif()
endfunction()

ottla_long_test(core_storage_log LogHistory.random_histories_violate_no_invariant OTTLA_SEEDS=500)
ottla_long_test(core_storage_remote TieringModel.larger_bounds OTTLA_STATES=100000)
ottla_long_test(core_replication_raft Quorum.keeps_its_invariants_whatever_fails OTTLA_SEEDS=60)
ottla_long_test(core_replication_raft Rules.keep_their_invariants_in_every_order OTTLA_STATES=200000)
ottla_long_test(core_replication_replica Replication.keeps_every_acknowledged_record OTTLA_SEEDS=20)
foreach(model persisted_topic_with_disk_losses reassignments reassignments_with_an_unset_min_isr durability_changes
              two_records)
  ottla_long_test(core_replication_replica ReplicationModel.${model} OTTLA_STATES=500000)
endforeach()
ottla_long_test(core_sim_world Simulation.is_a_function_of_its_seed OTTLA_SEEDS=1 OTTLA_SEEDS=12)
ottla_long_test(core_sim_world Simulation.violates_no_invariant_in_any_seed OTTLA_SEEDS=150 OTTLA_SEEDS=2000)
ottla_long_test(core_sim_lab Scripts.of_random_steps_and_settings_get_a_recording_or_an_error OTTLA_SEEDS=12)
ottla_long_test(cluster_clients_admin DiagnosisSimulation.clients_make_progress_or_the_diagnosis_says_why_not
                OTTLA_SEEDS=60 OTTLA_SEEDS=1000)
ottla_long_test(cluster_clients_mirror CopySimulation.violates_no_invariant_in_any_seed OTTLA_SEEDS=40 OTTLA_SEEDS=400)
