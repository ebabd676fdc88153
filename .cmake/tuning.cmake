# The modules and files that are not compiled like the others.

# The sources that stay out of the unity build.
set(alone core/protocol/wire/internal_records.cc core/protocol/wire/registry.cc  # declare what the messages' files define
          core/protocol/wire/tests/allocation_test.cc core/foundation/base/tests/alloc_count_testing.cc  # replace operator new
          core/metadata/ottla_version.cc  # a test program replaces it
          core/protocol/record/batch_check.cc)  # is 8 % faster alone, as the compiler inlines more
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

# Compiles the target's sources that match the pattern in a second unity batch.
function(ottla_second_batch target name pattern)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP main)
  list(FILTER sources INCLUDE REGEX "${pattern}")
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name})
endfunction()

if(EMSCRIPTEN)  # It builds none of the targets below.
  return()
endif()
# These files need spdlog or Cap'n Proto's RPC, which libottla.so does not link.
ottla_second_batch(cluster_server_node program
  "/(spdlog_sink|run_node|node_threads|invitation|startup_security|secure_discovery|node_client|ca_rotation)\\.cc$")

# The linker takes the test's own copy of each template that the libraries use too. Unoptimised, those slow every seed.
foreach(program core_sim_world_test core_coordinators_share_test cluster_clients_mirror_test)
  if(TARGET ${program} AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(${program} PRIVATE -O1)
  endif()
endforeach()

# These modules are not on the path of produce and fetch, and the wheel has most of them twice.
foreach(module cluster_clients_admin cluster_server_console cluster_server_faults cluster_server_embedded cluster_cli cluster_server_node core_sim_lab core_coordinators_registry core_replication_balance)
  target_compile_options(${module} PRIVATE $<$<CONFIG:Release>:-Os>)
endforeach()
