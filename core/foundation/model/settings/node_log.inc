// Data directories, and defaults for topics.

node("log.dir", list, "/tmp/kafka-logs", "A data directory; log.dirs takes precedence.")
    .follows(setting_validators::kNotEmpty)
    .ours("ottla-data", nullptr,
          "data that must survive does not belong in /tmp; embedded clusters use a temporary directory"),
node("log.dirs", list, nullptr, "Data directories, separated by commas.").follows(setting_validators::kNotEmpty)
    .falls_back_to("log.dir"),
node("cordoned.log.dirs", list, "",
     "With *, the controller places no new replicas on this node. That takes effect only if it is set while the node "
     "is running, as `ottla cluster drain` does.")
    .per_broker().only("*", "individual directories cannot be cordoned yet"),
node("num.partitions", int32, "1", "Default number of partitions for new topics.").at_least(1),
node("auto.create.topics.enable", boolean, "true", "Creates a topic when a client asks for one that does not exist."),
node("create.topic.policy.class.name", class_name, nullptr, "A class that can refuse new topics.")
    .refused("it names a Java class, and Ottla does not run Java; its policy would not be enforced"),
node("alter.config.policy.class.name", class_name, nullptr, "A class that can refuse changes of settings.")
    .refused("it names a Java class, and Ottla does not run Java; its policy would not be enforced"),
node("log.dir.failure.timeout.ms", int64, "30000",
     "A broker stops when it cannot report a failed directory to the controller for this long.").at_least(1)
    .not_yet(kOneNode),
node("log.initial.task.delay.ms", int64, "30000", "Delay after startup before retention and compaction begin.")
    .at_least(0),
node("num.recovery.threads.per.data.dir", int32, "2",
     "Threads that check a directory's logs after an unclean shutdown.")
    .at_least(1).cluster_wide().no_effect("a partition is recovered when it is first used"),
node("num.replica.alter.log.dirs.threads", int32, nullptr, "Threads that move replicas between directories.")
    .no_effect(kOneLoop),

node("log.segment.bytes", int32, "1073741824", "Size at which a log starts a new segment.").at_least(1 << 20)
    .cluster_wide(),
node("log.roll.ms", int64, nullptr, "Age at which a log starts a new segment.").at_least(1).cluster_wide()
    .falls_back_to("log.roll.hours"),
node("log.roll.hours", int32, "168", "Age in hours at which a log starts a new segment.").at_least(1),
node("log.roll.jitter.ms", int64, nullptr,
     "Maximum random time by which a segment starts earlier, so that logs do not all start new segments together.")
    .at_least(0)
    .cluster_wide().falls_back_to("log.roll.jitter.hours"),
node("log.roll.jitter.hours", int32, "0", "Maximum random time in hours by which a segment starts earlier.")
    .at_least(0),
node("log.retention.ms", int64, nullptr, "Age after which records may be deleted; -1 means never.").at_least(-1)
    .cluster_wide().falls_back_to("log.retention.minutes log.retention.hours"),
node("log.retention.minutes", int32, nullptr, "Age in minutes after which records may be deleted; -1 means never.")
    .at_least(-1).falls_back_to("log.retention.hours"),
node("log.retention.hours", int32, "168", "Age in hours after which records may be deleted; -1 means never.")
    .at_least(-1),
node("log.retention.bytes", int64, "-1", "Partition size above which the oldest segments are deleted; -1 means never.")
    .at_least(-1).cluster_wide(),
node("log.retention.check.interval.ms", int64, "300000", "How often to check for segments that can be deleted.")
    .at_least(1),
node("log.cleanup.policy", list, "delete",
     "What happens to old records: deleted by age and size, compacted to the last record of each key, or both.")
    .one_of("compact delete").cluster_wide(),
node("log.index.size.max.bytes", int32, "10485760", "Maximum size of a segment's index.").at_least(4).cluster_wide(),
node("log.index.interval.bytes", int32, "4096", "Bytes of records between two index entries.")
    .at_least(0)
    .cluster_wide(),
node("log.flush.interval.messages", int64, kNever,
     "Number of records after which a log is synced; 1 makes a topic's durability persisted. The bootstrapping node's "
     "value applies to the whole cluster.")
    .at_least(1).cluster_wide(),
node("log.flush.interval.ms", int64, nullptr, "Time after which new records of a log are synced.")
    .at_least(0).cluster_wide()
    .falls_back_to("log.flush.scheduler.interval.ms"),
