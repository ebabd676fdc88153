// The memory of all group and transaction coordinators of a node: MemoryShare::coordinators.
//
// Hard state is charged by its TimelineMaps, to the user who has made it. The runtime measures by how much a write makes
// it grow, and undoes the write at the limit. Soft state holds a CoordinatorMemory::Charge. A load is never refused.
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
  creation,  // a new group or transactional id
  progress,  // members, commits and transactions of those that exist
  deletion,  // a record that a deletion needs
};

// A user's groups and transactional ids count separately, because all anonymous clients are one user.
enum class StateKind : uint8_t { groups, transactions };

// What the users hold in one coordinator, by their names. That of anonymous clients is empty.
inline constexpr size_t kOwnerSizeMax = 100;  // a longer name is cut
struct Holding {
  size_t size = 0;
  size_t loaded_size = 0;  // when the coordinator began to serve
};
using Holdings = std::map<std::string, Holding, std::less<>>;

class CoordinatorMemory {
 public:
  // It is released when it is destroyed. The memory outlives it.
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

  // The holdings count until they are removed.
  void add(const Holdings& holdings, StateKind kind) { coordinators_.emplace_back(&holdings, kind); }
  void remove(const Holdings& holdings);

  // `user` is empty for what a coordinator does by itself. `size` has not been charged yet, and will be soft state.
  [[nodiscard]] bool has_room(StateGrowth growth, StateKind kind, std::optional<std::string_view> user,
                              size_t size = 0) const;
  // A write that replaces a value needs memory too, until it is committed.
  [[nodiscard]] bool has_room_for_uncommitted() const {
    return uncommitted.size() <= size_max / 8 || all.size() <= size_max;
  }
  // A node may take over more than its limit. Those groups still get room for their progress.
  void on_loaded() { loaded_size_ = all.size(); }
  [[nodiscard]] Holder largest_holder() const;

  size_t size_max = SIZE_MAX;
  MemoryAccount all;
  MemoryAccount uncommitted{&all};  // previous values, which a rollback would restore

 private:
  MemoryAccount soft_{&all};
  Holdings soft_holdings_;
  std::vector<std::pair<const Holdings*, StateKind>> coordinators_{{&soft_holdings_, StateKind::groups}};
  size_t loaded_size_ = 0;
};

}  // namespace ottla
