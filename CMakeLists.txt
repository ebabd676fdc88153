# The layers of Ottla, lowest first. A module may include and link only what its entry names, and a
# test checks every #include and every symbol against this table. .cmake/ has the rest of the build.
cmake_minimum_required(VERSION 3.25)
include(.cmake/prerequisites.cmake)
project(ottla VERSION 0.1.0 LANGUAGES C CXX)

include(.cmake/options.cmake)
include(.cmake/flags.cmake)
if(OTTLA_BUILT)
  include(.cmake/python.cmake)
  return()
endif()
include(.cmake/packages.cmake)
include(.cmake/llhttp.cmake)
include(.cmake/modules.cmake)

set(OTTLA_INNER_MODULES core/sim/world core/sim/lab)  # these lie inside another module's folder

# Foundations
ottla_module(core/base)
ottla_module(core/model USES core/base)
ottla_module(core/json
  USES core/base core/model
  LINKS nlohmann_json::nlohmann_json)
ottla_module(core/http USES core/base)
ottla_module(core/io USES core/base)
ottla_module(core/os USES core/base core/io)
ottla_module(core/record
  USES core/base core/model
  LINKS ottla_gzip snappy lz4 zstd)
ottla_module(core/wire USES core/base core/model)
ottla_module(core/assignor USES core/base core/model)
ottla_module(core/balance USES core/base)

# Storage
ottla_module(core/log
  USES core/base core/model core/io core/record
  TEST_USES core/sim core/os core/cleanup)
ottla_module(core/cleanup
  USES core/base core/model core/io core/record core/log
  TEST_USES core/sim core/os)
ottla_module(core/state_machine
  USES core/base core/model core/record core/io core/log
  TEST_USES core/sim core/controller)

# The broker's state machines, the client and the broker
ottla_module(core/metadata USES core/base core/model core/record core/wire)
ottla_module(core/access USES core/base core/model core/wire core/metadata)
ottla_module(core/share USES core/base core/model core/record core/log)
ottla_module(core/group
  USES core/base core/model core/record core/wire core/assignor core/io core/log core/state_machine
       core/metadata core/share
  TEST_USES core/sim core/controller)
ottla_module(core/transaction
  USES core/base core/model core/record core/wire core/io core/log core/state_machine core/metadata
  TEST_USES core/sim core/controller)
ottla_module(core/registry
  USES core/base core/model core/json core/http core/state_machine)
ottla_module(core/replica
  USES core/base core/model core/record core/io core/log core/cleanup core/metadata
  TEST_USES core/sim core/os core/controller)
ottla_module(core/controller
  USES core/base core/balance core/model core/record core/wire core/log core/io core/state_machine
       core/metadata core/access core/replica
  TEST_USES core/sim)
ottla_module(core/raft
  USES core/base core/model core/record core/wire core/io core/log
  TEST_USES core/sim)
ottla_module(core/client
  USES core/base core/model core/wire core/record core/assignor core/access core/metadata)
ottla_module(core/broker
  USES core/base core/model core/json core/http core/registry core/io core/record core/wire
       core/assignor core/log core/state_machine core/metadata core/access core/share core/group
       core/transaction core/raft core/controller core/replica
  TEST_USES core/sim core/os)

# The simulator
ottla_module(core/sim
  USES core/base core/model core/io core/record core/wire core/assignor)
ottla_module(core/sim/world
  USES core/base core/balance core/model core/io core/record core/wire core/assignor core/log
       core/state_machine core/metadata core/share core/group core/transaction core/raft
       core/controller core/replica core/client core/json core/http core/registry core/broker
       core/sim)
ottla_module(core/sim/lab
  USES core/base core/model core/io core/record core/wire core/log core/metadata core/group
       core/transaction core/replica core/client core/broker core/sim core/sim/world)

# Sockets, threads and third-party formats
ottla_module(cluster/net
  USES core/base core/model core/io core/os core/client core/broker
  LINKS ottla_capnp ottla_ssl)
ottla_module(cluster/http
  USES core/base core/model core/os core/json core/http core/client core/broker cluster/net
  LINKS ottla_llhttp)
ottla_module(cluster/schema
  USES core/base core/model core/json core/registry
  LINKS ottla_protobuf ottla_re2)
ottla_module(cluster/rpc
  USES core/base core/model core/http core/io core/os core/metadata core/broker cluster/net
  LINKS ottla_capnp)

# Clients
ottla_module(cluster/admin
  USES core/base core/balance core/model core/os core/wire core/access core/client core/json
       cluster/net
  TEST_USES core/log core/metadata core/broker core/sim core/sim/world)
ottla_module(cluster/client
  USES core/base core/model core/os core/record core/wire core/client core/json core/http
       core/registry cluster/net cluster/admin cluster/http cluster/schema
  LINKS nlohmann_json::nlohmann_json
  TEST_USES core/broker cluster/node cluster/embedded)
ottla_module(cluster/mirror
  USES core/base core/model core/io core/os core/record core/wire core/access core/metadata
       core/client core/json core/registry core/http cluster/net cluster/http cluster/admin
  TEST_USES core/log core/replica core/broker core/sim core/sim/world)
ottla_module(cluster/console
  USES core/base core/model core/os core/record core/wire core/access core/client core/json
       core/http core/registry cluster/net cluster/http cluster/schema cluster/admin cluster/client
  LINKS ottla_re2)

# The node, the program and the C library
ottla_module(cluster/node
  USES core/base core/model core/http core/registry cluster/http cluster/schema core/io core/os
       core/metadata core/access core/broker cluster/net cluster/rpc core/client cluster/console
       core/json
  LINKS spdlog::spdlog nlohmann_json::nlohmann_json ottla_re2
  TEST_USES core/wire core/sim core/sim/world cluster/faults)
ottla_module(cluster/faults
  USES core/base core/model core/json core/http core/registry core/os core/wire core/metadata
       core/replica core/client core/broker cluster/net cluster/admin cluster/console cluster/node
  TEST_USES cluster/http cluster/embedded)
ottla_module(cluster/embedded
  USES core/base core/model core/io core/os core/broker core/json cluster/net cluster/admin
       cluster/console cluster/node cluster/faults
  TEST_USES core/client)
ottla_module(cluster/cli
  USES core/base core/model core/io core/os core/record core/wire core/access core/log core/client
       core/json core/http core/registry core/broker cluster/net cluster/http cluster/schema
       cluster/admin cluster/client cluster/mirror cluster/console cluster/node cluster/faults
       cluster/embedded
  LINKS nlohmann_json::nlohmann_json CLI11::CLI11
  PROGRAM ottla)
ottla_module(capi
  USES core/base core/model core/client core/record core/os core/json core/http core/registry
       core/sim/lab cluster/schema cluster/admin cluster/client cluster/console cluster/embedded
  LINKS ottla_headers)

include(.cmake/embed.cmake)
include(.cmake/tuning.cmake)
if(OTTLA_LIBRARY)
  include(.cmake/library.cmake)
endif()
include(.cmake/python.cmake)
include(.cmake/test_programs.cmake)
ottla_write_tables()
