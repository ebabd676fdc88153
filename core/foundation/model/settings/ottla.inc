// Ottla's own settings. The first default is what Kafka does without having such a setting.

node("ottla.admin.password.file", string, nullptr,
     "A file with the password that the admin gets when this node makes the cluster secure. Without it the node "
     "generates one. Later changes to the file have no effect."),
node("ottla.audit.enable", boolean, "false",
     "Records who changes the cluster, in the topic __audit_log. If a node's own settings turn it on, no request can "
     "turn it off on that node.")
    .cluster_wide(),
node("ottla.audit.include", list, "",
     "What the audit log records besides changes: logins, denials, and offsets that are committed from outside a "
     "group. A request can add to a node's own list, but not remove from it.")
    .one_of("logins denials offsets")
    .cluster_wide(),
node("ottla.balance.auto", boolean, "false",
     "Lets the controller move replicas automatically: to new nodes, and away from dead ones. It is off with ottla "
     "node --dev.")
    .cluster_wide()
    .on_node("true", "a cluster repairs and balances itself; a test needs its replicas to stay where they are"),
node("ottla.balance.dead.node.ms", int64, "900000",
     "How long a node must be down before the controller rebuilds its replicas on other nodes.")
    .between(0, 31536000000)
    .cluster_wide(),
node("ottla.balance.delay.ms", int64, "300000",
     "How long the set of nodes must be stable before the controller balances the replicas. Also the interval between "
     "its checks.")
    .between(0, 31536000000)
    .cluster_wide(),
node("ottla.bootstrap.secret.file", string, nullptr,
     "A file with a secret of at least 32 characters that all nodes share. With it they form or join a secure cluster "
     "without invitations. The file is read again when it changes."),
node("ottla.cluster.id", string, nullptr,
     "The id of the cluster that this node bootstraps. A node does not start in a cluster with a different id. By "
     "default the id is random."),
node("ottla.console.listener", string, nullptr,
     "Address of the web console, as host:port, or off. By default it is port 9080 on loopback, or a free one if that "
     "is taken. It uses the same TLS and authentication as the first client listener.")
    .follows(setting_validators::kEndpointOrOff),
node("ottla.console.read.only", boolean, "false",
     "Makes the web console refuse every change, no matter who requests it."),
node("ottla.default.durability", string, "replicated",
     "The value of ottla.durability for topics that do not set it. The bootstrapping node's value applies to the "
     "whole cluster.")
    .one_of("replicated persisted")
    .cluster_wide()
    .on_node("persisted",
             "records on a node survive a power failure; those of an embedded cluster usually end with it"),
node("ottla.disk.reserve.bytes", int64, "0",
     "Free space in a data directory that producers may not use, up to 5 % of its disk. It keeps the metadata, offset "
     "commits, transaction markers and retention going.")
    .between(0, 1099511627776)
    .cluster_wide()
    .ours("268435456", "a full disk must not stop the requests that free up space"),
node("ottla.http.host.names", list, "",
     "Additional names by which HTTP clients may address this node, or * for any. IP addresses, localhost, the "
     "machine's name and the advertised names always work. Others are refused, because a web page could use them to "
     "reach the node."),
node("ottla.initial.version", int32, nullptr,
     "The level of the feature ottla.version in a cluster that this node bootstraps. By default it is the highest that "
     "the node supports. A lower one lets an older release run on the cluster's data.")
    .between(0, 32767),
node("ottla.insecure.listeners", boolean, "false",
     "Allows listeners without TLS or authentication on addresses other than loopback. Anyone who can reach them can "
     "read and write. It also allows a token issuer's keys to be fetched over plain HTTP, and Kafka's settings for the "
     "security between nodes to be ignored. Unless the cluster is secure, it allows PLAIN without TLS."),
node("ottla.jaas.file", string, nullptr,
     "A JAAS file. Its section <listener>.KafkaServer, or else KafkaServer, has the PLAIN users of a listener without "
     "sasl.jaas.config. It is read at the start. -Djava.security.auth.login.config in KAFKA_OPTS sets it."),
