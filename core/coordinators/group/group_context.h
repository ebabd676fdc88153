// What the coordinators of one broker share.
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

// The session timeout and the heartbeat interval of a group.
struct GroupTimeouts {
  Duration session_timeout;
  Duration heartbeat_interval;
  bool is_interval_set = false;  // by the operator, so it also holds during a rebalance

  static GroupTimeouts of(const SettingValues& group, const SettingHandle<int64_t>& session_timeout,
                          const SettingHandle<int64_t>& heartbeat_interval);
};

// The protocols that a feature level or a setting can turn off.
enum class OptionalProtocol : uint8_t { consumer, share, streams };

// The values that the image has for a group, on top of the node's. `node` must outlive the result.
SettingValues group_setting_values(const MetadataImage& image, const SettingValues& node, std::string_view group);

// It outlives the coordinators. `settings` and `image` are replaced when settings or metadata change.
struct GroupContext {
  GroupSettings settings;
  const SettingValues* node = nullptr;  // without it groups have no settings of their own
  ImagePtr image;
  // The end of the image in which topics were last created, deleted or expanded, or in which ACLs changed. Those decide
  // which topics a regular expression finds.
  Offset topics_changed{0};
  Entropy* entropy = nullptr;
  LogSink* sink = nullptr;
  TurnBudget* request_budget = nullptr;
  // The topics that were created after the metadata offset `created_after`, the oldest first. Each comes with the end
  // offset of the image that created it.
  std::deque<std::pair<Offset, std::string>> created_topics = {};
  Offset created_after{0};
  uint64_t rebalance_count = 0;  // generations of classic groups, and epochs of the others
  bool is_clock_trusted = true;  // otherwise nothing expires

  // For work that depends on a group's size, and not on the request's. Later requests then wait for the next turn.
  void spend(size_t work) const {
    if (request_budget != nullptr) request_budget->spend(static_cast<int64_t>(work));
  }
  // Replaces `image` by the one after the delta.
  void apply(const MetadataDelta& delta);
  // If not, the protocol's requests get UNSUPPORTED_VERSION before anything else is checked.
  [[nodiscard]] bool serves(OptionalProtocol protocol) const;
  // Changes when one of these topics is created, deleted or expanded.
  [[nodiscard]] int64_t metadata_hash(const std::set<std::string_view>& topics) const;

  // The settings of the scope `group`: the group's own values, and the node's where it has none.
  [[nodiscard]] SettingValues settings_of(std::string_view group) const;
  // From the group's own settings; the node's where it has none.
  [[nodiscard]] GroupTimeouts consumer_timeouts(std::string_view group) const;
};

}  // namespace ottla
