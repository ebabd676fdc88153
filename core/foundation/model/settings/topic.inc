// Settings of topics. Where a topic does not set a value, the node's setting named in falls_back_to applies.

topic("segment.bytes", int32, "1073741824", "Size at which a partition starts a new segment.").at_least(1 << 20)
    .falls_back_to("log.segment.bytes"),
topic("segment.ms", int64, "604800000", "Age at which a partition starts a new segment.").at_least(1)
    .falls_back_to("log.roll.ms log.roll.hours"),
topic("segment.jitter.ms", int64, "0", "Maximum random time by which a segment starts earlier.").at_least(0)
    .falls_back_to("log.roll.jitter.ms log.roll.jitter.hours"),
topic("segment.index.bytes", int32, "10485760", "Maximum size of a segment's index.").at_least(4)
    .falls_back_to("log.index.size.max.bytes"),
topic("flush.messages", int64, kNever,
      "Number of records after which a partition is synced; 1 makes its durability persisted.")
    .at_least(1).falls_back_to("log.flush.interval.messages"),
topic("flush.ms", int64, kNever, "Time after which new records of a partition are synced.").at_least(0)
    .falls_back_to("log.flush.interval.ms log.flush.scheduler.interval.ms"),
topic("retention.bytes", int64, "-1", "Partition size above which the oldest segments are deleted; -1 means never.")
    .falls_back_to("log.retention.bytes"),
topic("retention.ms", int64, "604800000", "Age after which records may be deleted; -1 means never.").at_least(-1)
    .falls_back_to("log.retention.ms log.retention.minutes log.retention.hours"),
topic("max.message.bytes", int32, "1048588", "Maximum size of a batch. It must also fit in a request.").at_least(0)
    .falls_back_to("message.max.bytes"),
topic("max.decompressed.message.bytes", int32, "2147483639",
      "Maximum size of one record of a compressed batch, once it is decompressed. While a stored record is larger, "
      "compaction and searches by timestamp fail when they reach it.")
    .between(1, 2147483639).falls_back_to("max.decompressed.message.bytes"),
topic("index.interval.bytes", int32, "4096", "Bytes of records between two index entries.").at_least(0)
    .falls_back_to("log.index.interval.bytes"),
topic("delete.retention.ms", int64, "86400000", "How long compaction keeps the last record of a deleted key.")
    .at_least(0)
    .falls_back_to("log.cleaner.delete.retention.ms"),
topic("min.compaction.lag.ms", int64, "0", "Minimum age at which compaction can remove a record.").at_least(0)
    .falls_back_to("log.cleaner.min.compaction.lag.ms"),
topic("max.compaction.lag.ms", int64, kNever,
      "Age of uncompacted records after which their partition must be compacted.")
    .at_least(1).falls_back_to("log.cleaner.max.compaction.lag.ms"),
topic("file.delete.delay.ms", int64, "60000", "Delay before the file of a deleted segment is removed.")
    .at_least(0).falls_back_to("log.segment.delete.delay.ms"),
topic("min.cleanable.dirty.ratio", float64, "0.5",
      "Fraction of a partition that must be new before it is compacted again.").between_reals(0, 1)
    .falls_back_to("log.cleaner.min.cleanable.ratio"),
topic("cleanup.policy", list, "delete",
      "What happens to old records: deleted by age and size, compacted to the last record of each key, or both.")
    .one_of("compact delete").falls_back_to("log.cleanup.policy"),
topic("unclean.leader.election.enable", boolean, "false",
      "Lets an out-of-sync replica become the leader when no other is left. Records can be lost.")
    .falls_back_to("unclean.leader.election.enable"),
topic("min.insync.replicas", int32, "1", "Minimum number of in-sync replicas for writes with acks=all.").at_least(1)
    .on_node("2", kTwoCopies).falls_back_to("min.insync.replicas"),
topic("compression.type", string, "producer",
      "Compression of stored batches; producer keeps them as the producer sent them.")
    .one_of("uncompressed zstd lz4 snappy gzip producer").falls_back_to("compression.type"),
topic("compression.gzip.level", int32, "-1",
      "The gzip level when the broker compresses; -1 uses the library's default.")
    .follows(setting_validators::kGzipLevel).falls_back_to("compression.gzip.level"),
topic("compression.lz4.level", int32, "9", "The lz4 level when the broker compresses.").between(1, 17)
    .falls_back_to("compression.lz4.level"),
topic("compression.zstd.level", int32, "3", "The zstd level when the broker compresses.").between(-131072, 22)
    .falls_back_to("compression.zstd.level"),
topic("preallocate", boolean, "false", "Reserves the disk space of a segment when it starts.")
    .falls_back_to("log.preallocate"),
topic("message.timestamp.type", string, "CreateTime", "Whether records have the producer's timestamps or the broker's.")
    .one_of("CreateTime LogAppendTime").falls_back_to("log.message.timestamp.type"),
topic("message.timestamp.before.max.ms", int64, kNever, "How far in the past the timestamp of a new record can be.")
    .at_least(0)
    .falls_back_to("log.message.timestamp.before.max.ms"),
topic("message.timestamp.after.max.ms", int64, "3600000", "How far in the future the timestamp of a new record can be.")
    .at_least(0).falls_back_to("log.message.timestamp.after.max.ms"),
topic("leader.replication.throttled.replicas", list, "",
      "Replicas for which the leader is throttled, each as partition:broker; * means all.")
    .follows(setting_validators::kThrottledReplicas)
    .not_yet(kOneNode),
topic("follower.replication.throttled.replicas", list, "",
      "Replicas that are throttled as followers, each as partition:broker; * means all.")
    .follows(setting_validators::kThrottledReplicas)
    .not_yet(kOneNode),
topic("remote.storage.enable", boolean, "false", "Keeps the topic's history in the bucket of ottla.remote.url."),
topic("local.retention.ms", int64, "-2",
      "Age up to which tiered records also stay on local disks; -2 means retention.ms.").at_least(-2)
    .falls_back_to("log.local.retention.ms"),
topic("local.retention.bytes", int64, "-2",
      "Size up to which tiered records also stay on local disks; -2 means retention.bytes.").at_least(-2)
    .falls_back_to("log.local.retention.bytes"),
topic("remote.log.copy.disable", boolean, "false", "Stops copying to remote storage. What is there stays readable."),
topic("remote.copy.lag.ms", int64, "0",
      "A closed segment is copied to remote storage at this age; -1 means when local retention needs that.")
    .at_least(-1).falls_back_to("log.remote.copy.lag.ms"),
topic("remote.copy.lag.bytes", int64, "-1",
      "A closed segment is also copied when this many bytes follow it; -1 means when local retention needs that.")
    .at_least(-1).falls_back_to("log.remote.copy.lag.bytes"),
topic("remote.log.delete.on.disable", boolean, "false",
      "Lets remote.storage.enable be turned off, which deletes the topic's records in remote storage."),
topic("errors.deadletterqueue.group.enable", boolean, "false",
      "Lets the topic receive records that a share group could not deliver."),
topic("internal.segment.bytes", int32, nullptr, "Kafka's tests use it for smaller segments.")
    .internal().no_effect("it is for Kafka's own tests; use segment.bytes"),
