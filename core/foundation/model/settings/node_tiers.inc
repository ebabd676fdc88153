// Tiered storage, which is not built.

node("remote.log.storage.system.enable", boolean, "false", "Turns tiered storage on.").refused(kNoTiers),
node("remote.log.storage.manager.impl.prefix", string, "rsm.config.",
     "Prefix of the settings for the class that stores segments.")
    .follows(setting_validators::kNotEmpty).no_effect(kNoTiers),
node("remote.log.metadata.manager.impl.prefix", string, "rlmm.config.",
     "Prefix of the settings for the class that keeps remote metadata.").follows(setting_validators::kNotEmpty)
    .no_effect(kNoTiers),
node("remote.log.storage.manager.class.name", string, nullptr, "The class that stores segments.").refused(kNoTiers),
node("remote.log.storage.manager.class.path", string, nullptr, "Class path of the class that stores segments.")
    .refused(kNoTiers),
node("remote.log.metadata.manager.class.name", string,
     "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
     "The class that keeps remote metadata.").refused(kNoTiers),
node("remote.log.metadata.manager.class.path", string, nullptr, "Class path of the class that keeps remote metadata.")
    .refused(kNoTiers),
node("remote.log.metadata.manager.listener.name", string, nullptr,
     "The listener that the class of remote metadata uses.").refused(kNoTiers),
node("remote.log.metadata.custom.metadata.max.bytes", int32, "128",
     "Maximum number of bytes of a storage class's own metadata for a segment.").at_least(0).no_effect(kNoTiers),
node("remote.log.index.file.cache.total.size.bytes", int64, "1073741824", "Space for indexes of remote segments.")
    .at_least(1).cluster_wide().no_effect(kNoTiers),
node("remote.log.index.file.cache.ttl.ms", int64, "900000",
     "How long the index of a remote segment is kept after its last use.").at_least(-1).no_effect(kNoTiers),
node("remote.log.manager.thread.pool.size", int32, "2", "Threads that schedule the work of tiered storage.").at_least(1)
    .no_effect(kNoTiers),
node("remote.log.manager.copier.thread.pool.size", int32, "10", "Threads that copy segments to remote storage.")
    .at_least(-1).cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.expiration.thread.pool.size", int32, "10", "Threads that delete remote segments.").at_least(-1)
    .cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.follower.thread.pool.size", int32, "2", "Threads that follow remote metadata.").at_least(-1)
    .cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.task.interval.ms", int64, "30000", "How often to check for tiered storage work.")
    .at_least(1)
    .no_effect(kNoTiers),
node("remote.log.manager.task.retry.backoff.ms", int64, "500", "Initial delay after a failure of remote storage.")
    .at_least(1).no_effect(kNoTiers),
node("remote.log.manager.task.retry.backoff.max.ms", int64, "30000", "Maximum delay after failures of remote storage.")
    .at_least(1).no_effect(kNoTiers),
node("remote.log.manager.task.retry.jitter", float64, "0.2",
     "Random jitter, as a fraction, of the delays after failures of remote storage.")
    .between_reals(0, 0.5).no_effect(kNoTiers),
node("remote.log.reader.threads", int32, "10", "Threads that read remote segments.").at_least(1).cluster_wide()
    .no_effect(kNoTiers),
node("remote.log.reader.max.pending.tasks", int32, "100",
     "Number of reads of remote segments that can wait for a thread.")
    .at_least(1).no_effect(kNoTiers),
node("log.local.retention.ms", int64, "-2", "Age up to which tiered records also stay on local disks.").at_least(-2)
    .cluster_wide().no_effect(kNoTiers),
node("log.local.retention.bytes", int64, "-2", "Size up to which tiered records also stay on local disks.").at_least(-2)
    .cluster_wide().no_effect(kNoTiers),
node("log.remote.copy.lag.ms", int64, "0", "Age below which segments are not copied to remote storage.").at_least(-1)
    .cluster_wide().no_effect(kNoTiers),
node("log.remote.copy.lag.bytes", int64, "-1", "Size below which segments are not copied to remote storage.")
    .at_least(-1).cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.copy.max.bytes.per.second", int64, kNever,
     "Maximum number of bytes per second that are copied to remote storage.")
    .at_least(1).cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.copy.quota.window.num", int32, "11",
     "Number of samples for the rate of copying to remote storage.").at_least(1).no_effect(kNoTiers),
node("remote.log.manager.copy.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of copying to remote storage.").at_least(1).no_effect(kNoTiers),
node("remote.log.manager.fetch.max.bytes.per.second", int64, kNever,
     "Maximum number of bytes per second that are fetched from remote storage.")
    .at_least(1).cluster_wide().no_effect(kNoTiers),
node("remote.log.manager.fetch.quota.window.num", int32, "11",
     "Number of samples for the rate of fetching from remote storage.").at_least(1).no_effect(kNoTiers),
node("remote.log.manager.fetch.quota.window.size.seconds", int32, "1",
     "Length of the samples for the rate of fetching from remote storage.").at_least(1).no_effect(kNoTiers),
node("remote.fetch.max.wait.ms", int32, "500", "Maximum wait for remote data.").at_least(1).cluster_wide()
    .no_effect(kNoTiers),
node("remote.list.offsets.request.timeout.ms", int64, "30000", "Maximum wait for offsets of remote data.").at_least(1)
    .cluster_wide().no_effect(kNoTiers),
