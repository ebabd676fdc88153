// A share group in __consumer_offsets. It has several records, like a consumer group (consumer_group.h). They only say
// which partitions have a state; Kafka's share coordinator keeps the state itself (share_state.h). Ottla writes only the
// types 10 and 11, and keeps the state in a record of its own.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct ShareGroupMemberMetadataKey {
  static constexpr Record kRecord{RecordFamily::group_key, 10, only(0)};

  String group_id;
  String member_id;

  static constexpr auto fields() {
    using M = ShareGroupMemberMetadataKey;
    return wire::fields(field<&M::group_id>(), field<&M::member_id>());
  }
};

struct ShareGroupMemberMetadataValue {
  static constexpr Record kRecord{RecordFamily::group_value, 10, only(0), always};

  Nullable<String> rack_id = "";
  String client_id;
  String client_host;
  Array<String> subscribed_topic_names;

  static constexpr auto fields() {
    using M = ShareGroupMemberMetadataValue;
    return wire::fields(field<&M::rack_id>().nullable(),
                        field<&M::client_id>(),
                        field<&M::client_host>(),
                        field<&M::subscribed_topic_names>());
  }
};

struct ShareGroupMetadataKey {
  static constexpr Record kRecord{RecordFamily::group_key, 11, only(0)};

  String group_id;

  static constexpr auto fields() {
    using M = ShareGroupMetadataKey;
    return wire::fields(field<&M::group_id>());
  }
};

struct ShareGroupMetadataValue {
  static constexpr Record kRecord{RecordFamily::group_value, 11, only(0), always};

  int32_t epoch = 0;  // counts changes of members and subscriptions
  // The hash of the subscribed topics' metadata.
  int64_t metadata_hash = 0;

  static constexpr auto fields() {
    using M = ShareGroupMetadataValue;
    return wire::fields(field<&M::epoch>(), field<&M::metadata_hash>());
  }
};

struct ShareGroupTargetAssignmentMetadataKey {
  static constexpr Record kRecord{RecordFamily::group_key, 12, only(0)};

  String group_id;

  static constexpr auto fields() {
    using M = ShareGroupTargetAssignmentMetadataKey;
    return wire::fields(field<&M::group_id>());
  }
};

struct ShareGroupTargetAssignmentMetadataValue {
  static constexpr Record kRecord{RecordFamily::group_value, 12, only(0), always};

  int32_t assignment_epoch = 0;      // the group epoch that the assignment was made for
  int64_t assignment_timestamp = 0;  // ms since 1970

  static constexpr auto fields() {
    using M = ShareGroupTargetAssignmentMetadataValue;
    return wire::fields(field<&M::assignment_epoch>(), field<&M::assignment_timestamp>().tagged(0));
  }
};

struct ShareGroupTargetAssignmentMemberKey {
  static constexpr Record kRecord{RecordFamily::group_key, 13, only(0)};

  String group_id;
  String member_id;

  static constexpr auto fields() {
    using M = ShareGroupTargetAssignmentMemberKey;
    return wire::fields(field<&M::group_id>(), field<&M::member_id>());
  }
};

struct ShareGroupTargetAssignmentMemberValue {
  static constexpr Record kRecord{RecordFamily::group_value, 13, only(0), always};

  struct TopicPartitions {
    Uuid topic_id;
    Array<int32_t> partitions;

    static constexpr auto fields() {
      using M = TopicPartitions;
      return wire::fields(field<&M::topic_id>(), field<&M::partitions>());
    }
  };

  Array<TopicPartitions> topic_partitions;

  static constexpr auto fields() {
    using M = ShareGroupTargetAssignmentMemberValue;
    return wire::fields(field<&M::topic_partitions>());
  }
};

struct ShareGroupCurrentMemberAssignmentKey {
  static constexpr Record kRecord{RecordFamily::group_key, 14, only(0)};

  String group_id;
  String member_id;

  static constexpr auto fields() {
    using M = ShareGroupCurrentMemberAssignmentKey;
    return wire::fields(field<&M::group_id>(), field<&M::member_id>());
  }
};

struct ShareGroupCurrentMemberAssignmentValue {
  static constexpr Record kRecord{RecordFamily::group_value, 14, only(0), always};

  struct TopicPartitions {
    Uuid topic_id;
    Array<int32_t> partitions;

    static constexpr auto fields() {
      using M = TopicPartitions;
      return wire::fields(field<&M::topic_id>(), field<&M::partitions>());
    }
  };

  int32_t member_epoch = 0;           // the epoch of its current assignment
  int32_t previous_member_epoch = 0;  // still accepted: the response that raised the epoch may have been lost
  int8_t state = 0;                   // 0 stable
  Array<TopicPartitions> assigned_partitions;

  static constexpr auto fields() {
    using M = ShareGroupCurrentMemberAssignmentValue;
    return wire::fields(field<&M::member_epoch>(),
                        field<&M::previous_member_epoch>(),
                        field<&M::state>(),
                        field<&M::assigned_partitions>());
  }
};

struct ShareGroupStatePartitionMetadataKey {
  static constexpr Record kRecord{RecordFamily::group_key, 15, only(0)};

  String group_id;

  static constexpr auto fields() {
    using M = ShareGroupStatePartitionMetadataKey;
    return wire::fields(field<&M::group_id>());
  }
};

struct ShareGroupStatePartitionMetadataValue {
  static constexpr Record kRecord{RecordFamily::group_value, 15, only(0), always};

  struct TopicPartitionsInfo {
    Uuid topic_id;
    String topic_name;
    Array<int32_t> partitions;

    static constexpr auto fields() {
      using M = TopicPartitionsInfo;
      return wire::fields(field<&M::topic_id>(), field<&M::topic_name>(), field<&M::partitions>());
    }
  };

  struct TopicInfo {
    Uuid topic_id;
    String topic_name;

    static constexpr auto fields() {
      using M = TopicInfo;
      return wire::fields(field<&M::topic_id>(), field<&M::topic_name>());
    }
  };

  Array<TopicPartitionsInfo> initializing_topics;  // the share coordinator has not responded to the request yet
  Array<TopicPartitionsInfo> initialized_topics;
  Array<TopicInfo> deleting_topics;  // likewise

  static constexpr auto fields() {
    using M = ShareGroupStatePartitionMetadataValue;
    return wire::fields(
        field<&M::initializing_topics>(), field<&M::initialized_topics>(), field<&M::deleting_topics>());
  }
};

// The state of a share-partition (core/coordinators/share/fencing.h). Kafka has no such type, and its tools skip it.
struct OttlaSharePartitionKey {
  static constexpr Record kRecord{RecordFamily::group_key, 20000, only(0)};

  String group_id;
  Uuid topic_id;
  int32_t partition = 0;

  static constexpr auto fields() {
    using M = OttlaSharePartitionKey;
    return wire::fields(field<&M::group_id>(), field<&M::topic_id>(), field<&M::partition>());
  }
};

struct OttlaSharePartitionValue {
  static constexpr Record kRecord{RecordFamily::group_value, 20000, only(0), always};

  int64_t token = 0;
  int64_t sequence = 0;
  int32_t load_epoch = 0;
  Bytes snapshot;  // core/coordinators/share/snapshot.h

  static constexpr auto fields() {
    using M = OttlaSharePartitionValue;
    return wire::fields(field<&M::token>(), field<&M::sequence>(), field<&M::load_epoch>(), field<&M::snapshot>());
  }
};

}  // namespace ottla::wire
