// Ottla's own settings. The first default is what Kafka does without having such a setting.

node("ottla.admin.password.file", string, nullptr,
     "A file with the password that the admin gets when this node makes the cluster secure. Without it the node "
     "generates one. Later changes of the file have no effect."),
node("ottla.audit.enable", boolean, "false",
     "Records who changes the cluster, in the topic __audit_log. If a node's own settings turn it on, no request can "
     "turn it off there.")
    .cluster_wide(),
node("ottla.audit.include", list, "",
     "What the audit log records beside changes: logins, denials, and offsets that are committed from outside a group. "
     "A request can add to a node's own list, but remove nothing from it.")
    .one_of("logins denials offsets")
    .cluster_wide(),
node("ottla.balance.auto", boolean, "false",
     "Lets the controller move replicas by itself: to new nodes, and away from dead ones. It is off with ottla node --dev.")
    .cluster_wide()
    .on_node("true", "a cluster repairs and balances itself; a test wants its replicas to stay where they are"),
node("ottla.balance.dead.node.ms", int64, "900000",
     "Time for which a node must be down before the controller rebuilds its replicas on other nodes.")
    .between(0, 31536000000)
    .cluster_wide(),
node("ottla.balance.delay.ms", int64, "300000",
     "Time for which no node must have come or gone before the controller balances the replicas, and between two of its checks.")
    .between(0, 31536000000)
    .cluster_wide(),
node("ottla.bootstrap.secret.file", string, nullptr,
     "A file with a secret of at least 32 characters that all nodes share. With it they form or join a secure cluster "
     "without invitations. The file is read again when it has changed."),
node("ottla.cluster.id", string, nullptr,
     "The id of the cluster that this node bootstraps. A node does not start in a cluster with another id. Without a "
     "value the id is random."),
node("ottla.console.listener", string, nullptr,
     "Address of the web console, as host:port, or off. By default it is port 9080 on loopback, or a free one if that is "
     "taken. It has the TLS and the authentication of the first client listener.")
    .follows(setting_validators::kEndpointOrOff),
node("ottla.console.read.only", boolean, "false", "Makes the web console refuse every change, whoever asks for it."),
node("ottla.default.durability", string, "replicated",
     "The value of ottla.durability for topics that do not set it. The bootstrapping node's value holds for the whole cluster.")
    .one_of("replicated persisted")
    .cluster_wide()
    .on_node("persisted",
             "records on a node survive a power failure; those of an embedded cluster usually end with it"),
node("ottla.disk.reserve.bytes", int64, "0",
     "Free space of a data directory that producers may not use, up to 5 % of its disk. It keeps the metadata, offset "
     "commits, transaction markers and retention going.")
    .between(0, 1099511627776)
    .cluster_wide()
    .ours("268435456", "a full disk must not stop the requests that free it"),
node("ottla.http.host.names", list, "",
     "Further names by which HTTP clients may call this node, or * for any. IP addresses, localhost, the machine's name "
     "and the advertised names always work. Others are refused, because a web page could use them to reach the node."),
node("ottla.initial.version", int32, nullptr,
     "The level of the feature ottla.version in a cluster that this node bootstraps. By default it is the highest that "
     "the node supports. A lower one lets an older release run on the cluster's data.")
    .between(0, 32767),
node("ottla.insecure.listeners", boolean, "false",
     "Allows listeners without TLS or authentication on addresses other than loopback. Everyone who can reach them can read and write. "
     "It also allows the keys of a token issuer to come by plain HTTP."),
node("ottla.join", list, "",
     "Nodes of a running cluster, each as host:port. This node joins that cluster, and never bootstraps one.")
    .follows(setting_validators::kEndpoints),
node("ottla.log.format", string, "logfmt", "Format of the program's log lines.")
    .one_of("logfmt json"),
node("ottla.journal.file.bytes", int64, "67108864",
     "Size at which a file of a data directory's journal is full, up to a 64th of its disk. The journal has two files. "
     "Larger ones mean fewer checkpoints, and a longer start after a crash.")
    .between(16384, 1073741824),
node("ottla.log.idle.ms", int64, "300000",
     "Time without use after which a partition's memory and file descriptors are freed. The next use loads it again.")
    .at_least(1),
node("ottla.log.level", string, "info", "Lowest level of log lines that the program writes. The broker logger root changes it while the node runs.")
    .one_of("debug info warn error"),
node("ottla.machine", string, nullptr,
     "The machine that this node shares with others. Replicas and voters are spread over machines. Without a name, a "
     "node counts as a machine of its own. With ottla node --nodes, the default is the host name."),
node("ottla.memory.budget.bytes", int64, nullptr,
     "Memory that the node spends on requests, responses, sessions, groups and schemas. By default the nodes of a "
     "process share half of the machine's memory, or of their cgroup's limit.")
    .at_least(134217728),
node("ottla.metrics.lag.interval.ms", int32, "5000",
     "Time between two measurements of the lag of consumer groups, by a node that has ottla.metrics.listener.")
    .at_least(100),
node("ottla.metrics.listener", string, nullptr,
     "Address for /metrics, /health/live and /health/ready over HTTP, as host:port. If the first client listener has "
     "TLS and authentication, /metrics needs both, too.")
    .follows(setting_validators::kEndpoint),
node("ottla.metrics.partitions.max", int32, "0",
     "Number of partitions whose size, offsets and lags are listed in the metrics. They are taken in the order of their names.")
    .between(0, 10000),
