#include "core/replication/state_machine/coordinator_memory.h"

#include <algorithm>

namespace ottla {
namespace {

// The multiples of the free memory. A single user creates state up to 3/4 of the share, and grows it up to 15/16.
constexpr size_t kCreationFactor = 3;
constexpr size_t kProgressFactor = 15;
// Each load raises the limit, up to this multiple of the share.
constexpr size_t kOverloadFactorMax = 3;

}  // namespace

CoordinatorMemory::Charge::Charge(CoordinatorMemory& memory, size_t size, std::string_view user) : size_(size) {
  if (size == 0) return;
  memory_ = &memory;
  user = user.substr(0, kOwnerSizeMax);
  owner_ = memory.soft_holdings_.find(user);
  if (owner_ == memory.soft_holdings_.end()) owner_ = memory.soft_holdings_.emplace(user, Holding()).first;
  owner_->second.size += size;
  memory.soft_.charge(size);
}

CoordinatorMemory::Charge::~Charge() {
  if (memory_ == nullptr) return;
  memory_->soft_.release(size_);
  if ((owner_->second.size -= size_) == 0) memory_->soft_holdings_.erase(owner_);
}

void CoordinatorMemory::remove(const Holdings& holdings) {
  std::erase_if(coordinators_, [&](const auto& each) { return each.first == &holdings; });
}

// A load leaves an eighth of the share free, and for progress it does not count as the user's. So a failover stops
// nothing that exists.
bool CoordinatorMemory::has_room(StateGrowth growth, StateKind kind, std::optional<std::string_view> user,
                                 size_t size) const {
  if (growth == StateGrowth::deletion) return true;
  const bool creates = growth == StateGrowth::creation;
  const size_t after_load = loaded_size_ + size_max / 8;
  const size_t limit = after_load <= size_max ? size_max : std::min(after_load, size_max * kOverloadFactorMax);
  const size_t factor = creates ? kCreationFactor : kProgressFactor;
  const size_t used = all.size() - uncommitted.size() + size;
  if (used > limit) return false;
  if (!user.has_value() || used / factor <= limit - used) return true;
  size_t held = size;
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
