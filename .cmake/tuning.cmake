# The modules and files that are not compiled like the others.

# The sources that stay out of the unity build.
set(alone core/wire/internal_records.cc core/wire/registry.cc  # declare what the messages' files define
          core/wire/tests/allocation_test.cc core/base/tests/alloc_count_testing.cc  # replace operator new
          core/metadata/ottla_version.cc  # a test program replaces it
          core/record/batch_check.cc)  # is 8 % faster alone, as the compiler inlines more
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

# Compiles the target's sources that match the pattern in a second unity batch.
function(ottla_second_batch target name pattern)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP main)
  list(FILTER sources INCLUDE REGEX "${pattern}")
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name})
endfunction()

# These files need spdlog or Cap'n Proto's RPC, which libottla.so does not link.
ottla_second_batch(cluster_node program
  "/(spdlog_sink|run_node|node_threads|invitation|startup_security|secure_discovery|node_client|ca_rotation)\\.cc$")
# The broker is three times as large as any other module, and a parallel build would wait for it.
ottla_second_batch(core_broker api "/(api|audit)/")

# The linker takes the test's own copy of each template that the libraries use too. Unoptimised, those slow every seed.
foreach(program core_sim_world_test core_share_test cluster_mirror_test)
  if(TARGET ${program} AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(${program} PRIVATE -O1)
  endif()
endforeach()

# These modules are not on the path of produce and fetch, and the wheel has most of them twice.
foreach(module cluster_admin cluster_console cluster_faults cluster_embedded cluster_cli cluster_node core_sim_lab core_registry core_balance)
  target_compile_options(${module} PRIVATE $<$<CONFIG:Release>:-Os>)
endforeach()
