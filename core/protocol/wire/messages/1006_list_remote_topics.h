// ListRemoteTopics (key 1006) is Ottla's own. It lists the topics that have folders in the broker's bucket, whichever
// cluster wrote them, in the order of their ids' texts. A topic's description comes from the root of one partition.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct RemoteTopicSetting {
  String name;
  String value;

  static constexpr auto fields() {
    using M = RemoteTopicSetting;
    return wire::fields(field<&M::name>(), field<&M::value>().setting_value());
  }
};

struct ListRemoteTopicsRequest {
  static constexpr Api kApi{kFirstOttlaApi + 6, only(0), always};

  String cursor;  // empty, or next_cursor of the response before

  static constexpr auto fields() {
    using M = ListRemoteTopicsRequest;
    return wire::fields(field<&M::cursor>());
  }
};

struct ListRemoteTopicsResponse {
  static constexpr Api kApi{kFirstOttlaApi + 6, only(0), always};

  struct Topic {
    Uuid topic_id;
    String name;
    // If no root could be read, this says why, and the topic has only its id.
    String problem;
    // The timestamp is that of the one partition whose root was read.
    int64_t largest_timestamp = 0;
    // The folders are in the order of their partitions. A partition without one has the id zero.
    Array<Uuid> folder_ids;
    Array<RemoteTopicSetting> settings;
    // This cluster has deleted the topic or turned its tiering off, and will empty the folders.
    bool is_deleted = false;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::topic_id>(),
                          field<&M::name>(),
                          field<&M::problem>(),
                          field<&M::largest_timestamp>(),
                          field<&M::folder_ids>(),
                          field<&M::settings>(),
                          field<&M::is_deleted>());
    }
  };

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Nullable<String> error_message = null;
  String url;
  Array<Topic> topics;
  String next_cursor;  // empty: there are no more

  static constexpr auto fields() {
    using M = ListRemoteTopicsResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::url>(),
                        field<&M::topics>(),
                        field<&M::next_cursor>());
  }
};

}  // namespace ottla::wire
