# Links the lab as WebAssembly: lab.js and lab.wasm. docs/tools/playground.py puts them into the site.

# cluster/playground/left_out.cc stands in for these sources.
file(GLOB left_out core/protocol/record/compression_*.cc core/sim/world/workloads/*.cc core/sim/world/faults/*.cc)
set_source_files_properties(${left_out} PROPERTIES HEADER_FILE_ONLY ON)
foreach(codec IN ITEMS ottla_gzip snappy lz4 zstd)
  add_library(${codec} INTERFACE)
endforeach()

# nlohmann/json is only headers, so the package of the host serves.
add_library(nlohmann_json::nlohmann_json INTERFACE IMPORTED)
target_include_directories(nlohmann_json::nlohmann_json INTERFACE "${OTTLA_EMSCRIPTEN}/include")

add_executable(lab $<TARGET_OBJECTS:cluster_playground>)
target_link_libraries(lab PRIVATE cluster_playground)
set_target_properties(lab PROPERTIES LINKER_LANGUAGE CXX)
target_link_options(lab PRIVATE
  --no-entry -fno-exceptions
  -Wno-version-check  # conda-forge lacks the exact Binaryen that Emscripten asks for
  -sEXPORTED_FUNCTIONS=_ottla_playground_simulate -sEXPORTED_RUNTIME_METHODS=ccall
  -sEXPORT_ES6 -sENVIRONMENT=worker -sFILESYSTEM=0 -sDYNAMIC_EXECUTION=0
  -sSTACK_SIZE=8MB  # as much as a thread has on Linux
  -sALLOW_MEMORY_GROWTH -sMAXIMUM_MEMORY=512MB)
