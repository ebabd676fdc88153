// The settings of a share group that serves as a work queue.
//
// Both operations end only when every broker shows the settings. A leader with older metadata would use the defaults,
// and would start a new group at the latest offset for good.
#pragma once

#include <optional>
#include <string>

#include "cluster/clients/admin/settings.h"

namespace ottla::admin {

// What is not given stays as it is.
struct QueueSettings {
  std::optional<int32_t> attempts{};
  std::optional<int32_t> backoff_ms{};
  std::optional<std::string> dead_letters{};  // a topic, which is created if necessary; empty: none
};
// It changes only what differs, so that every worker may call it at its start. The group need not exist.
Future<Done> configure_queue(Admin admin, std::string group, QueueSettings settings);

// Gives a group that does not exist yet those of these settings that it lacks, and a back-off of a second if the
// cluster supports that. `offset_reset` is a value of share.auto.offset.reset.
//
// Returns a warning if the group may skip or deliver records against these wishes: it exists and lacks such a setting, or
// the user may not change its settings. Otherwise the text is empty.
Future<std::string> prepare_queue(Admin admin, std::string group, std::string offset_reset, bool reads_committed);

}  // namespace ottla::admin