node("ottla.join", list, "",
     "Nodes of a running cluster, each as host:port. This node joins that cluster, and never bootstraps one.")
    .follows(setting_validators::kBrokerAddresses),
node("ottla.log.format", string, "logfmt", "Format of the program's log lines.")
    .one_of("logfmt json"),
node("ottla.journal.file.bytes", int64, "67108864",
     "Maximum size of a journal file, capped at 1/64 of the disk. Each data directory's journal has two files. Larger "
     "files mean fewer checkpoints, but a slower start after a crash.")
    .between(16384, 1073741824),
node("ottla.log.idle.ms", int64, "300000",
     "Idle time after which a partition's memory and file descriptors are freed. The next use loads it again.")
    .at_least(1),
node("ottla.log.level", string, "info",
     "Lowest level of log lines that the program writes. To change it at run time, set the root broker logger.")
    .one_of("debug info warn error"),
node("ottla.machine", string, nullptr,
     "The machine that this node shares with others. Replicas and voters are spread over machines. Without a name, a "
     "node counts as a machine of its own. With ottla node --nodes, the default is the host name."),
node("ottla.memory.budget.bytes", int64, nullptr,
     "Memory that the node uses for requests, responses, sessions, groups and schemas. By default the nodes of a "
     "process share half of the machine's memory, or of their cgroup's limit.")
    .at_least(134217728),
node("ottla.metrics.lag.interval.ms", int32, "5000",
     "How often a node that serves metrics measures consumer group lag.")
    .at_least(100),
node("ottla.metrics.listener", string, nullptr,
     "Address for /metrics, /health/live and /health/ready over HTTP, as host:port, or off. By default it is port 9404 "
     "on loopback, or a free one if that is taken, and /metrics requires the same login as the first client listener. "
     "At an address that you set, it requires a login only if that listener also has TLS. Embedded and test clusters "
     "have no default.")
    .follows(setting_validators::kEndpointOrOff),
node("ottla.metrics.partitions.max", int32, "0",
     "Maximum number of partitions whose size, offsets and lag are listed in the metrics. They are chosen in name "
     "order.")
    .between(0, 10000),
node("ottla.network.threads.eager", boolean, "false",
     "Moves TLS connections to network threads right after their handshake, and plaintext ones after their first large "
     "fetch, however many cores there are. "
     "num.network.threads and the memory budget still apply. This is for tests, because it slows down small requests."),
node("ottla.oauthbearer.groups.claim.name", string, nullptr,
     "The token claim that lists the user's groups, such as groups or realm_access.roles. ACLs refer to a group as, "
     "for example, Group:billing.")
    .any_listener(),
node("ottla.oauthbearer.truststore.location", string, nullptr,
     "A PEM file with the CAs to trust for sasl.oauthbearer.jwks.endpoint.url. Defaults to the system's trust store.")
    .any_listener(),
node("ottla.quorum.first.election.wait.ms", int32, "1500",
     "How long the metadata quorum's first election after startup waits for all voters, so that the one with the "
     "newest metadata wins. Raise it when you start a cluster that was restored from snapshots.")
    .between(0, 86400000),
node("ottla.replication.catch.up.bytes.per.second", int64, kNever,
     "Maximum rate at which a node sends batches to all followers that are not in the ISR. New records from producers "
     "do not count against it, so followers always catch up.")
    .at_least(1024)
    .on_node("104857600", "a new replica must not take the network and the disks away from producers")
    .cluster_wide(),
node("ottla.producer.retry.window.ms", int64, "360000",
     "Minimum time that a partition remembers a producer, no matter how many producers there are. It should exceed "
     "the producers' delivery.timeout.ms.")
    .at_least(0),
node("ottla.replica.stall.timeout.ms", int64, "3000",
     "Time without any progress after which a follower leaves the ISR, and a leader whose syncs hang is replaced. If "
     "replica.lag.time.max.ms is lower, that is used instead.")
    .at_least(1),
