# The shared library libottla.so, its installation, and the files by which other builds find it.

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/library.cc" CONTENT "// The library's code comes from capi.\n")

# The library exports only what the version scripts list, binds its own calls to itself, and links no library that it does not call.
# So it does not disturb other code in the process.
function(ottla_shared_library target folder)  # and the version scripts
  add_library(${target} SHARED "${PROJECT_BINARY_DIR}/library.cc")
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ottla VERSION "${PROJECT_VERSION}" SOVERSION "${PROJECT_VERSION_MAJOR}"
                                             LINKER_LANGUAGE CXX LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/${folder}")
  target_link_libraries(${target} PRIVATE capi)
  target_include_directories(${target} INTERFACE "$<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>"
                                                 "$<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>")
  foreach(script IN LISTS ARGN)  # Zig's linker takes only one.
    file(READ ${script} text)
    string(APPEND exported "${text}")
  endforeach()
  if(APPLE)
    string(REGEX MATCHALL "\n +ottla_[a-z0-9_]+" exported "${exported}")
    list(TRANSFORM exported REPLACE "\n +" "_")
    list(JOIN exported "\n" exported)
  endif()
  set(exports "${PROJECT_BINARY_DIR}/${target}.exports")
  file(CONFIGURE OUTPUT "${exports}" CONTENT "${exported}\n" @ONLY)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
  set_target_properties(${target} PROPERTIES LINK_DEPENDS "${exports}")
  if(APPLE)
    target_link_options(${target} PRIVATE "LINKER:-exported_symbols_list,${exports}" LINKER:-dead_strip_dylibs)
  else()
    target_link_options(${target} PRIVATE "LINKER:--version-script=${exports}" LINKER:-Bsymbolic LINKER:--as-needed)
    if(NOT OTTLA_SANITIZE)
      target_link_options(${target} PRIVATE LINKER:--no-undefined)  # the program provides the sanitizers' symbols
    endif()
  endif()
endfunction()

ottla_shared_library(ottla lib capi/ottla.map)
ottla_link_optimised_first(ottla core/sim/world)
target_sources(ottla PRIVATE $<TARGET_OBJECTS:capi>)

# The wheel has each function once: its library also contains the program, and its `ottla` only calls that.
ottla_shared_library(wheel_library package capi/ottla.map cluster/cli/program.map)
ottla_link_optimised_first(wheel_library core/sim/world cluster/transport/rpc cluster/clients/mirror)
target_sources(wheel_library PRIVATE $<TARGET_OBJECTS:capi> $<TARGET_OBJECTS:cluster_cli>)
get_target_property(program_libraries cluster_cli LINK_LIBRARIES)
target_link_libraries(wheel_library PRIVATE ${program_libraries})
target_compile_options(cluster_cli PRIVATE -fPIC)
file(CONFIGURE OUTPUT "${PROJECT_BINARY_DIR}/wheel_program.c"
     CONTENT "int ottla_program_main(int, char**);\nint main(int argc, char** argv) { return ottla_program_main(argc, argv); }\n")
add_executable(wheel_program "${PROJECT_BINARY_DIR}/wheel_program.c")
target_link_libraries(wheel_program PRIVATE wheel_library ottla_hardening)
set_target_properties(wheel_program PROPERTIES OUTPUT_NAME ottla RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/package/bin" LINKER_LANGUAGE CXX
                                               INSTALL_RPATH "$<IF:$<PLATFORM_ID:Darwin>,@loader_path,$ORIGIN>/.." BUILD_WITH_INSTALL_RPATH ON)
# LD_LIBRARY_PATH may lead to the ordinary library, which has the same name. It ranks above a RUNPATH, but below an RPATH.
target_link_options(wheel_program PRIVATE $<$<NOT:$<PLATFORM_ID:Darwin>>:LINKER:--disable-new-dtags>)
set_target_properties(wheel_library wheel_program PROPERTIES EXCLUDE_FROM_ALL ON)

add_custom_target(shipped DEPENDS ottla cluster_cli)
install(TARGETS cluster_cli RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")

# The release has this component as an archive, which is unpacked anywhere. So none of its files may name an absolute path.
install(TARGETS ottla EXPORT ottla LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT library)
install(FILES ${OTTLA_HEADERS} DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/ottla" COMPONENT library)

set(package_folder "${CMAKE_INSTALL_LIBDIR}/cmake/ottla")
install(EXPORT ottla NAMESPACE ottla:: FILE ottla-config.cmake DESTINATION "${package_folder}" COMPONENT library)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/ottla-config-version.cmake" COMPATIBILITY SameMajorVersion)
install(FILES "${PROJECT_BINARY_DIR}/ottla-config-version.cmake" DESTINATION "${package_folder}" COMPONENT library)
file(RELATIVE_PATH OTTLA_PREFIX "/prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig" /prefix)
configure_file(capi/ottla.pc.in "${PROJECT_BINARY_DIR}/ottla.pc" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/ottla.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig" COMPONENT library)

# The library's tests use it as everybody does, through the headers and the shared library.
if(OTTLA_TESTS)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}" bindings-tests/c/*.cc bindings-tests/c/*.c)
  ottla_test_program(bindings_c_test ${sources})
  target_link_libraries(bindings_c_test PRIVATE ottla)
  set_source_files_properties(bindings-tests/c/strict.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
  set_target_properties(bindings_c_test PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF)
endif()
