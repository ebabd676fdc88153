// The settings, metadata and services that all group coordinators of one broker share.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <utility>

#include "core/coordinators/group/group_settings.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/turn_budget.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"

namespace ottla {

struct GroupTimeouts {
  Duration session_timeout;
  Duration heartbeat_interval;
  // A heartbeat interval that the operator has set is not shortened during a rebalance.
  bool is_interval_set = false;

  static GroupTimeouts of(const SettingValues& group, const SettingHandle<int64_t>& session_timeout,
                          const SettingHandle<int64_t>& heartbeat_interval);
};

// The protocols that a feature level or a setting can turn off.
enum class OptionalProtocol : uint8_t { consumer, share, streams };

// Returns a group's own settings from the metadata image, with the node's values as defaults. `node` must outlive the
// result.
SettingValues group_setting_values(const MetadataImage& image, const SettingValues& node, std::string_view group);

// The context outlives the coordinators. `settings` and `image` are replaced when settings or metadata change.
struct GroupContext {
  GroupSettings settings;
  // If the node's settings are null, groups have no settings of their own.
  const SettingValues* node = nullptr;
  ImagePtr image;
  // This is the end offset of the last metadata image that created, deleted or expanded a topic, or changed ACLs. ACLs
  // count because they decide which topics a regular expression finds.
  Offset topics_changed{0};
  Entropy* entropy = nullptr;
  LogSink* sink = nullptr;
  TurnBudget* request_budget = nullptr;
  // Lists the topics that were created after the metadata offset `created_after`, the oldest first. Each comes with the
  // end offset of the image that created it.
  std::deque<std::pair<Offset, std::string>> created_topics = {};
  Offset created_after{0};
  // Counts the new generations of classic groups and the new epochs of other groups.
  uint64_t rebalance_count = 0;
  // No offsets or groups expire while the wall clock is not trusted.
  bool is_clock_trusted = true;

  // Charges the turn's request budget for work that depends on the size of a group rather than of the request. Once
  // that budget is spent, later requests wait for the next turn of the event loop.
  void spend(size_t work) const {
    if (request_budget != nullptr) request_budget->spend(static_cast<int64_t>(work));
  }
  // Advances `image` to the metadata that results from the delta.
  void apply(const MetadataDelta& delta);
  // Returns whether a protocol is enabled. Requests of a disabled protocol get UNSUPPORTED_VERSION before anything else
  // is checked.
  [[nodiscard]] bool serves(OptionalProtocol protocol) const;
  // Returns a hash that changes when one of these topics is created, deleted or expanded.
  [[nodiscard]] int64_t metadata_hash(const std::set<std::string_view>& topics) const;

  // Returns the settings of a group. The node's values apply where the group has none of its own.
  [[nodiscard]] SettingValues settings_of(std::string_view group) const;
  [[nodiscard]] GroupTimeouts consumer_timeouts(std::string_view group) const;
};

}  // namespace ottla