node("ottla.oauthbearer.groups.claim.name", string, nullptr,
     "The claim of a token that lists its user's groups, as groups or realm_access.roles. ACLs name them as Group:billing.")
    .any_listener(),
node("ottla.oauthbearer.truststore.location", string, nullptr,
     "A PEM file with the CAs that vouch for sasl.oauthbearer.jwks.endpoint.url. Without it, a node trusts what the system trusts.")
    .any_listener(),
node("ottla.quorum.first.election.wait.ms", int32, "1500",
     "Time for which the first election of the metadata quorum after a start waits for all voters, so that the one with "
     "the newest metadata wins. Raise it for the start of a cluster that was restored from snapshots.")
    .between(0, 86400000),
node("ottla.replication.catch.up.bytes.per.second", int64, kNever,
     "Maximum rate at which a node sends batches to all followers that are not in the ISR. What producers write to "
     "their partitions meanwhile is sent in addition, so they always catch up.")
    .at_least(1024)
    .on_node("104857600", "a new replica must leave the network and the disks to producers")
    .cluster_wide(),
node("ottla.producer.retry.window.ms", int64, "360000",
     "How long a partition remembers a producer at least, however many there are. It should exceed the producers' "
     "delivery.timeout.ms.")
    .at_least(0),
node("ottla.replica.stall.timeout.ms", int64, "3000",
     "Time without any progress after which a follower leaves the ISR, and a leader whose syncs hang is replaced. A lower "
     "replica.lag.time.max.ms takes its place.")
    .at_least(1),
node("ottla.replication.window.bytes", int32, "4194304",
     "Bytes that a leader sends to a follower before it waits for progress; on a slow link it sends less. A follower gets "
     "at most one window in each round trip, and may hold two windows of each leader in memory.")
    .between(65536, 67108864),
node("ottla.schema.registry.listener", string, nullptr,
     "Address of the schema registry, as host:port, or off. By default it has port 8081, or a free one if that is taken: "
     "at the first client listener's address if that has TLS and authentication, and otherwise on loopback.")
    .follows(setting_validators::kEndpointOrOff),
node("ottla.scrub.bytes.per.second", int64, "67108864", "Maximum rate at which a scrub reads each data directory.")
    .at_least(1024)
    .cluster_wide(),
node("ottla.scrub.interval.ms", int64, "-1",
     "Time between two scrubs, which check all stored records against their checksums; -1: only on demand.")
    .between(-1, 31536000000)
    .cluster_wide()
    .on_node("604800000", "damage is found while other replicas still have the records"),
node("ottla.secure", boolean, "false",
     "Makes the cluster secure, for good: TLS, authentication and ACLs. The first start makes certificates, and the file "
     "ottla.secure/admin.properties in the data directory, with which the admin authenticates."),

topic("ottla.durability", string, "replicated",
      "When a record counts as written. replicated: it is in the memory of all in-sync replicas; persisted: it is "
      "on their disks.").one_of("replicated persisted").falls_back_to("ottla.default.durability")
    .on_node("persisted", "as ottla.default.durability"),
topic("confluent.key.schema.validation", boolean, "false",
      "Refuses a record whose key names no schema of the topic's subject in the schema registry. Null passes."),
topic("confluent.key.subject.name.strategy", string, "io.confluent.kafka.serializers.subject.TopicNameStrategy",
      "The subject for confluent.key.schema.validation: TOPIC-key, the name of the record, or TOPIC-RECORD.")
    .one_of("io.confluent.kafka.serializers.subject.TopicNameStrategy "
            "io.confluent.kafka.serializers.subject.RecordNameStrategy "
            "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"),
topic("confluent.value.schema.validation", boolean, "false",
      "Refuses a record whose value names no schema of the topic's subject in the schema registry. Null passes."),
topic("confluent.value.subject.name.strategy", string, "io.confluent.kafka.serializers.subject.TopicNameStrategy",
      "The subject for confluent.value.schema.validation: TOPIC-value, the name of the record, or TOPIC-RECORD.")
    .one_of("io.confluent.kafka.serializers.subject.TopicNameStrategy "
            "io.confluent.kafka.serializers.subject.RecordNameStrategy "
            "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"),
topic("ottla.schema.validation.payload", boolean, "false",
      "Validates the value's schema, and refuses a value that its schema cannot decode. With "
      "confluent.key.schema.validation it decodes the key, too."),
topic("ottla.mirror.source", string, "",
      "Makes a new topic a mirror of the topic that this names: only `ottla mirror` or `ottla restore` writes to it, and "
      "producers are refused. These commands set it, and `ottla mirror promote` removes it."),
topic("ottla.mirror.bootstrap.servers", string, "",
      "Where the source of a mirror topic is. `ottla mirror` sets it, so that its other commands need no --from."),
topic("ottla.origin.id", string, "",
      "The id of the topic that this one is a copy of, with the same offsets. `ottla mirror` and `ottla restore` set it, "
      "and persistent queries recognize their topics by it."),

group("ottla.share.retry.backoff.ms", int32, "0",
      "How long a record of a share group waits after its first failed delivery. The wait doubles with each attempt.")
    .at_least(0),
group("ottla.share.retry.backoff.max.ms", int32, "300000", "Longest wait between two deliveries of a record.")
    .at_least(0),
