// Share groups and their coordinator.

node("group.share.session.timeout.ms", int32, "45000",
     "Time without a heartbeat after which a member is removed from a share group.").at_least(1),
node("group.share.min.session.timeout.ms", int32, "45000",
     "Lowest value that a group can set share.session.timeout.ms to.")
    .at_least(1),
node("group.share.max.session.timeout.ms", int32, "60000",
     "Highest value that a group can set share.session.timeout.ms to.")
    .at_least(1),
node("group.share.heartbeat.interval.ms", int32, "5000", "Time between heartbeats of share groups' members.")
    .at_least(1),
node("group.share.min.heartbeat.interval.ms", int32, "5000",
     "Lowest value that a group can set share.heartbeat.interval.ms to.").at_least(1),
node("group.share.max.heartbeat.interval.ms", int32, "15000",
     "Highest value that a group can set share.heartbeat.interval.ms to.").at_least(1),
node("group.share.max.size", int32, "200", "Maximum number of members of a share group.")
    .between(1, 1000),
node("group.share.assignors", list, "simple", "Assignors for share groups.").no_effect(kShareAssignment),
node("group.share.assignment.interval.ms", int32, "1000", "Minimum time between two assignments of a share group.")
    .at_least(0).cluster_wide().no_effect(kShareAssignment),
node("group.share.min.assignment.interval.ms", int32, "0",
     "Lowest value that a group can set share.assignment.interval.ms to.").at_least(0).no_effect(kShareAssignment),
node("group.share.max.assignment.interval.ms", int32, "15000",
     "Highest value that a group can set share.assignment.interval.ms to.").at_least(0).no_effect(kShareAssignment),
node("group.share.assignor.offload.enable", boolean, "true", "Computes share assignments on other threads.")
    .cluster_wide().no_effect(kShareAssignment),
node("group.share.initialize.retry.interval.ms", int32, "30000", "Delay before share state is initialised again.")
    .at_least(1).no_effect(kNoShareCoordinator),
node("group.share.delivery.count.limit", int32, "5",
     "Number of deliveries after which the group gives up on a record.")
    .between(2, 25),
node("group.share.max.delivery.count.limit", int32, "10",
     "Highest value that a group can set share.delivery.count.limit to.")
    .between(2, 25),
node("group.share.min.delivery.count.limit", int32, "2",
     "Lowest value that a group can set share.delivery.count.limit to.")
    .between(2, 25),
node("group.share.record.lock.duration.ms", int32, "30000", "How long a delivered record is held for its consumer.")
    .between(1000, 3600000),
node("group.share.min.record.lock.duration.ms", int32, "15000",
     "Lowest value that a group can set share.record.lock.duration.ms to.")
    .between(1000, 3600000),
node("group.share.max.record.lock.duration.ms", int32, "60000",
     "Highest value that a group can set share.record.lock.duration.ms to.")
    .between(1000, 3600000),
node("group.share.partition.max.record.locks", int32, "2000",
     "Maximum number of delivered but unfinished records per partition.")
    .between(100, 10000),
node("group.share.max.partition.max.record.locks", int32, "4000",
     "Highest value that a group can set share.partition.max.record.locks to.")
    .between(100, 10000),
node("group.share.min.partition.max.record.locks", int32, "100",
     "Lowest value that a group can set share.partition.max.record.locks to.")
    .between(100, 10000),
node("share.fetch.purgatory.purge.interval.requests", int32, "1000",
     "Number of waiting share fetches after which Kafka removes finished ones from its list.").no_effect(kNoPurgatory),
node("group.share.max.share.sessions", int32, "2000", "Maximum number of share sessions of a broker.").at_least(1),
node("group.share.persister.class.name", string, "org.apache.kafka.server.share.persister.DefaultStatePersister",
     "A class that keeps share state.").refused(kNoJava),
node("group.share.dlq.manager.class.name", string, "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager",
     "A class that keeps records that could not be delivered.").refused(kNoJava),
node("errors.deadletterqueue.auto.create.topics.enable", boolean, "false",
     "Creates topics for records that could not be delivered.")
    .refused("a dead-letter topic is created like any other, and its records wait until it exists"),
node("errors.deadletterqueue.topic.name.prefix", string, "dlq.", "Prefix of the topics for undelivered records.")
    .follows(setting_validators::kTopicNamePrefix),

node("share.coordinator.state.topic.num.partitions", int32, "50", "Partitions of __share_group_state.").at_least(1)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.state.topic.replication.factor", int16, "3", "Replicas of __share_group_state.").at_least(1)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.state.topic.min.isr", int16, "2", "min.insync.replicas of __share_group_state.").at_least(1)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.state.topic.segment.bytes", int32, "104857600", "Segment size of __share_group_state.")
    .at_least(1).no_effect(kNoShareCoordinator),
node("share.coordinator.state.topic.compression.codec", int32, "0", "Compression of __share_group_state.").between(0, 4)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.state.topic.prune.interval.ms", int32, "300000",
     "How often old records of __share_group_state are deleted.").at_least(1).no_effect(kNoShareCoordinator),
node("share.coordinator.threads", int32, "1", "Threads of the share coordinator.").at_least(1)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.snapshot.update.records.per.snapshot", int32, "500",
     "Number of updates after which share state is written in full.").at_least(0).no_effect(kNoShareCoordinator),
node("share.coordinator.load.buffer.size", int32, "5242880",
     "Number of bytes that a new share coordinator reads at a time.").at_least(1).no_effect(kNoShareCoordinator),
node("share.coordinator.append.linger.ms", int32, "-1", "How long the share coordinator gathers records.").at_least(-1)
    .no_effect(kNoShareCoordinator),
node("share.coordinator.write.timeout.ms", int32, "5000", "How long a write of share state waits for its replicas.")
    .at_least(1).no_effect(kNoShareCoordinator),
node("share.coordinator.cold.partition.snapshot.interval.ms", int32, "300000",
     "Time after which unchanged share state is written in full.").at_least(1).no_effect(kNoShareCoordinator),
node("share.coordinator.cached.buffer.max.bytes", int32, "1048588", "Largest buffer kept for the next batch.")
    .at_least(524288).cluster_wide().no_effect(kNoShareCoordinator),
