// Replicas, leadership, quota windows.

node("default.replication.factor", int32, "1", "Default replication factor for new topics.")
    .at_least(1).ours("3", "a record survives the loss of a node. Unless this is set, a cluster with fewer nodes has "
                           "as many replicas as nodes"),
node("replica.lag.time.max.ms", int64, "30000",
     "Time without catching up after which a follower leaves the ISR. Until then it slows producers down.")
    .at_least(1),
node("replica.socket.timeout.ms", int32, "30000", "Maximum wait for a response from a leader.").at_least(1)
    .not_yet(kOneNode),
node("replica.socket.receive.buffer.bytes", int32, "65536", "Receive buffer of the connection to a leader.")
    .at_least(-1).no_effect("the system adapts the buffers of connections between nodes"),
node("replica.fetch.max.bytes", int32, "1048576",
     "Maximum bytes per partition in a response to a follower.")
    .at_least(0)
    .not_yet(kOneNode),
node("replica.fetch.wait.max.ms", int32, "500",
     "How long the leader holds a follower's fetch when there are no new records.").at_least(1)
    .not_yet(kOneNode),
node("replica.fetch.backoff.ms", int32, "1000", "How long a follower waits after an error.").at_least(0)
    .not_yet(kOneNode),
node("replica.fetch.min.bytes", int32, "1", "Number of new bytes after which the leader responds to a follower's fetch.")
    .at_least(1)
    .not_yet(kOneNode),
node("replica.fetch.response.max.bytes", int32, "10485760", "Maximum number of bytes in a response to a follower.")
    .at_least(0)
    .not_yet(kOneNode),
node("num.replica.fetchers", int32, "1", "Threads that fetch from each leader.").at_least(1).cluster_wide()
    .no_effect("the leader pushes records to its followers, which do not fetch"),
node("replica.high.watermark.checkpoint.interval.ms", int64, "5000", "Time between checkpoints of the high watermarks.")
    .at_least(1)
    .not_yet(kOneNode),
node("replica.selector.class", string, nullptr,
     "How a consumer's replica is chosen. RackAwareReplicaSelector sends a consumer with client.rack to one in its rack.")
    .one_of("org.apache.kafka.common.replica.LeaderSelector org.apache.kafka.common.replica.RackAwareReplicaSelector"),
node("controller.socket.timeout.ms", int32, "30000", "Maximum wait for a response between controller and brokers.")
    .at_least(1)
    .not_yet(kOneNode),
node("fetch.purgatory.purge.interval.requests", int32, "1000",
     "Number of waiting fetches after which Kafka removes finished ones from its list.").no_effect(kNoPurgatory),
node("producer.purgatory.purge.interval.requests", int32, "1000",
     "Number of waiting produce requests after which Kafka removes finished ones from its list.")
    .no_effect(kNoPurgatory),
node("delete.records.purgatory.purge.interval.requests", int32, "1",
     "Number of waiting deletions of records after which Kafka removes finished ones from its list.")
    .no_effect(kNoPurgatory),
node("auto.leader.rebalance.enable", boolean, "true", "Returns leaderships to the preferred replicas automatically."),
node("leader.imbalance.check.interval.seconds", int64, "300",
     "How often to check for partitions whose leader is not the preferred replica.")
    .at_least(1).ours("5", "the check is cheap, and a node that comes back soon leads its partitions again"),
node("unclean.leader.election.enable", boolean, "false",
     "Lets an out-of-sync replica become the leader when no other is left. Records can be lost. The bootstrapping "
     "node's value applies to the whole cluster.").cluster_wide(),
node("unclean.leader.election.interval.ms", int64, "300000", "Time between unclean elections, if they are allowed.")
    .at_least(1)
    .not_yet(kOneNode),
node("security.inter.broker.protocol", string, "PLAINTEXT",
     "Security protocol between nodes, if inter.broker.listener.name is not set.")
    .one_of("PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL")
    .no_effect(kNoProtocolBetweenNodes),
node("inter.broker.listener.name", string, nullptr,
     "The listener that other nodes connect to if this node is only a broker; by default the first. Nodes with the "
     "controller role are reached on the listener in controller.listener.names."),
node("follower.fetch.last.tiered.offset.enable", boolean, "false",
     "Lets a new replica of a tiered partition start after the records in remote storage. The leader's value counts, "
     "and the other replicas then drop their local copies of those records.").cluster_wide(),

node("quota.window.num", int32, "11",
     "An idle client can save up its quota for this many windows, minus one, and use it in a burst.").at_least(1),
node("quota.window.size.seconds", int32, "1",
     "Length of a client quota window. It is also the maximum delay that request_percentage and "
     "connection_creation_rate impose.").at_least(1),
node("replication.quota.window.num", int32, "11", "Number of samples for the rate of throttled replication.")
    .at_least(1)
    .not_yet(kOneNode),
node("replication.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of throttled replication.")
    .at_least(1)
    .not_yet(kOneNode),
node("alter.log.dirs.replication.quota.window.num", int32, "11",
     "Number of samples for the rate of moves between directories.").at_least(1)
    .not_yet("replicas cannot move between directories yet"),
node("alter.log.dirs.replication.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of moves between directories.").at_least(1)
    .not_yet("replicas cannot move between directories yet"),
node("controller.quota.window.num", int32, "11",
     "An idle client can save up its controller_mutation_rate for this many windows, minus one, and use it in a "
     "burst.")
    .at_least(1),
node("controller.quota.window.size.seconds", int32, "1", "Length of a window of controller_mutation_rate.").at_least(1),
node("client.quota.callback.class", class_name, nullptr, "A class that decides quotas.")
    .refused("it names a Java class; its quotas would not be enforced"),
node("leader.replication.throttled.rate", int64, kNever,
     "Maximum number of bytes per second that a leader sends to all followers that are not in the ISR, regardless of "
     "which replicas their topics list as throttled. ottla.replication.catch.up.bytes.per.second also applies.")
    .at_least(0).per_broker().internal(),
node("follower.replication.throttled.rate", int64, kNever,
     "Maximum number of bytes per second that a node receives from all leaders for its replicas that are not in the "
     "ISR, regardless of which replicas their topics list as throttled.")
    .at_least(0).per_broker().internal(),
node("replica.alter.log.dirs.io.max.bytes.per.second", int64, kNever,
     "Maximum number of bytes per second for a replica that moves between directories.").at_least(0).per_broker()
    .internal().not_yet("replicas cannot move between directories yet"),
