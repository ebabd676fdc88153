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
ottla_module(core/foundation/base)
ottla_module(core/foundation/model USES core/foundation/base)
ottla_module(core/foundation/json
  USES core/foundation/base core/foundation/model
  LINKS nlohmann_json::nlohmann_json)
ottla_module(core/foundation/http USES core/foundation/base)
ottla_module(core/foundation/io USES core/foundation/base)
ottla_module(core/foundation/os USES core/foundation/base core/foundation/io)
ottla_module(core/protocol/record
  USES core/foundation/base core/foundation/model
  LINKS ottla_gzip snappy lz4 zstd)
ottla_module(core/protocol/wire USES core/foundation/base core/foundation/model)
ottla_module(core/protocol/assignor USES core/foundation/base core/foundation/model)
ottla_module(core/replication/balance USES core/foundation/base)

# Storage
ottla_module(core/storage/log
  USES core/foundation/base core/foundation/model core/foundation/io core/protocol/record
  TEST_USES core/sim core/foundation/os core/storage/cleanup)
ottla_module(core/storage/cleanup
  USES core/foundation/base core/foundation/model core/foundation/io core/protocol/record core/storage/log
  TEST_USES core/sim core/foundation/os)
ottla_module(core/replication/state_machine
  USES core/foundation/base core/foundation/model core/protocol/record core/foundation/io core/storage/log
  TEST_USES core/sim core/replication/controller)

# The broker's state machines, the client and the broker
ottla_module(core/metadata USES core/foundation/base core/foundation/model core/protocol/record core/protocol/wire)
ottla_module(core/access USES core/foundation/base core/foundation/model core/protocol/wire core/metadata)
ottla_module(core/coordinators/share USES core/foundation/base core/foundation/model core/protocol/record core/storage/log)
ottla_module(core/coordinators/group
  USES core/foundation/base core/foundation/model core/protocol/record core/protocol/wire core/protocol/assignor core/foundation/io core/storage/log core/replication/state_machine
       core/metadata core/coordinators/share
  TEST_USES core/sim core/replication/controller)
ottla_module(core/coordinators/transaction
  USES core/foundation/base core/foundation/model core/protocol/record core/protocol/wire core/foundation/io core/storage/log core/replication/state_machine core/metadata
  TEST_USES core/sim core/replication/controller)
ottla_module(core/coordinators/registry
  USES core/foundation/base core/foundation/model core/foundation/json core/foundation/http core/replication/state_machine)
ottla_module(core/replication/replica
  USES core/foundation/base core/foundation/model core/protocol/record core/foundation/io core/storage/log core/storage/cleanup core/metadata
  TEST_USES core/sim core/foundation/os core/replication/controller)
ottla_module(core/replication/controller
  USES core/foundation/base core/replication/balance core/foundation/model core/protocol/record core/protocol/wire core/storage/log core/foundation/io core/replication/state_machine
       core/metadata core/access core/replication/replica
  TEST_USES core/sim)
ottla_module(core/replication/raft
  USES core/foundation/base core/foundation/model core/protocol/record core/protocol/wire core/foundation/io core/storage/log
  TEST_USES core/sim)
ottla_module(core/client
  USES core/foundation/base core/foundation/model core/protocol/wire core/protocol/record core/protocol/assignor core/access core/metadata)
ottla_module(core/broker
  USES core/foundation/base core/foundation/model core/foundation/json core/foundation/http core/coordinators/registry core/foundation/io core/protocol/record core/protocol/wire
       core/protocol/assignor core/storage/log core/replication/state_machine core/metadata core/access core/coordinators/share core/coordinators/group
       core/coordinators/transaction core/replication/raft core/replication/controller core/replication/replica
  TEST_USES core/sim core/foundation/os)

# The simulator
ottla_module(core/sim
  USES core/foundation/base core/foundation/model core/foundation/io core/protocol/record core/protocol/wire core/protocol/assignor)
ottla_module(core/sim/world
  USES core/foundation/base core/replication/balance core/foundation/model core/foundation/io core/protocol/record core/protocol/wire core/protocol/assignor core/storage/log
       core/replication/state_machine core/metadata core/coordinators/share core/coordinators/group core/coordinators/transaction core/replication/raft
       core/replication/controller core/replication/replica core/client core/foundation/json core/foundation/http core/coordinators/registry core/broker
       core/sim)
ottla_module(core/sim/lab
  USES core/foundation/base core/foundation/model core/foundation/io core/protocol/record core/protocol/wire core/storage/log core/metadata core/coordinators/group
       core/coordinators/transaction core/replication/replica core/client core/broker core/sim core/sim/world)