node("log.flush.scheduler.interval.ms", int64, kNever,
     "Time after which new records are synced, if log.flush.interval.ms is not set.")
    .at_least(0),
node("log.flush.offset.checkpoint.interval.ms", int32, "60000", 
     "Time after which a data directory syncs all its segments, and writes the files beside them.")
    .at_least(0),
node("log.flush.start.offset.checkpoint.interval.ms", int32, "60000",
     "Time between checkpoints of the log start offsets.")
    .at_least(0)
    .no_effect("a log start offset is written about a second after it moves"),
node("log.segment.delete.delay.ms", int64, "60000", "Delay before the file of a deleted segment is removed.")
    .at_least(0).cluster_wide(),
node("log.preallocate", boolean, "false", "Reserves the disk space of a segment when it starts.").cluster_wide(),
node("log.message.timestamp.type", string, "CreateTime",
     "Whether records have the producer's timestamps or the broker's.")
    .one_of("CreateTime LogAppendTime").cluster_wide(),
node("log.message.timestamp.before.max.ms", int64, kNever, "How far in the past the timestamp of a new record can be.")
    .at_least(0).cluster_wide(),
node("log.message.timestamp.after.max.ms", int64, "3600000",
     "How far in the future the timestamp of a new record can be.")
    .at_least(0).cluster_wide(),
node("min.insync.replicas", int32, "1",
     "Minimum number of in-sync replicas for writes with acks=all. The bootstrapping node's value applies to the "
     "whole cluster.")
    .at_least(1).on_node("2", kTwoCopies).cluster_wide(),
node("max.decompressed.message.bytes", int32, "2147483639",
     "Maximum size of one record of a compressed batch, for topics that do not set it.")
    .between(1, 2147483639).cluster_wide(),
node("compression.type", string, "producer",
     "Compression of stored batches; producer keeps them as the producer sent them.")
    .one_of("uncompressed zstd lz4 snappy gzip producer").cluster_wide(),
node("compression.gzip.level", int32, "-1",
     "The gzip level when the broker compresses; -1 uses the library's default.")
    .follows(setting_validators::kGzipLevel).cluster_wide(),
node("compression.lz4.level", int32, "9", "The lz4 level when the broker compresses.").between(1, 17).cluster_wide(),
node("compression.zstd.level", int32, "3", "The zstd level when the broker compresses.").between(-131072, 22)
    .cluster_wide(),

node("log.cleaner.enable", boolean, "true", "Compacts logs with cleanup.policy=compact.")
    .refused("compacted topics would grow without limit, __consumer_offsets and __transaction_state among them"),
node("log.cleaner.threads", int32, "1", "Threads that compact logs.").at_least(0).cluster_wide()
    .no_effect("compaction shares the threads of all jobs"),
node("log.cleaner.io.max.bytes.per.second", float64, "1.7976931348623157E308",
     "Maximum number of bytes per second that compaction reads and writes.").cluster_wide(),
node("log.cleaner.dedupe.buffer.size", int64, "134217728", "Memory for the keys of the log being compacted.")
    .at_least(1 << 20).cluster_wide(),
node("log.cleaner.io.buffer.size", int32, "524288", "Memory for compaction's reads and writes.").at_least(0)
    .cluster_wide().no_effect("compaction reads and writes in steps of a fixed size"),
node("log.cleaner.io.buffer.load.factor", float64, "0.9", "How full the memory for keys can get.").between_reals(0, 1)
    .cluster_wide().no_effect("the table of keys has a fixed load factor"),
node("log.cleaner.backoff.ms", int64, "15000", "Delay before the next check for logs to compact.")
    .at_least(0).cluster_wide(),
node("log.cleaner.min.cleanable.ratio", float64, "0.5",
     "Fraction of a log that must be new before it is compacted again.")
    .between_reals(0, 1).cluster_wide(),
node("log.cleaner.delete.retention.ms", int64, "86400000",
     "How long compaction keeps the last record of a deleted key.").at_least(0)
    .cluster_wide(),
node("log.cleaner.min.compaction.lag.ms", int64, "0", "Minimum age at which compaction can remove a record.")
    .at_least(0)
    .cluster_wide(),
node("log.cleaner.max.compaction.lag.ms", int64, kNever,
     "Age of uncompacted records after which their log must be compacted.")
    .at_least(1).cluster_wide(),
