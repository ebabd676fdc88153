# Builds the files of the console's pages into its library, so that a build needs neither Node nor a place to install them.
# As a script (cmake -DFOLDER=... -DOUTPUT=... -P) it writes the source that has them.

if(CMAKE_SCRIPT_MODE_FILE)
  file(GLOB_RECURSE files RELATIVE "${FOLDER}" "${FOLDER}/*")
  set(text "#include \"cluster/server/console/files.h\"\nusing namespace std::literals;\nstatic constexpr ottla::console::WebFile kFiles[] = {\n")
  foreach(file IN LISTS files)
    file(READ "${FOLDER}/${file}" content)
    string(APPEND text "{\"${file}\", R\"ottla_file(${content})ottla_file\"sv},\n")
  endforeach()
  file(WRITE "${OUTPUT}" "${text}};\nstd::span<const ottla::console::WebFile> ottla::console::web_files() { return kFiles; }\n")
  return()
endif()

set(folder "${PROJECT_SOURCE_DIR}/cluster/server/console/web")
set(source "${PROJECT_BINARY_DIR}/console_files.cc")
file(GLOB_RECURSE files CONFIGURE_DEPENDS "${folder}/*")
add_custom_command(OUTPUT "${source}" DEPENDS ${files} "${CMAKE_CURRENT_LIST_FILE}" VERBATIM
                   COMMAND "${CMAKE_COMMAND}" "-DFOLDER=${folder}" "-DOUTPUT=${source}" -P "${CMAKE_CURRENT_LIST_FILE}")
set_source_files_properties("${source}" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)
ottla_libraries(library cluster/server/console)
target_sources(${library} PRIVATE "${source}")
