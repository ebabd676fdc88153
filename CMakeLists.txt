cmake_minimum_required(VERSION 3.25)
if(CMAKE_HOST_APPLE OR CMAKE_HOST_WIN32)
  message(FATAL_ERROR "Ottla is built and runs on Linux only. On macOS and Windows use a container, or WSL.")
endif()
project(ottla VERSION 0.1.0 LANGUAGES C CXX)

option(OTTLA_LIBRARY "Build the shared library, libottla.so, and install it" ON)
option(OTTLA_PYTHON "Build the Python package's parts (what pip asks for)" OFF)
set(OTTLA_BUILT "" CACHE PATH "A folder with libottla.so and the program, for a Python package that compiles neither")
option(OTTLA_TESTS "Build tests and benchmarks" OFF)
option(OTTLA_FUZZ "Build the fuzzers (needs Clang)" OFF)
option(OTTLA_UNITS "Compile several files at once, in a third of the time; OFF is quicker when one file changes" ON)
option(OTTLA_WERROR "Warnings are errors" OFF)
set(OTTLA_TESTED ".*" CACHE STRING "A regular expression: the rooms whose tests are built")
set(OTTLA_SANITIZE "" CACHE STRING "Sanitizers for every target, as in -fsanitize=")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)  # a library need not wait for those it uses
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

find_program(OTTLA_CCACHE ccache)
if(OTTLA_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_C_COMPILER_LAUNCHER "${OTTLA_CCACHE}")
  set(CMAKE_CXX_COMPILER_LAUNCHER "${OTTLA_CCACHE}")
endif()

# The flags of all our targets. Include paths start at the repository's root.
add_library(ottla_flags INTERFACE)
target_include_directories(ottla_flags INTERFACE "${PROJECT_SOURCE_DIR}")
target_compile_definitions(ottla_flags INTERFACE OTTLA_VERSION="${PROJECT_VERSION}")
target_compile_options(ottla_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion
                                             $<$<COMPILE_LANGUAGE:CXX>:-Wnon-virtual-dtor> -Wimplicit-fallthrough -Wundef)
if(OTTLA_UNITS)  # a local name may be that of a constant in another file
  target_compile_options(ottla_flags INTERFACE -Wno-shadow $<$<CXX_COMPILER_ID:GNU>:-Wshadow=local>)
endif()
if(OTTLA_TESTS)
  target_compile_definitions(ottla_flags INTERFACE OTTLA_MARKS)  # coverage marks count: core/log/marks.h
endif()
if(OTTLA_WERROR)
  target_compile_options(ottla_flags INTERFACE -Werror)
endif()
if(OTTLA_SANITIZE)
  # vptr needs type information, which core is built without, so it would report every virtual call from a test.
  add_compile_options(-fsanitize=${OTTLA_SANITIZE} -fno-sanitize=vptr -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${OTTLA_SANITIZE})
