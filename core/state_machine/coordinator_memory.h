// The memory of all group and transaction coordinators of a node: MemoryShare::coordinators.
//
// Hard state is charged by its TimelineMaps. The runtime measures by how much a write makes it grow, and undoes the
// write if there is no room. Soft state holds a CoordinatorMemory::Charge. A load is never refused.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "core/base/memory_account.h"

namespace ottla {

// What makes the state grow. Each kind leaves room for the later ones.
enum class StateGrowth : uint8_t {
  creation,  // a new group or transactional id
  addition,  // a new member or subscription in a group that exists
  progress,  // commits, rebalances and transactions of those that exist
  deletion,  // a record that a deletion needs
};

class CoordinatorMemory {
 public:
  // It is released when it is destroyed. The memory outlives it.
  class Charge {
   public:
    Charge() = default;
    Charge(CoordinatorMemory& memory, size_t size) : account_(&memory.all), size_(size) { account_->charge(size); }
    Charge(Charge&& other) noexcept : account_(std::exchange(other.account_, nullptr)), size_(other.size_) {}
    Charge& operator=(Charge other) noexcept {
      std::swap(account_, other.account_);
      std::swap(size_, other.size_);
      return *this;
    }
    ~Charge() {
      if (account_ != nullptr) account_->release(size_);
    }
    [[nodiscard]] size_t size() const { return size_; }

   private:
    MemoryAccount* account_ = nullptr;
    size_t size_ = 0;
  };

  // `size` is what has not been charged yet.
  [[nodiscard]] bool has_room(StateGrowth growth, size_t size = 0) const {
    const size_t wanted = all.size() - uncommitted.size() + size;
    if (growth == StateGrowth::creation) return wanted <= 6 * eighth();
    if (growth == StateGrowth::addition) return wanted <= 7 * eighth();
    return growth == StateGrowth::deletion || wanted <= std::max(size_max, loaded_size_ + eighth());
  }
  // A write that replaces a value needs memory too, until it is committed.
  [[nodiscard]] bool has_room_for_uncommitted() const {
    return uncommitted.size() <= eighth() || all.size() <= size_max;
  }
  // A node may take over more than its limit. Those groups still get room for their progress.
  void on_loaded() { loaded_size_ = all.size(); }

  size_t size_max = SIZE_MAX;
  MemoryAccount all;
  MemoryAccount uncommitted{&all};  // previous values, which a rollback would restore

 private:
  [[nodiscard]] size_t eighth() const { return size_max / 8; }

  size_t loaded_size_ = 0;
};

}  // namespace ottla
