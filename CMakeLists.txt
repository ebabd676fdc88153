# The layers of Ottla, lowest first. A module may include and link only what its entry names, and a
# test checks every #include and every symbol against this table. .cmake/ has the rest of the build.
cmake_minimum_required(VERSION 4.4)
include(.cmake/prerequisites.cmake)
project(ottla VERSION 0.1.0 LANGUAGES C CXX)

include(.cmake/options.cmake)
include(.cmake/flags.cmake)
if(OTTLA_BUILT)
  include(.cmake/python.cmake)
  return()
endif()
if(NOT EMSCRIPTEN)
  include(.cmake/packages.cmake)
  include(.cmake/llhttp.cmake)
endif()
include(.cmake/modules.cmake)
include(.cmake/batches.cmake)

# These modules lie inside the folder of another module.
set(OTTLA_INNER_MODULES core/sim/{world,lab}
    core/broker/{runtime,peers,connection,partitions,control,security,groups,transactions,shares,registry,tiering,health,api})
ottla_expand_braces(OTTLA_INNER_MODULES)

# Foundation
ottla_module(core/foundation/base)
ottla_module(core/foundation/model USES core/foundation/base)
ottla_module(core/foundation/json
  USES core/foundation/{base,model}
  LINKS nlohmann_json::nlohmann_json)
ottla_module(core/foundation/http USES core/foundation/base)
ottla_module(core/foundation/io USES core/foundation/base)
ottla_module(core/foundation/os USES core/foundation/{base,io})

# Kafka's protocol
ottla_module(core/protocol/wire USES core/foundation/{base,model})
ottla_module(core/protocol/record
  USES core/foundation/{base,model}
  LINKS ottla_gzip snappy lz4 zstd)
ottla_module(core/protocol/assignor USES core/foundation/{base,model})

# Storage
ottla_module(core/storage/log
  USES core/foundation/{base,model,io} core/protocol/record
  TEST_USES core/foundation/os core/storage/cleanup core/sim)
ottla_module(core/storage/cleanup
  USES core/foundation/{base,model,io} core/protocol/record core/storage/log
  TEST_USES core/foundation/os core/sim)
ottla_module(core/storage/remote
  USES core/foundation/{base,model,io} core/protocol/record core/storage/{log,cleanup}
  TEST_USES core/sim)

# Metadata and access control
ottla_module(core/metadata USES core/foundation/{base,model} core/protocol/{wire,record})
ottla_module(core/access USES core/foundation/{base,model} core/protocol/wire core/metadata)

# Replication
ottla_module(core/replication/raft
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/log
  TEST_USES core/sim)
ottla_module(core/replication/replica
  USES core/foundation/{base,model,io} core/protocol/record core/storage/{log,cleanup,remote} core/metadata
  TEST_USES core/foundation/os core/replication/controller core/sim)
ottla_module(core/replication/state_machine
  USES core/foundation/{base,model,io} core/protocol/record core/storage/log
  TEST_USES core/replication/controller core/sim)
ottla_module(core/replication/balance USES core/foundation/base)
ottla_module(core/replication/controller
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/{log,remote} core/metadata core/access
       core/replication/{replica,state_machine,balance}
  TEST_USES core/sim)

# Coordinators
ottla_module(core/coordinators/share USES core/foundation/{base,model} core/protocol/record core/storage/log)
ottla_module(core/coordinators/group
  USES core/foundation/{base,model,io} core/protocol/{wire,record,assignor} core/storage/log core/metadata
       core/replication/state_machine core/coordinators/share
  TEST_USES core/replication/controller core/sim)
ottla_module(core/coordinators/transaction
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/log core/metadata
       core/replication/state_machine
  TEST_USES core/replication/controller core/sim)
ottla_module(core/coordinators/registry USES core/foundation/{base,model,json,http} core/replication/state_machine)

# The client and the broker
ottla_module(core/client
  USES core/foundation/{base,model,json} core/protocol/{wire,record,assignor} core/metadata core/access)
ottla_module(core/broker/runtime
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/{log,remote} core/metadata core/access
       core/replication/{replica,controller})
