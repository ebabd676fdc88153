// Settings of consumers alone.

consumer("group.id", string, nullptr, "The group of a consumer that is opened without naming one.").built(),
consumer("group.instance.id", string, nullptr,
         "A fixed name for this member, so that the group does not rebalance when the member restarts.")
    .follows(setting_validators::kNotEmpty).built(),
consumer("group.protocol", string, "classic",
         "Protocol by which members of the group share partitions. Unless it is set, session.timeout.ms, "
         "heartbeat.interval.ms and partition.assignment.strategy select the classic one. With consumer they are refused.")
    .one_of_ignore_case("classic consumer")
    .ours("consumer", "a rebalance does not pause the group; unless this is set, the client falls back to the classic "
                      "protocol if the broker or the group supports only that").built(),
consumer("group.remote.assignor", string, nullptr,
         "Name of the coordinator's assignor to use, with group.protocol=consumer.")
    .follows(setting_validators::kNotEmpty).built(),
consumer("partition.assignment.strategy", list,
         "org.apache.kafka.clients.consumer.RangeAssignor,org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
         "Assignors for a classic group, in order of preference.")
    .one_of("range roundrobin sticky cooperative-sticky org.apache.kafka.clients.consumer.RangeAssignor "
            "org.apache.kafka.clients.consumer.RoundRobinAssignor org.apache.kafka.clients.consumer.StickyAssignor "
            "org.apache.kafka.clients.consumer.CooperativeStickyAssignor")
    .only("range roundrobin cooperative-sticky org.apache.kafka.clients.consumer.RangeAssignor "
          "org.apache.kafka.clients.consumer.RoundRobinAssignor "
          "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
          "cooperative-sticky replaces sticky")
    .built(),
consumer("session.timeout.ms", int32, "45000",
         "Time without a heartbeat after which a classic group removes the member.").at_least(1)
    .built(),
consumer("heartbeat.interval.ms", int32, "3000", "Time between heartbeats to a classic group.").at_least(1)
    .built(),
consumer("max.poll.interval.ms", int32, "300000", "Time without a poll after which the member leaves the group.")
    .at_least(1).built(),
consumer("max.poll.records", int32, "500", "Maximum number of records that a poll returns.").at_least(1)
    .ours(nullptr, "a consumer in C gets everything that one fetch returned for a partition; Python's poll() returns "
                   "500").built(),
consumer("enable.auto.commit", boolean, "true", "Commits the offsets of polled records periodically.").built(),
consumer("auto.commit.interval.ms", int32, "5000", "Time between automatic commits.").at_least(0).built(),
consumer("auto.offset.reset", string, "latest",
         "Where the consumer starts without a committed offset; by_duration goes back by a span of time.")
    .follows(setting_validators::kOffsetReset)
    .ours("earliest", "a new group reads all existing records").built(),
consumer("isolation.level", string, "read_uncommitted",
         "Whether the consumer sees records of open and aborted transactions.")
    .one_of("read_committed read_uncommitted")
    .ours("read_committed", "a consumer should not see aborted records")
    .built(),
consumer("allow.auto.create.topics", boolean, "true",
         "Lets the broker create a topic that the consumer subscribes to.")
    .ours("false", kConsumersCreateNothing).fixed("false", kConsumersCreateNothing),
consumer("exclude.internal.topics", boolean, "true", "Excludes internal topics from pattern subscriptions.").built(),
consumer("fetch.min.bytes", int32, "1", "Number of bytes that a broker waits for before it responds.")
    .at_least(0).built(),
consumer("fetch.max.bytes", int32, "52428800", "Maximum size of a fetch response.").at_least(0).built(),
consumer("fetch.max.wait.ms", int32, "500", "Maximum time that a broker waits for fetch.min.bytes.")
    .at_least(0).built(),
consumer("max.partition.fetch.bytes", int32, "1048576", "Maximum bytes per partition in a fetch response.")
    .at_least(0).built(),
consumer("check.crcs", boolean, "true", "Verifies the checksums of fetched records.").built(),
consumer("key.deserializer", class_name, kRequired, "A class that decodes keys.")
    .ours(nullptr, "records are bytes, which the program itself decodes")
    .fixed(kPlainDeserializers, kOwnSerdes),
consumer("value.deserializer", class_name, kRequired, "A class that decodes values.")
    .ours(nullptr, "records are bytes, which the program itself decodes")
    .fixed(kPlainDeserializers, kOwnSerdes),
consumer("internal.throw.on.fetch.stable.offset.unsupported", boolean, "false",
         "Fails on brokers that cannot wait for stable offsets.")
    .refused("the client always asks for stable offsets"),
consumer("share.acknowledgement.mode", string, "implicit", "How records of a share group are acknowledged.")
    .one_of_ignore_case("implicit explicit").refused("a queue has the argument auto_ack instead"),
consumer("share.acquire.mode", string, "BATCH_OPTIMIZED",
         "How many records of a share group the consumer takes at once.")
    .one_of_ignore_case("batch_optimized record_limit")
    .ours("record_limit", kExactJobLimit).fixed("record_limit", kExactJobLimit),
