#include "core/broker/registry/user_shares.h"

#include <algorithm>

#include "core/foundation/model/limits/registry.h"

namespace ottla {

bool UserShares::Place::take(UserShares& shares, const std::string& user, size_t size) {
  leave();
  const auto found = shares.users_.find(user);
  const Use own = found == shares.users_.end() ? Use() : found->second;
  const size_t counted = std::min(size, shares.size_max_ / 2);
  if (shares.is_too_large(size) || own.count + shares.total_.count >= limits::kRegistryRequestsMax ||
      own.size + shares.total_.size + counted > shares.size_max_) {
    return false;
  }
  shares_ = &shares;
  user_ = shares.users_.try_emplace(found, user);
  size_ = size;
  for (Use* use : {&user_->second, &shares.total_}) *use = {use->count + 1, use->size + counted};
  shares.memory_size_ += size;
  return true;
}

void UserShares::Place::leave() {
  if (shares_ == nullptr) return;
  const size_t counted = std::min(size_, shares_->size_max_ / 2);
  for (Use* use : {&user_->second, &shares_->total_}) *use = {use->count - 1, use->size - counted};
  shares_->memory_size_ -= size_;
  if (user_->second.count == 0) shares_->users_.erase(user_);
  shares_ = nullptr;
}

}  // namespace ottla
