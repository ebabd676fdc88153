// The table of all settings, and look-ups in it.
#include <algorithm>
#include <array>
#include <iterator>

#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/settings/row.h"

namespace ottla {
namespace setting_rows {
namespace {

constexpr Setting kSettings[] = {
// clang-format off
#include "core/foundation/model/settings/ottla.inc"
#include "core/foundation/model/settings/node_cluster.inc"
#include "core/foundation/model/settings/node_network.inc"
#include "core/foundation/model/settings/node_log.inc"
#include "core/foundation/model/settings/node_replication.inc"
#include "core/foundation/model/settings/node_groups.inc"
#include "core/foundation/model/settings/node_shares.inc"
#include "core/foundation/model/settings/node_transactions.inc"
#include "core/foundation/model/settings/node_tiers.inc"
#include "core/foundation/model/settings/security.inc"
#include "core/foundation/model/settings/topic.inc"
#include "core/foundation/model/settings/group.inc"
#include "core/foundation/model/settings/quota.inc"
#include "core/foundation/model/settings/clients.inc"
#include "core/foundation/model/settings/producer.inc"
#include "core/foundation/model/settings/consumer.inc"
    // clang-format on
};

}  // namespace
}  // namespace setting_rows

namespace {

using setting_rows::kSettings;

// Indexes of the rows, sorted by name for binary searches.
constexpr auto kByName = [] {
  std::array<uint16_t, std::size(kSettings)> order{};
  for (size_t i = 0; i < order.size(); ++i) order[i] = static_cast<uint16_t>(i);
  std::sort(order.begin(), order.end(), [](uint16_t a, uint16_t b) { return kSettings[a].name < kSettings[b].name; });
  return order;
}();

static_assert(
    [] {
      for (size_t i = 1; i < kByName.size(); ++i) {
        for (size_t j = i; j > 0 && kSettings[kByName[j - 1]].name == kSettings[kByName[i]].name; --j) {
          if ((kSettings[kByName[j - 1]].scopes & kSettings[kByName[i]].scopes) != 0) return false;
        }
      }
      return true;
    }(),
    "two rows of one scope have the same name");

}  // namespace

std::span<const Setting> all_settings() { return kSettings; }

const Setting* find_setting(SettingScope scope, std::string_view name) {
  auto at = std::lower_bound(kByName.begin(), kByName.end(), name,
                             [](uint16_t row, std::string_view n) { return kSettings[row].name < n; });
  for (; at != kByName.end() && kSettings[*at].name == name; ++at) {
    if (kSettings[*at].in(scope)) return &kSettings[*at];
  }
  return nullptr;
}

}  // namespace ottla
