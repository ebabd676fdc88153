// Consumer groups and committed offsets.

node("group.coordinator.rebalance.protocols", list, "classic,consumer,streams",
     "Group protocols that clients can use. The classic one is always served, and share.version controls share "
     "groups.")
    .one_of("classic consumer share streams"),
node("group.coordinator.threads", int32, "4", "Threads of the coordinator.").at_least(1).no_effect(kOneLoop),
node("group.coordinator.background.threads", int32, "2", "Threads that compute assignments.").at_least(1)
    .no_effect(kOneLoop),
node("group.coordinator.append.linger.ms", int32, "-1",
     "How long the coordinator collects records before it writes them; -1 adapts to the load.").at_least(-1)
    .no_effect("all records of one turn of the loop go into one batch"),
node("group.coordinator.cached.buffer.max.bytes", int32, "1048588",
     "Largest buffer the coordinator keeps for the next batch.").at_least(524288).cluster_wide()
    .no_effect("buffers come from a pool of limited size"),
node("offset.metadata.max.bytes", int32, "4096",
     "Maximum size of the metadata that a member can store with an offset.")
    .at_least(0),
node("offsets.commit.timeout.ms", int32, "5000", "How long an offset commit waits for the replicas.").at_least(1),
node("offsets.load.buffer.size", int32, "5242880", "Number of bytes that a new coordinator reads at a time.")
    .at_least(1)
    .no_effect("a coordinator reads its log in steps of a fixed size"),
node("offsets.topic.replication.factor", int16, "3",
     "Number of replicas of __consumer_offsets; never more than there are brokers.").at_least(1),
node("offsets.topic.num.partitions", int32, "50",
     "Number of partitions of __consumer_offsets; cannot change once the topic exists.").at_least(1)
    .embedded("4", "fewer partition directories, so that an embedded cluster starts in milliseconds"),
node("offsets.topic.segment.bytes", int32, "104857600", "Size at which __consumer_offsets starts a new segment.")
    .at_least(1),
node("offsets.topic.compression.codec", int32, "0",
     "Compression of __consumer_offsets: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.").between(0, 4),
node("offsets.retention.minutes", int32, "10080", "How long offsets of an empty group are kept.").at_least(1),
node("offsets.retention.check.interval.ms", int64, "600000", "How often to check for expired offsets.").at_least(1),
node("group.min.session.timeout.ms", int32, "6000", "Minimum session timeout that a member may request.").at_least(0),
node("group.max.session.timeout.ms", int32, "1800000", "Maximum session timeout that a member may request.")
    .at_least(0),
node("group.initial.rebalance.delay.ms", int32, "3000",
     "How long the first member of a classic group waits for others.").at_least(0)
    .embedded("0", "in tests all members start together, and three seconds is a long wait"),
node("group.max.size", int32, kUnlimited, "Maximum number of members of a classic group.").at_least(1),

node("group.consumer.session.timeout.ms", int32, "45000",
     "Time without a heartbeat after which a member is removed from a consumer group.").at_least(1),
node("group.consumer.min.session.timeout.ms", int32, "45000",
     "Lowest value that a group can set consumer.session.timeout.ms to.").at_least(1),
node("group.consumer.max.session.timeout.ms", int32, "60000",
     "Highest value that a group can set consumer.session.timeout.ms to.").at_least(1),
node("group.consumer.heartbeat.interval.ms", int32, "5000",
     "Time between heartbeats of members of a consumer group. Unless you set it, it is 500 ms while the group is "
     "rebalancing.").at_least(1)
    .embedded("500", "the other members notice a new one at their next heartbeat, and in tests five seconds is a long "
                     "wait"),
node("group.consumer.min.heartbeat.interval.ms", int32, "5000",
     "Lowest value that a group can set consumer.heartbeat.interval.ms to.").at_least(1)
    .embedded("500", "as group.consumer.heartbeat.interval.ms"),
node("group.consumer.max.heartbeat.interval.ms", int32, "15000",
     "Highest value that a group can set consumer.heartbeat.interval.ms to.").at_least(1),
node("group.consumer.max.size", int32, kUnlimited, "Maximum number of members of a consumer group.").at_least(1),
node("group.consumer.assignors", list, "uniform,range", "Assignors that members can choose; the first is the default.")
    .follows(setting_validators::kConsumerAssignors),
node("group.consumer.migration.policy", string, "bidirectional",
     "Whether groups can change between the classic and the consumer protocol while they have members.")
    .one_of_ignore_case("bidirectional upgrade downgrade disabled"),