ottla_module(core/broker/peers
  USES core/foundation/{base,model} core/storage/log core/replication/{raft,replica,controller}
       core/coordinators/{share,transaction})
ottla_module(core/broker/connection
  USES core/foundation/{base,model,io} core/protocol/wire core/metadata core/access core/replication/controller
       core/broker/runtime)
ottla_module(core/broker/partitions
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/{log,remote} core/metadata
       core/replication/{replica,state_machine} core/coordinators/registry core/broker/{runtime,peers})
ottla_module(core/broker/control
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/log core/metadata core/access
       core/replication/{raft,replica,controller} core/broker/{runtime,peers,partitions})
ottla_module(core/broker/security
  USES core/foundation/{base,model,json,http} core/protocol/record core/metadata core/access
       core/broker/{runtime,connection,partitions})
ottla_module(core/broker/groups
  USES core/foundation/model core/coordinators/group core/broker/{runtime,peers,partitions})
ottla_module(core/broker/transactions
  USES core/foundation/model core/protocol/record core/storage/log core/replication/{replica,controller}
       core/coordinators/transaction core/broker/{runtime,peers,partitions,groups})
ottla_module(core/broker/shares
  USES core/foundation/{base,model,io} core/protocol/record core/storage/{log,remote} core/metadata core/access
       core/replication/replica core/coordinators/{share,group} core/broker/{runtime,partitions,groups})
ottla_module(core/broker/registry
  USES core/foundation/{base,model,http} core/protocol/record core/access core/coordinators/registry
       core/broker/{runtime,peers,partitions,security})
ottla_module(core/broker/tiering
  USES core/foundation/{base,model,io} core/protocol/record core/storage/{log,cleanup,remote} core/metadata
       core/replication/{replica,controller} core/broker/{runtime,partitions})
ottla_module(core/broker/health
  USES core/foundation/{base,model,io} core/storage/{log,cleanup} core/metadata core/replication/{raft,replica}
       core/broker/{runtime,peers,partitions,control,groups,transactions,tiering})
ottla_module(core/broker/api
  USES core/foundation/{base,model,io} core/protocol/{wire,record} core/storage/{log,remote} core/metadata core/access
       core/replication/{replica,controller} core/coordinators/group
       core/broker/{runtime,peers,connection,partitions,control,security,groups,transactions,shares,registry,tiering,health})
ottla_module(core/broker
  USES core/foundation/{base,model,http,io} core/storage/log core/metadata core/replication/controller
       core/broker/{runtime,peers,connection,partitions,control,security,groups,transactions,shares,registry,tiering,health,api}
  TEST_USES core/foundation/os core/protocol/{wire,record} core/replication/{raft,replica,state_machine}
            core/coordinators/{group,transaction} core/sim)

# The simulator
ottla_module(core/sim USES core/foundation/{base,model,io} core/protocol/{wire,record,assignor})
ottla_module(core/sim/world
  USES core/foundation/{base,model,json,http,io} core/protocol/{wire,record,assignor} core/storage/{log,remote}
       core/metadata core/replication/{raft,replica,state_machine,balance,controller}
       core/coordinators/{share,group,transaction,registry} core/client
       core/broker/{runtime,peers,partitions,control,health} core/broker core/sim
  TEST_USES core/storage/cleanup)
ottla_module(core/sim/lab
  USES core/foundation/{base,model,json,io} core/protocol/{wire,record} core/storage/log core/metadata
       core/replication/replica core/coordinators/{group,transaction} core/client
       core/broker/{peers,connection,partitions,control,groups,transactions,api} core/broker core/sim core/sim/world)

# The lab in a browser. Emscripten compiles nothing below this.
ottla_module(cluster/playground USES core/foundation/base core/protocol/record core/sim/{world,lab})
if(EMSCRIPTEN)
  include(.cmake/tuning.cmake)
  include(.cmake/playground.cmake)
  return()
endif()

# Sockets, threads and schema formats
ottla_module(cluster/transport/net
  USES core/foundation/{base,model,io,os} core/client core/broker/{runtime,peers} core/broker
  LINKS ottla_capnp ottla_ssl)
