# The test programs that do not follow the pattern of modules.cmake.

if(OTTLA_TESTS AND OTTLA_LIBRARY AND CMAKE_BUILD_TYPE STREQUAL Release)
  include(.cmake/smoke_tests.cmake)
endif()

# The programs of the Python tests. The first is Ottla as a later release would be, for the tests of upgrades.
add_executable(ottla_next cluster/cli/tests/next_release_testing.cc $<TARGET_OBJECTS:cluster_cli>)
target_link_libraries(ottla_next PRIVATE $<TARGET_PROPERTY:cluster_cli,LINK_LIBRARIES> ottla_flags)
add_executable(schema_driver cluster/schema/tests/schema_driver.cc)
target_link_libraries(schema_driver PRIVATE cluster_schema ottla_flags)
set_target_properties(ottla_next schema_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/test"
                                                          EXCLUDE_FROM_ALL $<NOT:$<BOOL:${OTTLA_TESTS}>>)
add_custom_target(test_helpers DEPENDS ottla_next schema_driver)

# The programs of `make bench`. They are never shipped, and they use sockets as they like, so cluster/bench is no library
# in the table of layers.
function(ottla_bench_program name)
  add_executable(bench_${name} "cluster/bench/${name}.cc")
  target_link_libraries(bench_${name} PRIVATE core_protocol_record core_protocol_wire ottla_flags ${ARGN})
  set_target_properties(bench_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bench")
endfunction()
if(OTTLA_TESTS)
  ottla_bench_program(floor)
  ottla_bench_program(load CLI11::CLI11 rdkafka ssl Threads::Threads)
endif()

if(OTTLA_FUZZ)
  add_library(ottla_fuzz_cost OBJECT core/foundation/base/tests/fuzz_cost.cc core/foundation/base/tests/alloc_count_testing.cc)
  target_link_libraries(ottla_fuzz_cost PRIVATE ottla_flags)
  target_sources(expensive_requests_fuzz PRIVATE core/broker/tests/broker_testing.cc)
  target_sources(mirror_append_fuzz PRIVATE core/broker/tests/broker_testing.cc)
  target_link_libraries(mirror_append_fuzz PRIVATE core_sim core_foundation_os)
endif()
if(TARGET sasl_fuzz)  # it brings a pbkdf2() that costs nothing
  target_link_options(sasl_fuzz PRIVATE LINKER:--wrap=_ZN5ottla6pbkdf2ENS_4Sha2ENS_9BytesViewES1_i)
endif()
