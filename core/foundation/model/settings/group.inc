// Settings of single groups. Where a group does not set a value, the node's setting named in falls_back_to applies.

group("consumer.session.timeout.ms", int32, "45000",
      "Time without a heartbeat after which a member is removed from a consumer group.")
    .at_least(1).falls_back_to("group.consumer.session.timeout.ms")
    .limited_by("group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"),
group("consumer.heartbeat.interval.ms", int32, "5000", "Time between heartbeats of the group's members.").at_least(1)
    .embedded("500", "as group.consumer.heartbeat.interval.ms")
    .falls_back_to("group.consumer.heartbeat.interval.ms")
    .limited_by("group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"),
group("consumer.assignment.interval.ms", int32, "1000", "Minimum time between two assignments.").at_least(0)
    .falls_back_to("group.consumer.assignment.interval.ms")
    .no_effect(kAssignsAtOnce)
    .limited_by("group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"),
group("consumer.assignor.offload.enable", boolean, "true", "Computes assignments on other threads.")
    .falls_back_to("group.consumer.assignor.offload.enable").no_effect(kOneLoop),

group("share.session.timeout.ms", int32, "45000",
      "Time without a heartbeat after which a member is removed from a share group.").at_least(1)
    .falls_back_to("group.share.session.timeout.ms")
    .limited_by("group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"),
group("share.heartbeat.interval.ms", int32, "5000", "Time between heartbeats of a share group's members.").at_least(1)
    .falls_back_to("group.share.heartbeat.interval.ms")
    .limited_by("group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"),
group("share.record.lock.duration.ms", int32, "30000", "How long a delivered record is held for its consumer.")
    .at_least(1000).falls_back_to("group.share.record.lock.duration.ms")
    .limited_by("group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"),
group("share.delivery.count.limit", int32, "5", "Number of deliveries after which the group gives up on a record.")
    .at_least(2)
    .falls_back_to("group.share.delivery.count.limit")
    .limited_by("group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"),
group("share.partition.max.record.locks", int32, "2000",
      "Maximum number of delivered but unfinished records per partition.").at_least(100)
    .falls_back_to("group.share.partition.max.record.locks")
    .limited_by("group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks"),
group("share.auto.offset.reset", string, "latest", "Where a share group starts to read.")
    .follows(setting_validators::kShareOffsetReset),
group("share.isolation.level", string, "read_uncommitted", "Whether a share group sees records of open transactions.")
    .one_of("read_committed read_uncommitted"),
group("share.renew.acknowledge.enable", boolean, "true",
      "Lets members of a share group extend their lock on a record."),
group("share.assignment.interval.ms", int32, "1000", "Minimum time between two assignments.").at_least(0)
    .falls_back_to("group.share.assignment.interval.ms").no_effect(kShareAssignment)
    .limited_by("group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms"),
group("share.assignor.offload.enable", boolean, "true", "Computes assignments on other threads.")
    .falls_back_to("group.share.assignor.offload.enable").no_effect(kShareAssignment),
group("errors.deadletterqueue.topic.name", string, "", "Topic for records that a share group gives up on.")
    .follows(setting_validators::kDeadLetterTopic),
group("errors.deadletterqueue.copy.record.enable", boolean, "false",
      "Copies undelivered records to their topic, instead of only their positions."),

group("streams.session.timeout.ms", int32, "45000",
      "Time without a heartbeat after which a member is removed from a streams group.").at_least(1)
    .falls_back_to("group.streams.session.timeout.ms")
    .limited_by("group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"),
group("streams.heartbeat.interval.ms", int32, "5000", "Time between heartbeats of a streams group's members.")
    .at_least(1).falls_back_to("group.streams.heartbeat.interval.ms")
    .embedded("500", "as group.consumer.heartbeat.interval.ms")
    .limited_by("group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"),
group("streams.num.standby.replicas", int32, "0", "Number of standby replicas of a task.").at_least(0)
    .falls_back_to("group.streams.num.standby.replicas")
    .limited_by("", "group.streams.max.standby.replicas"),
group("streams.initial.rebalance.delay.ms", int32, "3000",
      "How long the first member of a streams group waits for others.")
    .at_least(0).falls_back_to("group.streams.initial.rebalance.delay.ms")
    .embedded("0", "as group.initial.rebalance.delay.ms"),
group("streams.assignment.interval.ms", int32, "1000", "Minimum time between two assignments.").at_least(0)
    .falls_back_to("group.streams.assignment.interval.ms").no_effect(kAssignsAtOnce)
    .limited_by("group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms"),
group("streams.assignor.offload.enable", boolean, "true", "Computes assignments on other threads.")
    .falls_back_to("group.streams.assignor.offload.enable").no_effect(kOneLoop),
group("streams.task.offset.interval.ms", int32, "60000",
      "How often members report the offsets of their tasks.")
    .at_least(1).falls_back_to("group.streams.task.offset.interval.ms").no_effect(kNoWarmupTasks)
    .limited_by("group.streams.min.task.offset.interval.ms", ""),
group("streams.num.warmup.replicas", int32, "2", "Number of warm-up replicas that catch up before tasks move to them.")
    .at_least(0)
    .falls_back_to("group.streams.num.warmup.replicas").no_effect(kNoWarmupTasks)
    .limited_by("", "group.streams.max.warmup.replicas"),
group("streams.rack.aware.assignment.tags", list, "", "Member tags; standby tasks are spread over their values.")
    .follows(setting_validators::kDistinct).falls_back_to("group.streams.rack.aware.assignment.tags")
    .no_effect(kOneTaskAssignor),
group("streams.acceptable.recovery.lag", int64, "10000", "Lag below which a replica of a task counts as caught up.")
    .at_least(0)
    .falls_back_to("group.streams.acceptable.recovery.lag").no_effect(kNoWarmupTasks),
group("streams.assignor.name", string, nullptr, "The task assignor of a streams group.")
    .one_of("sticky")
    .no_effect(kOneTaskAssignor),
