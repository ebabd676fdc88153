// Counts the bytes that a holder keeps in memory. An account is part of its parent: a connection's of its user's, and
// that of the node's. Only one thread may use the accounts of a tree.
#pragma once

#include <cstddef>

namespace ottla {

class MemoryAccount {
 public:
  // The parent outlives this account.
  explicit MemoryAccount(MemoryAccount* parent = nullptr) : parent_(parent) {}
  ~MemoryAccount() { release(size_); }
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  void charge(size_t size) {
    for (MemoryAccount* at = this; at != nullptr; at = at->parent_) at->size_ += size;
  }
  void release(size_t size) { charge(0 - size); }
  // For an account without children.
  void set(size_t size) {
    if (size != size_) charge(size - size_);
  }
  // The charges go with the account.
  void set_parent(MemoryAccount* parent) {
    if (parent_ != nullptr) parent_->release(size_);
    parent_ = parent;
    if (parent_ != nullptr) parent_->charge(size_);
  }

  [[nodiscard]] size_t size() const { return size_; }

 private:
  MemoryAccount* parent_;
  size_t size_ = 0;
};

}  // namespace ottla