# Sockets, threads and third-party formats
ottla_module(cluster/transport/net
  USES core/foundation/base core/foundation/model core/foundation/io core/foundation/os core/client core/broker
  LINKS ottla_capnp ottla_ssl)
ottla_module(cluster/transport/http
  USES core/foundation/base core/foundation/model core/foundation/os core/foundation/json core/foundation/http core/client core/broker cluster/transport/net
  LINKS ottla_llhttp)
ottla_module(cluster/schema
  USES core/foundation/base core/foundation/model core/foundation/json core/coordinators/registry
  LINKS ottla_protobuf ottla_re2)
ottla_module(cluster/transport/rpc
  USES core/foundation/base core/foundation/model core/foundation/http core/foundation/io core/foundation/os core/metadata core/broker cluster/transport/net
  LINKS ottla_capnp)

# Clients
ottla_module(cluster/clients/admin
  USES core/foundation/base core/replication/balance core/foundation/model core/foundation/os core/protocol/wire core/access core/client core/foundation/json
       cluster/transport/net
  TEST_USES core/storage/log core/metadata core/broker core/sim core/sim/world)
ottla_module(cluster/clients/records
  USES core/foundation/base core/foundation/model core/foundation/os core/protocol/record core/protocol/wire core/client core/foundation/json core/foundation/http
       core/coordinators/registry cluster/transport/net cluster/clients/admin cluster/transport/http cluster/schema
  LINKS nlohmann_json::nlohmann_json
  TEST_USES core/broker cluster/server/node cluster/server/embedded)
ottla_module(cluster/clients/mirror
  USES core/foundation/base core/foundation/model core/foundation/io core/foundation/os core/protocol/record core/protocol/wire core/access core/metadata
       core/client core/foundation/json core/coordinators/registry core/foundation/http cluster/transport/net cluster/transport/http cluster/clients/admin
  TEST_USES core/storage/log core/replication/replica core/broker core/sim core/sim/world)
ottla_module(cluster/server/console
  USES core/foundation/base core/foundation/model core/foundation/os core/protocol/record core/protocol/wire core/access core/client core/foundation/json
       core/foundation/http core/coordinators/registry cluster/transport/net cluster/transport/http cluster/schema cluster/clients/admin cluster/clients/records
  LINKS ottla_re2)

# The node, the program and the C library
ottla_module(cluster/server/node
  USES core/foundation/base core/foundation/model core/foundation/http core/coordinators/registry cluster/transport/http cluster/schema core/foundation/io core/foundation/os
       core/metadata core/access core/broker cluster/transport/net cluster/transport/rpc core/client cluster/server/console
       core/foundation/json
  LINKS spdlog::spdlog nlohmann_json::nlohmann_json ottla_re2
  TEST_USES core/protocol/wire core/sim core/sim/world cluster/server/faults)
ottla_module(cluster/server/faults
  USES core/foundation/base core/foundation/model core/foundation/json core/foundation/http core/coordinators/registry core/foundation/os core/protocol/wire core/metadata
       core/replication/replica core/client core/broker cluster/transport/net cluster/clients/admin cluster/server/console cluster/server/node
  TEST_USES cluster/transport/http cluster/server/embedded)
ottla_module(cluster/server/embedded
  USES core/foundation/base core/foundation/model core/foundation/io core/foundation/os core/broker core/foundation/json cluster/transport/net cluster/clients/admin
       cluster/server/console cluster/server/node cluster/server/faults
  TEST_USES core/client)
ottla_module(cluster/cli
  USES core/foundation/base core/foundation/model core/foundation/io core/foundation/os core/protocol/record core/protocol/wire core/access core/storage/log core/client
       core/foundation/json core/foundation/http core/coordinators/registry core/broker cluster/transport/net cluster/transport/http cluster/schema
       cluster/clients/admin cluster/clients/records cluster/clients/mirror cluster/server/console cluster/server/node cluster/server/faults
       cluster/server/embedded
  LINKS nlohmann_json::nlohmann_json CLI11::CLI11
  PROGRAM ottla)
ottla_module(capi
  USES core/foundation/base core/foundation/model core/client core/protocol/record core/foundation/os core/foundation/json core/foundation/http core/coordinators/registry
       core/sim/lab cluster/schema cluster/clients/admin cluster/clients/records cluster/server/console cluster/server/embedded
  LINKS ottla_headers)

include(.cmake/embed.cmake)
include(.cmake/tuning.cmake)
if(OTTLA_LIBRARY)
  include(.cmake/library.cmake)
endif()
include(.cmake/python.cmake)
include(.cmake/test_programs.cmake)
ottla_write_tables()