node("ottla.replication.window.bytes", int32, "4194304",
     "Bytes that a leader sends to a follower before it waits for progress; on a slow link it sends less. A follower "
     "gets at most one window per round trip, and may hold two windows per leader in memory.")
    .between(65536, 67108864),
node("ottla.schema.registry.listener", string, nullptr,
     "Address of the schema registry, as host:port, or off. By default it uses port 8081, or a free port if that is "
     "taken. It binds to the first client listener's address if that listener has TLS and authentication, and to "
     "loopback otherwise.")
    .follows(setting_validators::kEndpointOrOff),
node("ottla.scrub.bytes.per.second", int64, "67108864", "Maximum rate at which a scrub reads each data directory.")
    .at_least(1024)
    .cluster_wide(),
node("ottla.scrub.interval.ms", int64, "-1",
     "Time between scrubs, which check all stored records against their checksums; -1 means only on demand.")
    .between(-1, 31536000000)
    .cluster_wide()
    .on_node("604800000", "damage is found while other replicas still have the records"),
node("ottla.secure", boolean, "false",
     "Makes the cluster secure, permanently: TLS, authentication and ACLs. The first start creates certificates and "
     "the file ottla.secure/admin.properties in the data directory, with which the admin authenticates."),

topic("ottla.durability", string, "replicated",
      "When a record counts as written. replicated: it is in the memory of all in-sync replicas; persisted: it is "
      "on their disks.").one_of("replicated persisted").falls_back_to("ottla.default.durability")
    .on_node("persisted", "as ottla.default.durability"),
topic("confluent.key.schema.validation", boolean, "false",
      "Refuses a record unless its key refers to a schema registered under the topic's subject. Null keys are "
      "accepted."),
topic("confluent.key.subject.name.strategy", string, "io.confluent.kafka.serializers.subject.TopicNameStrategy",
      "The subject for confluent.key.schema.validation: TOPIC-key, the name of the record, or TOPIC-RECORD.")
    .one_of("io.confluent.kafka.serializers.subject.TopicNameStrategy "
            "io.confluent.kafka.serializers.subject.RecordNameStrategy "
            "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"),
topic("confluent.value.schema.validation", boolean, "false",
      "Refuses a record unless its value refers to a schema registered under the topic's subject. Null values are "
      "accepted."),
topic("confluent.value.subject.name.strategy", string, "io.confluent.kafka.serializers.subject.TopicNameStrategy",
      "The subject for confluent.value.schema.validation: TOPIC-value, the name of the record, or TOPIC-RECORD.")
    .one_of("io.confluent.kafka.serializers.subject.TopicNameStrategy "
            "io.confluent.kafka.serializers.subject.RecordNameStrategy "
            "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"),
topic("ottla.schema.validation.payload", boolean, "false",
      "Validates the value's schema, and refuses a value that its schema cannot decode. With "
      "confluent.key.schema.validation it decodes the key, too."),
topic("ottla.mirror.source", string, "",
      "Makes a new topic a mirror of the given source topic: only `ottla mirror` or `ottla restore` writes to it, and "
      "producers are refused. These commands set it, and `ottla mirror promote` removes it."),
topic("ottla.mirror.bootstrap.servers", string, "",
      "The address of a mirror topic's source. `ottla mirror` sets it, so that its other commands need no --from."),
topic("ottla.origin.id", string, "",
      "The id of the topic that this one is a copy of, with the same offsets. `ottla mirror` and `ottla restore` set it, "
      "and persistent queries recognize their topics by it."),

group("ottla.share.retry.backoff.ms", int32, "0",
      "How long a record of a share group waits after its first failed delivery. The wait doubles with each attempt.")
    .at_least(0),
group("ottla.share.retry.backoff.max.ms", int32, "300000", "Maximum wait between two deliveries of a record.")
    .at_least(0),
