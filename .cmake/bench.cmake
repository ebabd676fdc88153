# The programs of `make bench`. They are never shipped, and they use sockets as they like, so cluster/bench is no library
# in the table of layers.

function(ottla_bench_program name)
  add_executable(bench_${name} "cluster/bench/${name}.cc")
  target_link_libraries(bench_${name} PRIVATE core_record core_wire ottla_flags ${ARGN})
  set_target_properties(bench_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bench")
endfunction()

ottla_bench_program(floor)
ottla_bench_program(load CLI11::CLI11 rdkafka)