node("group.consumer.assignment.interval.ms", int32, "1000",
     "Minimum time between two assignments of a consumer group.")
    .at_least(0).cluster_wide()
    .no_effect(kAssignsAtOnce),
node("group.consumer.min.assignment.interval.ms", int32, "0",
     "Lowest value that a group can set consumer.assignment.interval.ms to.").at_least(0)
    .no_effect(kAssignsAtOnce),
node("group.consumer.max.assignment.interval.ms", int32, "15000",
     "Highest value that a group can set consumer.assignment.interval.ms to.").at_least(0)
    .no_effect(kAssignsAtOnce),
node("group.consumer.assignor.offload.enable", boolean, "true", "Computes assignments on other threads.")
    .cluster_wide().no_effect(kOneLoop),
node("group.consumer.regex.refresh.interval.ms", int32, "600000",
     "How often pattern subscriptions are matched against the topics again.").at_least(10000)
    .no_effect("patterns are matched when topics, ACLs or members change"),

node("group.streams.session.timeout.ms", int32, "45000",
     "Time without a heartbeat after which a member is removed from a streams group.").at_least(1),
node("group.streams.min.session.timeout.ms", int32, "45000",
     "Lowest value that a group can set streams.session.timeout.ms to.").at_least(1),
node("group.streams.max.session.timeout.ms", int32, "60000",
     "Highest value that a group can set streams.session.timeout.ms to.")
    .at_least(1),
node("group.streams.heartbeat.interval.ms", int32, "5000", "Time between heartbeats of streams groups' members.")
    .at_least(1)
    .embedded("500", "as group.consumer.heartbeat.interval.ms"),
node("group.streams.min.heartbeat.interval.ms", int32, "5000",
     "Lowest value that a group can set streams.heartbeat.interval.ms to.").at_least(1)
    .embedded("500", "as group.consumer.heartbeat.interval.ms"),
node("group.streams.max.heartbeat.interval.ms", int32, "15000",
     "Highest value that a group can set streams.heartbeat.interval.ms to.").at_least(1),
node("group.streams.max.size", int32, kUnlimited, "Maximum number of members of a streams group.").at_least(1),
node("group.streams.num.standby.replicas", int32, "0", "Number of standby replicas of a task.").at_least(0),
node("group.streams.max.standby.replicas", int32, "2",
     "Highest value that a group can set streams.num.standby.replicas to.")
    .at_least(0),
node("group.streams.initial.rebalance.delay.ms", int32, "3000",
     "How long the first member of a streams group waits for others.").at_least(0)
    .embedded("0", "as group.initial.rebalance.delay.ms"),
node("group.streams.assignment.interval.ms", int32, "1000", "Minimum time between two assignments of a streams group.")
    .at_least(0).cluster_wide().no_effect(kAssignsAtOnce),
node("group.streams.min.assignment.interval.ms", int32, "0",
     "Lowest value that a group can set streams.assignment.interval.ms to.").at_least(0).no_effect(kAssignsAtOnce),
node("group.streams.max.assignment.interval.ms", int32, "15000",
     "Highest value that a group can set streams.assignment.interval.ms to.").at_least(0).no_effect(kAssignsAtOnce),
node("group.streams.assignors", list, "sticky", "Task assignors that groups can choose.").no_effect(kOneTaskAssignor),
node("group.streams.assignor.offload.enable", boolean, "true", "Computes task assignments on other threads.")
    .cluster_wide().no_effect(kOneLoop),
node("group.streams.task.offset.interval.ms", int32, "60000",
     "How often members report the offsets of their tasks.")
    .at_least(1).no_effect(kNoWarmupTasks),
node("group.streams.min.task.offset.interval.ms", int32, "15000",
     "Lowest value that a group can set streams.task.offset.interval.ms to.").at_least(1).no_effect(kNoWarmupTasks),
node("group.streams.num.warmup.replicas", int32, "2", "Number of warm-up replicas that catch up before tasks move to them.")
    .at_least(0)
    .no_effect(kNoWarmupTasks),
node("group.streams.max.warmup.replicas", int32, "20",
     "Highest value that a group can set streams.num.warmup.replicas to.")
    .at_least(0).no_effect(kNoWarmupTasks),
node("group.streams.rack.aware.assignment.tags", list, "",
     "Member tags; standby tasks are spread over their values.")
    .no_effect(kOneTaskAssignor),
node("group.streams.topology.description.plugin.class", class_name, nullptr,
     "A class that keeps descriptions of topologies.").refused(kNoJava),
node("group.streams.acceptable.recovery.lag", int64, "10000", "Lag below which a replica of a task counts as caught up.")
    .at_least(0)
    .no_effect(kNoWarmupTasks),
