#include "core/state_machine/coordinator_memory.h"

#include <algorithm>

namespace ottla {
namespace {

// The multiples of the free memory. A single user creates state up to 3/4 of the share, and grows it up to 15/16.
constexpr size_t kCreationFactor = 3;
constexpr size_t kProgressFactor = 15;

}  // namespace

void CoordinatorMemory::remove(const Holdings& holdings) {
  std::erase_if(coordinators_, [&](const auto& each) { return each.first == &holdings; });
}

// For progress, what was loaded counts neither as the user's nor against the room. So a failover stops nothing that
// exists. Soft state has no owner, so it counts as that of each user who wants more of it.
bool CoordinatorMemory::has_room(StateGrowth growth, StateKind kind, std::optional<std::string_view> user,
                                 size_t size) const {
  if (growth == StateGrowth::deletion) return true;
  const bool creates = growth == StateGrowth::creation;
  const size_t limit = creates ? size_max : std::max(size_max, loaded_size_ + size_max / 8);
  const size_t factor = creates ? kCreationFactor : kProgressFactor;
  const size_t used = all.size() - uncommitted.size() + size;
  if (used > limit) return false;
  if (!user.has_value() || used / factor <= limit - used) return true;
  size_t held = size == 0 ? 0 : soft_.size() + size;
  for (const auto& [holdings, of_kind] : coordinators_) {
    const auto found = of_kind == kind ? holdings->find(*user) : holdings->end();
    if (found == holdings->end()) continue;
    held += found->second.size - (creates ? 0 : std::min(found->second.size, found->second.loaded_size));
  }
  return held / factor <= limit - used;
}

CoordinatorMemory::Holder CoordinatorMemory::largest_holder() const {
  std::map<std::pair<std::string_view, StateKind>, size_t> sizes;
  for (const auto& [holdings, kind] : coordinators_) {
    for (const auto& [user, holding] : *holdings) sizes[{user, kind}] += holding.size;
  }
  const auto most = std::ranges::max_element(sizes, {}, [](const auto& each) { return each.second; });
  return most == sizes.end() ? Holder() : Holder{std::string(most->first.first), most->first.second, most->second};
}

}  // namespace ottla
