# Builds the examples with an installed Ottla: cmake -S examples/c -B build/example -DCMAKE_PREFIX_PATH=<where it was installed>
cmake_minimum_required(VERSION 3.16)
project(ottla_examples LANGUAGES C CXX)

find_package(ottla 0.1 REQUIRED)

# cluster runs a cluster, and orders is a client of one.
foreach(example cluster orders)
  add_executable(${example} ${example}.c)
  target_link_libraries(${example} PRIVATE ottla::ottla)
  set_target_properties(${example} PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF)

  add_executable(${example}_cpp ${example}.cpp)
  target_link_libraries(${example}_cpp PRIVATE ottla::ottla)
  set_target_properties(${example}_cpp PROPERTIES CXX_STANDARD 17 CXX_STANDARD_REQUIRED ON CXX_EXTENSIONS OFF)
endforeach()

# faults injects each kind of request fault.
add_executable(faults faults.c)
target_link_libraries(faults PRIVATE ottla::ottla)
set_target_properties(faults PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF)
