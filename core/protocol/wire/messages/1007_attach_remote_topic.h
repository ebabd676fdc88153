// AttachRemoteTopic (key 1007) is Ottla's own. It creates a read-only topic from the folders that ListRemoteTopics has
// found. Its partitions are empty until their leaders have adopted a root.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"
#include "core/protocol/wire/messages/1006_list_remote_topics.h"

namespace ottla::wire {

struct AttachRemoteTopicRequest {
  static constexpr Api kApi{kFirstOttlaApi + 7, only(0), always};

  String name;
  Uuid source_topic_id;
  Array<Uuid> folder_ids;
  int16_t replication_factor = -1;  // -1: the default
  Array<RemoteTopicSetting> settings;

  static constexpr auto fields() {
    using M = AttachRemoteTopicRequest;
    return wire::fields(field<&M::name>(),
                        field<&M::source_topic_id>(),
                        field<&M::folder_ids>(),
                        field<&M::replication_factor>(),
                        field<&M::settings>());
  }
};

struct AttachRemoteTopicResponse {
  static constexpr Api kApi{kFirstOttlaApi + 7, only(0), always};

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Nullable<String> error_message = null;
  Uuid topic_id;

  static constexpr auto fields() {
    using M = AttachRemoteTopicResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::topic_id>());
  }
};

}  // namespace ottla::wire
