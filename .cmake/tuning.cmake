# The modules and files that are not compiled like the others.

# The sources that stay out of the unity build.
set(alone core/protocol/wire/internal_records.cc core/protocol/wire/registry.cc  # declare what the messages' files define
          core/protocol/wire/tests/allocation_test.cc core/foundation/base/tests/alloc_count_testing.cc  # replace operator new
          core/foundation/model/limits/relations.cc  # would rebuild its batch whenever a limit changes
          core/metadata/ottla_version.cc  # a test program replaces it
          core/protocol/record/batch_check.cc)  # is 8 % faster alone, as the compiler inlines more
set_source_files_properties(${alone} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

# Compiles the module's sources that match the pattern in a second unity batch.
function(ottla_second_batch folder name pattern)
  ottla_libraries(target ${folder})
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
ottla_second_batch(cluster/server/node program
  "/(spdlog_sink|run_node|node_threads|invitation|startup_security|secure_discovery|node_client|ca_rotation)\\.cc$")

# The linker takes the test's own copy of each template that the libraries use too. Unoptimised, those slow every seed.
foreach(program core_sim_world_test core_coordinators_share_test cluster_clients_mirror_test)
  if(TARGET ${program} AND NOT CMAKE_BUILD_TYPE STREQUAL Debug)
    target_compile_options(${program} PRIVATE -O1)
  endif()
endforeach()

# No simulation runs the test support of these modules.
foreach(module core_storage_cleanup core_replication_state_machine core_coordinators_group core_coordinators_transaction
               core_client core_broker cluster_transport_net cluster_transport_rpc cluster_server_node)
  if(OTTLA_TESTS AND NOT OTTLA_MEASURE)
    target_compile_options(${module}_testing PRIVATE $<$<CONFIG:Release>:-Og>)
  endif()
endforeach()

function(ottla_release_option option)
  ottla_libraries(libraries ${ARGN})
  foreach(library IN LISTS libraries)
    target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:${option}>)
  endforeach()
endfunction()
# These modules do little for each record.
ottla_release_option(-Os cluster/server/node core/sim/lab core/coordinators/registry)
# These modules administer a cluster. Compared with -Os, they compile a third faster, and their code is half as large again.
# Zig, whose Clang compiles for macOS, would turn -Og into -O0.
ottla_release_option($<IF:$<CXX_COMPILER_ID:GNU>,-Og,-Os>
                     cluster/clients/admin cluster/server/{console,faults,embedded} cluster/cli)

# The linker takes the first copy of each inline function, and the highest modules would come first. So this puts the
# objects of the modules that carry records before them. Only link options come before the target's own objects.
# A module stands for its whole batch here.
function(ottla_link_optimised_first target)  # and further modules
  if(CMAKE_BUILD_TYPE STREQUAL Release)
    ottla_libraries(objects core/foundation/{base,model,json,io,os} core/protocol/{wire,record} core/storage/log
                            core/metadata core/replication/replica core/coordinators/group core/client
                            core/broker/{partitions,shares,api} cluster/transport/net cluster/schema
                            cluster/clients/records ${ARGN})
    list(TRANSFORM objects REPLACE ".+" "$<TARGET_OBJECTS:\\0>")
    target_link_options(${target} PRIVATE ${objects} "$<FILTER:$<TARGET_OBJECTS:cluster_server_node>,INCLUDE,unity_main>")
  endif()
endfunction()
ottla_link_optimised_first(cluster_cli cluster/transport/rpc cluster/clients/mirror)
