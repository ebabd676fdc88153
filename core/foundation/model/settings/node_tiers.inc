// Tiered storage.

node("ottla.remote.url", string, "",
     "The bucket for topics with remote.storage.enable: s3://BUCKET/PREFIX, or file:PATH for a directory that all nodes "
     "share. All nodes need the same value. Credentials come from the AWS_* variables of the environment."),
node("ottla.remote.upload.bytes", int64, "67108864",
     "A leader uploads from a tiered partition's active segment when this many bytes are waiting.")
    .at_least(1).cluster_wide(),
node("ottla.remote.upload.ms", int64, "3600000",
     "A leader uploads from a tiered partition's active segment when its records have waited for this time.")
    .at_least(0).cluster_wide(),
node("ottla.remote.delete.delay.ms", int64, "86400000",
     "How long the objects of a deleted tiered topic stay in the bucket. Until then the topic can be brought back.")
    .at_least(0).cluster_wide(),
node("ottla.remote.scrub.interval.ms", int64, "86400000",
     "How often a leader lists a partition's whole folder in the bucket, to find orphaned and missing objects.")
    .at_least(1).cluster_wide(),
node("remote.log.storage.system.enable", boolean, "false",
     "Turns tiered storage on. Setting ottla.remote.url does that too, and is required."),
node("remote.log.storage.manager.impl.prefix", string, "rsm.config.",
     "Prefix of the settings for the class that stores segments.")
    .follows(setting_validators::kNotEmpty).no_effect(kBuiltInTiers),
node("remote.log.metadata.manager.impl.prefix", string, "rlmm.config.",
     "Prefix of the settings for the class that keeps remote metadata.").follows(setting_validators::kNotEmpty)
    .no_effect(kBuiltInTiers),
node("remote.log.storage.manager.class.name", string, nullptr, "The class that stores segments.")
    .refused(kBuiltInTiers),
node("remote.log.storage.manager.class.path", string, nullptr, "Class path of the class that stores segments.")
    .refused(kBuiltInTiers),
node("remote.log.metadata.manager.class.name", string,
     "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
     "The class that keeps remote metadata.").no_effect(kRemoteMetadata),
node("remote.log.metadata.manager.class.path", string, nullptr, "Class path of the class that keeps remote metadata.")
    .no_effect(kRemoteMetadata),
node("remote.log.metadata.manager.listener.name", string, nullptr,
     "The listener that the class of remote metadata uses.").no_effect(kRemoteMetadata),
node("remote.log.metadata.custom.metadata.max.bytes", int32, "128",
     "Maximum number of bytes of a storage class's own metadata for a segment.").at_least(0).no_effect(kBuiltInTiers),
node("remote.log.index.file.cache.total.size.bytes", int64, "1073741824", "Space for indexes of remote segments.")
    .at_least(1).cluster_wide().no_effect(kRemoteCache),
node("remote.log.index.file.cache.ttl.ms", int64, "900000",
     "How long the index of a remote segment is kept after its last use.").at_least(-1).no_effect(kRemoteCache),
node("remote.log.manager.thread.pool.size", int32, "2", "Threads that schedule the work of tiered storage.").at_least(1)
    .no_effect(kOneLoop),
node("remote.log.manager.copier.thread.pool.size", int32, "10",
     "Number of partitions that upload at a time, up to 24; -1 means the default.").at_least(-1).cluster_wide(),
node("remote.log.manager.expiration.thread.pool.size", int32, "10",
     "Number of partitions that delete objects at a time, up to 24; -1 means the default.").at_least(-1).cluster_wide(),
node("remote.log.manager.follower.thread.pool.size", int32, "2", "Threads that follow remote metadata.").at_least(-1)
    .cluster_wide().no_effect(kRemoteMetadata),
node("remote.log.manager.task.interval.ms", int64, "30000",
     "How often a leader checks a tiered partition for uploads and retention, and an attached one for new records.")
    .at_least(1).embedded("250", "a test or a notebook should not wait for an upload"),
node("remote.log.manager.task.retry.backoff.ms", int64, "500", "Initial delay after a failure of remote storage.")
    .at_least(1),
node("remote.log.manager.task.retry.backoff.max.ms", int64, "30000", "Maximum delay after failures of remote storage.")
    .at_least(1).embedded("1000", "a test should not wait long after an outage has ended"),
node("remote.log.manager.task.retry.jitter", float64, "0.2",
     "Random jitter, as a fraction, of the delays after failures of remote storage.")
    .between_reals(0, 0.5).no_effect("only a few partitions of a node retry at a time"),
node("remote.log.reader.threads", int32, "10", "Number of reads from remote storage that run at a time, up to 128.")
    .at_least(1).cluster_wide().ours("32", "a read takes a few megabytes, and a thread is made only when it is needed"),
node("remote.log.reader.max.pending.tasks", int32, "100",
     "Number of reads of remote segments that can wait for a thread.")
    .at_least(1).no_effect("each partition may have a few reads waiting"),
node("log.local.retention.ms", int64, "-2", "Age up to which tiered records also stay on local disks.").at_least(-2)
    .cluster_wide(),
node("log.local.retention.bytes", int64, "-2", "Size up to which tiered records also stay on local disks.").at_least(-2)
    .cluster_wide(),
node("log.remote.copy.lag.ms", int64, "0", "Age below which segments are not copied to remote storage.").at_least(-1)
    .cluster_wide(),
node("log.remote.copy.lag.bytes", int64, "-1", "Size below which segments are not copied to remote storage.")
    .at_least(-1).cluster_wide(),
node("remote.log.manager.copy.max.bytes.per.second", int64, kNever,
     "Maximum number of bytes per second that are copied to remote storage.")
    .at_least(1).cluster_wide(),
node("remote.log.manager.copy.quota.window.num", int32, "11",
     "Number of samples for the rate of copying to remote storage.").at_least(1).no_effect(kRemoteRate),
node("remote.log.manager.copy.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of copying to remote storage.").at_least(1).no_effect(kRemoteRate),
node("remote.log.manager.fetch.max.bytes.per.second", int64, kNever,
     "Maximum number of bytes per second that are fetched from remote storage.")
    .at_least(1).cluster_wide(),
node("remote.log.manager.fetch.quota.window.num", int32, "11",
     "Number of samples for the rate of fetching from remote storage.").at_least(1).no_effect(kRemoteRate),
node("remote.log.manager.fetch.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of fetching from remote storage.").at_least(1).no_effect(kRemoteRate),
node("remote.fetch.max.wait.ms", int32, "500",
     "How long a fetch waits for remote storage, if its own maximum wait is shorter.").at_least(1).cluster_wide(),
node("remote.list.offsets.request.timeout.ms", int64, "30000", "Maximum wait for offsets of remote data.").at_least(1)
    .cluster_wide(),