endif()
if(OTTLA_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()

if(OTTLA_BUILT)
  include(.cmake/python.cmake)
  return()
endif()

include(.cmake/packages.cmake)
if(OTTLA_TESTS)
  find_package(GTest REQUIRED)
  add_library(ottla_test_main INTERFACE)
  target_link_libraries(ottla_test_main INTERFACE GTest::gmock_main GTest::gtest rapidcheck nlohmann_json::nlohmann_json Threads::Threads)
endif()

# The library's headers are found as <ottla/ottla.h>, as they are when installed.
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/include")
file(CREATE_LINK "${PROJECT_SOURCE_DIR}/capi" "${PROJECT_BINARY_DIR}/include/ottla" SYMBOLIC)
add_library(ottla_headers INTERFACE)
target_include_directories(ottla_headers INTERFACE "${PROJECT_BINARY_DIR}/include")

include(.cmake/rooms.cmake)

# The layers, lowest first. A room may include and link only what its line names. `make walls` checks every #include and every
# symbol against this table.
set(OTTLA_ALONE core/wire/internal_records.cc core/wire/registry.cc  # declare what the messages' files define
                core/wire/tests/allocation_test.cc core/base/tests/alloc_count_testing.cc  # replace operator new
                cluster/node/spdlog_sink.cc cluster/node/run_node.cc  # need spdlog, which libottla.so does without
                cluster/node/security/invitation.cc cluster/node/security/secure_start.cc  # the same for Cap'n Proto's RPC
                core/record/batch_check.cc)  # is 8 % faster alone, as the compiler inlines more
set(OTTLA_INNER_ROOMS core/sim/world core/sim/lab)  # rooms that lie inside another room's folder
ottla_room(core/base)
ottla_room(core/model    USES core/base)
ottla_room(core/io       USES core/base)
ottla_room(core/os       USES core/base core/io)
ottla_room(core/record   USES core/base core/model LINKS ZLIB::ZLIB snappy lz4 zstd)
ottla_room(core/wire     USES core/base core/model BUDGET wire)
ottla_room(core/assignor USES core/base core/model)
ottla_room(core/log      USES core/base core/model core/io core/record TEST_USES core/sim core/os core/cleanup BUDGET log)
ottla_room(core/cleanup  USES core/base core/model core/io core/record core/log TEST_USES core/sim core/os BUDGET log)
ottla_room(core/state_machine USES core/base core/model core/record core/io core/log TEST_USES core/sim core/controller)
ottla_room(core/metadata USES core/base core/model core/record core/wire)
ottla_room(core/access   USES core/base core/model core/wire core/metadata)
ottla_room(core/group    USES core/base core/model core/record core/wire core/assignor core/io core/log core/state_machine core/metadata TEST_USES core/sim core/controller)
ottla_room(core/transaction USES core/base core/model core/record core/wire core/io core/log core/state_machine core/metadata TEST_USES core/sim core/controller)
ottla_room(core/replica  USES core/base core/model core/record core/io core/log core/cleanup core/metadata TEST_USES core/sim core/os core/controller BUDGET simulator)
ottla_room(core/controller USES core/base core/model core/record core/wire core/log core/io core/state_machine core/metadata core/access core/replica TEST_USES core/sim)
ottla_room(core/raft     USES core/base core/model core/record core/wire core/io core/log TEST_USES core/sim BUDGET simulator)
ottla_room(core/client   USES core/base core/model core/wire core/record core/assignor core/access core/metadata)
ottla_room(core/broker   USES core/base core/model core/io core/record core/wire core/assignor core/log core/state_machine core/metadata core/access core/group core/transaction core/raft core/controller core/replica TEST_USES core/sim core/os)
ottla_room(core/sim      USES core/base core/model core/io core/record core/wire core/assignor BUDGET simulator)
ottla_room(core/sim/world USES core/base core/model core/io core/record core/wire core/assignor core/log core/state_machine core/metadata core/group core/transaction core/raft core/controller
                               core/replica core/client core/broker core/sim BUDGET simulator)
ottla_room(core/sim/lab USES core/base core/model core/io core/record core/wire core/log core/metadata core/group core/transaction core/replica
                             core/client core/broker core/sim core/sim/world BUDGET simulator)
ottla_room(cluster/net  USES core/base core/model core/io core/os core/client core/broker LINKS ottla_capnp ${CMAKE_DL_LIBS})
ottla_room(cluster/rpc  USES core/base core/model core/io core/os core/metadata core/broker cluster/net LINKS ottla_capnp)
ottla_room(cluster/node USES core/base core/model core/io core/os core/metadata core/access core/broker cluster/net cluster/rpc LINKS spdlog::spdlog nlohmann_json::nlohmann_json TEST_USES core/client core/sim core/sim/world BUDGET clients)
ottla_room(cluster/embedded USES core/base core/model core/io core/os core/broker cluster/net cluster/node TEST_USES core/client)
ottla_room(cluster/client USES core/base core/model core/os core/record core/wire core/client cluster/net LINKS nlohmann_json::nlohmann_json TEST_USES core/broker cluster/node cluster/embedded)
ottla_room(cluster/cli  USES core/base core/model core/io core/os core/record core/wire core/access core/log core/client cluster/net cluster/client cluster/node cluster/embedded LINKS nlohmann_json::nlohmann_json CLI11::CLI11 PROGRAM ottla)
ottla_room(capi USES core/base core/model core/client core/record core/os core/sim/lab cluster/client cluster/embedded LINKS ottla_headers)

ottla_planted_bugs(core/log log IN core/log core/cleanup)
ottla_planted_bugs(core/raft simulator IN core/raft)
ottla_planted_bugs(core/sim/world simulator IN core/raft ONLY commit_before_sync vote_not_saved acknowledges_unsynced)
ottla_planted_bugs(core/controller unit IN core/controller ONLY lost_change_published new_disk_leads)
ottla_planted_bugs(core/sim/world simulator IN core/controller ONLY producer_ids_given_again old_image_published preferred_leads_early
                   serves_before_voting)
ottla_planted_bugs(core/sim/world simulator IN core/group core/transaction core/broker core/client)
ottla_planted_bugs(core/sim/world simulator IN core/replica ONLY watermark_before_sync served_past_watermark log_start_not_written tombstones_missed
                   empty_epoch_kept turn_lost_with_link)
ottla_planted_bugs(core/replica simulator IN core/replica ONLY believes_earlier_epochs asked_do_not_count asked_are_enough
                   forgets_its_request ignores_restarts believes_every_memory moves_below_min tells_one_end joins_below_epoch
                   joins_before_sync ignores_synced_logs believes_disks_at_once eligible_outlive_min
                   moves_to_too_few moves_in_old_epoch old_streams_believed lost_answer_awaited)
ottla_planted_bugs(core/access unit IN core/access ONLY nonce_not_compared acts_for_another)
ottla_planted_bugs(core/broker unit IN core/access AT core/broker core/controller ONLY producer_id_is_enough anybody_ends
                   follower_believed deny_goes_along secrets_described login_before_replay)
ottla_planted_bugs(cluster/node unit IN core/access AT cluster/node ONLY unsigned_token_taken)

if(TARGET login_fuzz)  # it brings a stretch_password() that costs nothing
  target_link_options(login_fuzz PRIVATE LINKER:--wrap=_ZN5ottla16stretch_passwordENS_4Sha2ENS_9BytesViewES1_i)
endif()

if(OTTLA_LIBRARY)
  include(.cmake/library.cmake)
endif()
include(.cmake/python.cmake)

ottla_write_tables()
