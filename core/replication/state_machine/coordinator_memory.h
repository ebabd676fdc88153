// Accounts for the memory of all group and transaction coordinators of a node (MemoryShare::coordinators).
//
// TimelineMaps charge hard state to the user who created it. The runtime measures how much a write makes that state
// grow, and undoes a write that exceeds the limit. Soft state holds a CoordinatorMemory::Charge. Loading a partition is
// never refused.
//
// There is one rule: a user may hold only a multiple of what is still free. So the user who holds most is refused first,
// and some memory stays free for the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/memory_account.h"

namespace ottla {

enum class StateGrowth : uint8_t {
  // The write creates a group or a transactional id.
  creation,
  // The write adds members, commits or transactions to an existing group or transactional id.
  progress,
  // The write is part of a deletion, and is never refused.
  deletion,
};

// A user's groups and transactional ids count separately, because all anonymous clients are one user.
enum class StateKind : uint8_t { groups, transactions };

// Holdings maps each user's name to the memory that the user holds in one coordinator. Anonymous clients have the empty
// name.
// A name that is longer than kOwnerSizeMax is truncated.
inline constexpr size_t kOwnerSizeMax = 100;
struct Holding {
  size_t size = 0;
  // The memory that the user held when the coordinator finished loading.
  size_t loaded_size = 0;
};
using Holdings = std::map<std::string, Holding, std::less<>>;

class CoordinatorMemory {
 public:
  // A charge is released when it is destroyed. The CoordinatorMemory must outlive it.
  class Charge {
   public:
    Charge() = default;
    Charge(CoordinatorMemory& memory, size_t size, std::string_view user = {});
    Charge(Charge&& other) noexcept
        : memory_(std::exchange(other.memory_, nullptr)), owner_(other.owner_), size_(other.size_) {}
    Charge& operator=(Charge other) noexcept {
      std::swap(memory_, other.memory_);
      std::swap(owner_, other.owner_);
      std::swap(size_, other.size_);
      return *this;
    }
    ~Charge();
    [[nodiscard]] size_t size() const { return size_; }

   private:
    CoordinatorMemory* memory_ = nullptr;
    Holdings::iterator owner_;
    size_t size_ = 0;
  };
  struct Holder {
    std::string user;
    StateKind kind = StateKind::groups;
    size_t size = 0;
  };

  // Registers a coordinator's holdings, which count against the limit until remove() is called.
  void add(const Holdings& holdings, StateKind kind) { coordinators_.emplace_back(&holdings, kind); }
  void remove(const Holdings& holdings);

  // `user` is unset for what a coordinator does by itself. `size` is additional soft state that has not been charged
  // yet.
  [[nodiscard]] bool has_room(StateGrowth growth, StateKind kind, std::optional<std::string_view> user,
                              size_t size = 0) const;
  // Whether there is room for more old values. A write that replaces a value keeps the old one until it is committed.
  [[nodiscard]] bool has_room_for_uncommitted() const {
    return uncommitted.size() <= size_max / 8 || all.size() <= size_max;
  }
  // After a failover, a node may load more state than its limit allows. This call raises the limit, so that the loaded
  // groups can still make progress.
  void on_loaded() { loaded_size_ = all.size(); }
  [[nodiscard]] Holder largest_holder() const;

  size_t size_max = SIZE_MAX;
  MemoryAccount all;
  // This account holds the previous values that a rollback would restore.
  MemoryAccount uncommitted{&all};

 private:
  MemoryAccount soft_{&all};
  Holdings soft_holdings_;
  std::vector<std::pair<const Holdings*, StateKind>> coordinators_{{&soft_holdings_, StateKind::groups}};
  size_t loaded_size_ = 0;
};

}  // namespace ottla
