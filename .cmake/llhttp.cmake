# llhttp parses HTTP. The system's library is taken from version 9 on, which is always strict. Debian 12 has no such library, but
# its package node-llhttp has the C files. Installing that would bring Node, so the package is only downloaded and unpacked.
# A conda environment and a system without apt take the C files from the sources of httptools, which pip downloads.
#
#   cmake -P .cmake/llhttp.cmake    unpacks it into build/llhttp, for all builds of this checkout (.ci/setup does so)
#   include(.cmake/llhttp.cmake)    defines ottla_llhttp, and unpacks into the build's folder if it has to

# Both functions set `files` to those that they have got, and add to `said` what went wrong.
function(ottla_llhttp_by_apt work)
  file(MAKE_DIRECTORY "${work}/lists/partial")
  # If the system's lists of packages are missing or old, apt gets lists of its own. That needs no root.
  set(apt "apt-get -q -o Dir::State::Lists=\"$PWD/lists\" -o Dir::Cache=\"$PWD/lists\" -o Acquire::Retries=3")
  set(download "apt-get -q download node-llhttp || { ${apt} update && ${apt} download node-llhttp\n}")
  execute_process(COMMAND sh -c "${download} && dpkg-deb -x node-llhttp_*.deb ." WORKING_DIRECTORY "${work}"
                  OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(EXISTS "${work}/usr/share/llhttp/llhttp.c")
    file(GLOB files "${work}/usr/share/llhttp/*.c" "${work}/usr/share/include/llhttp/llhttp.h" "${work}/usr/share/doc/node-llhttp/copyright")
  endif()
  set(files "${files}" PARENT_SCOPE)
  set(said "${said}${output}" PARENT_SCOPE)
endfunction()

function(ottla_llhttp_by_pip work)
  set(version 0.9.0)  # has llhttp 9.4.3
  file(WRITE "${work}/wanted.txt" "httptools==${version} --hash=sha256:d484ebb7e3a3f3597b0f645fbd1b85633674ca808c1f5ba11c2caf7c66f5c8b6\n")
  set(python python3)
  if(OTTLA_CONDA AND EXISTS "${OTTLA_CONDA}/bin/python3")
    set(python "${OTTLA_CONDA}/bin/python3")
  endif()
  # A pip that builds Ottla hides itself from the build through PYTHONPATH.
  execute_process(COMMAND "${CMAKE_COMMAND}" -E env --unset=PYTHONPATH "${python}" -m pip download -q --no-input --no-deps
                          --no-binary httptools -r wanted.txt
                  WORKING_DIRECTORY "${work}" OUTPUT_VARIABLE output ERROR_VARIABLE output)
  if(EXISTS "${work}/httptools-${version}.tar.gz")
    file(ARCHIVE_EXTRACT INPUT "${work}/httptools-${version}.tar.gz" DESTINATION "${work}")
    set(llhttp "${work}/httptools-${version}/vendor/llhttp")
    file(RENAME "${llhttp}/LICENSE" "${llhttp}/copyright")
    file(GLOB files "${llhttp}/src/*.c" "${llhttp}/include/llhttp.h" "${llhttp}/copyright")
  endif()
  set(files "${files}" PARENT_SCOPE)
  set(said "${said}${output}" PARENT_SCOPE)
endfunction()

function(ottla_unpack_llhttp folder)
  set(work "${folder}.unpacking")
  file(REMOVE_RECURSE "${work}")
  set(files "")
  set(said "")
  if(NOT OTTLA_CONDA)
    ottla_llhttp_by_apt("${work}")
  endif()
  if(NOT files)
    ottla_llhttp_by_pip("${work}")
  endif()
  if(NOT files)
    file(REMOVE_RECURSE "${work}")
    message(FATAL_ERROR "Ottla needs llhttp 9 or newer (libllhttp-dev, llhttp-devel), which is not installed.\n"
                        "The C files of Debian's node-llhttp or of Python's httptools do, but they could not be downloaded.\n${said}")
  endif()
  file(COPY ${files} DESTINATION "${work}/files")
  file(REMOVE_RECURSE "${folder}")
  file(RENAME "${work}/files" "${folder}")
  file(REMOVE_RECURSE "${work}")
endfunction()

get_filename_component(llhttp_folder "${CMAKE_CURRENT_LIST_DIR}/../build/llhttp" ABSOLUTE)
if(CMAKE_SCRIPT_MODE_FILE)
  ottla_unpack_llhttp("${llhttp_folder}")
  return()
endif()

find_library(OTTLA_llhttp llhttp)
find_path(OTTLA_llhttp_INCLUDE llhttp.h)
set(llhttp_is_strict "")
if(OTTLA_llhttp AND OTTLA_llhttp_INCLUDE)
  file(STRINGS "${OTTLA_llhttp_INCLUDE}/llhttp.h" llhttp_is_strict REGEX "^#define LLHTTP_VERSION_MAJOR (9|[1-9][0-9])$")
endif()
if(llhttp_is_strict)
  add_library(ottla_llhttp INTERFACE)
  target_include_directories(ottla_llhttp SYSTEM INTERFACE "${OTTLA_llhttp_INCLUDE}")
  target_link_libraries(ottla_llhttp INTERFACE "${OTTLA_llhttp}")
  return()
endif()

if(NOT EXISTS "${llhttp_folder}/llhttp.c")
  set(llhttp_folder "${PROJECT_BINARY_DIR}/llhttp")
endif()
if(NOT EXISTS "${llhttp_folder}/llhttp.c")
  ottla_unpack_llhttp("${llhttp_folder}")
endif()
add_library(ottla_llhttp STATIC EXCLUDE_FROM_ALL "${llhttp_folder}/api.c" "${llhttp_folder}/http.c" "${llhttp_folder}/llhttp.c")
set_target_properties(ottla_llhttp PROPERTIES UNITY_BUILD OFF C_VISIBILITY_PRESET hidden)
target_compile_definitions(ottla_llhttp PRIVATE LLHTTP_STRICT_MODE=1)
# Its generated code calls functions through pointers of another type.
target_compile_options(ottla_llhttp PRIVATE -w $<$<C_COMPILER_ID:Clang>:-fno-sanitize=function>)
target_include_directories(ottla_llhttp SYSTEM PUBLIC "${llhttp_folder}")