ottla_module(cluster/transport/http
  USES core/foundation/{base,model,json,http,os} core/client cluster/transport/net
  LINKS ottla_llhttp)
ottla_module(cluster/transport/bucket
  USES core/foundation/{base,model,json,http,io,os} cluster/transport/{net,http})
ottla_module(cluster/transport/rpc
  USES core/foundation/{base,model,http,io,os} core/metadata core/broker/{peers,connection} core/broker
       cluster/transport/net
  LINKS ottla_capnp)
ottla_module(cluster/schema
  USES core/foundation/{base,model,json} core/coordinators/registry
  LINKS ottla_protobuf ottla_re2)

# Clients
ottla_module(cluster/clients/admin
  USES core/foundation/{base,model,json,os} core/protocol/{wire,record} core/access core/replication/balance
       core/client cluster/transport/net
  TEST_USES core/storage/log core/metadata core/broker core/sim core/sim/world)
ottla_module(cluster/clients/records
  USES core/foundation/{base,model,json,http,os} core/protocol/{wire,record} core/coordinators/registry core/client
       cluster/transport/{net,http} cluster/schema cluster/clients/admin
  LINKS nlohmann_json::nlohmann_json
  TEST_USES core/broker cluster/server/{node,embedded})
ottla_module(cluster/clients/mirror
  USES core/foundation/{base,model,json,http,io,os} core/protocol/{wire,record} core/metadata core/access
       core/coordinators/registry core/client cluster/transport/{net,http,bucket} cluster/clients/admin
  TEST_USES core/storage/log core/replication/replica core/broker core/sim core/sim/world)

# The server
ottla_module(cluster/server/console
  USES core/foundation/{base,model,json,http,os} core/protocol/{wire,record} core/access core/coordinators/registry
       core/client cluster/transport/{net,http} cluster/schema cluster/clients/{admin,records}
  LINKS ottla_re2)
ottla_module(cluster/server/node
  USES core/foundation/{base,model,json,http,io,os} core/metadata core/access core/coordinators/registry core/client
       core/broker/{runtime,control,security} core/broker cluster/transport/{net,http,bucket,rpc} cluster/schema
       cluster/server/console
  LINKS spdlog::spdlog nlohmann_json::nlohmann_json ottla_re2
  TEST_USES core/protocol/wire core/sim core/sim/world cluster/server/faults)
ottla_module(cluster/server/faults
  USES core/foundation/{base,model,json,http,io,os} core/protocol/wire core/metadata core/replication/replica
       core/coordinators/registry core/client core/broker/{connection,partitions,shares,api} core/broker
       cluster/transport/net cluster/clients/admin cluster/server/{console,node}
  TEST_USES cluster/transport/http cluster/server/embedded)
ottla_module(cluster/server/embedded
  USES core/foundation/{base,model,json,io,os} cluster/transport/{net,bucket} cluster/clients/admin
       cluster/server/{console,node,faults}
  TEST_USES core/client)

# The program and the C library
ottla_module(cluster/cli
  USES core/foundation/{base,model,json,http,io,os} core/protocol/{wire,record} core/storage/log core/access
       core/coordinators/registry core/client core/broker/{runtime,control} cluster/transport/{net,http} cluster/schema
       cluster/clients/{admin,records,mirror} cluster/server/{console,node,faults,embedded}
  LINKS nlohmann_json::nlohmann_json CLI11::CLI11
  PROGRAM ottla)
ottla_module(capi
  USES core/foundation/{base,model,json,http,os} core/protocol/record core/coordinators/registry core/client
       core/sim/lab cluster/schema cluster/clients/{admin,records} cluster/server/{console,embedded}
  LINKS ottla_headers)

include(.cmake/embed.cmake)
include(.cmake/tuning.cmake)
if(OTTLA_LIBRARY)
  include(.cmake/library.cmake)
endif()
include(.cmake/python.cmake)
include(.cmake/test_programs.cmake)
ottla_write_tables()
