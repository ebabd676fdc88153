# The modules that share a unity batch, and so a library, in the release build. Each batch parses its headers and
# optimises their templates once. Every other module is a batch of its own, and so is each module in the other builds.
#
# * A name in an unnamed namespace must be unique in its batch.
# * The modules of a batch are compiled with the same options (tuning.cmake).
# * Large modules gain little from a shared batch, and each needs up to 2 GB of memory to compile.
# * A module that may call more C functions than the others stays alone, because .ci/layers.py checks whole libraries.
# * core/protocol/wire stays alone, because GCC inlines less of its codec in a larger batch.

ottla_batch(model_batch        core/foundation/{model,http,io})
ottla_batch(metadata_batch     core/protocol/assignor core/metadata core/access)
ottla_batch(replication_batch  core/storage/cleanup core/replication/{raft,replica,state_machine,balance,controller})
ottla_batch(coordinators_batch core/coordinators/{share,group,transaction})
ottla_batch(partitions_batch   core/broker/{runtime,peers,connection,partitions,control})
ottla_batch(services_batch     core/broker/{security,groups,transactions,shares,registry,health})
ottla_batch(api_batch          core/broker/api core/broker)
ottla_batch(transport_batch    cluster/transport/{net,http})
ottla_batch(server_batch       cluster/server/{console,faults,embedded})
