#include "cluster/server/faults/registry.h"

#include <utility>

#include "cluster/clients/admin/error.h"
#include "core/foundation/model/limits/local_clusters.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {

admin::Fields Fault::fields() const {
  return {{"id", id},
          {"timeMs", time.ms()},
          {"active", is_active},
          {"hits", hits == nullptr ? admin::Json() : hits->load()},
          {"description", description}};
}

Fault& Registry::insert(Fault fault) {
  fault.id = ++last_id_;
  fault.time = wall_now();
  return faults_.emplace(last_id_, std::move(fault)).first->second;
}

void Registry::retire(FaultId id) {
  ended_.push_back(id);
  if (ended_.size() <= limits::kFaultHistoryMax) return;
  faults_.erase(ended_.front());
  ended_.pop_front();
}

Fault Registry::add(Fault fault) {
  const std::lock_guard lock(mutex_);
  if (const auto same = keys_.find(fault.key); same != keys_.end())
    throw admin::Error(ErrorCode::invalid_state, faults_.at(same->second).description + " already");
  if (faults_.size() - ended_.size() >= limits::kFaultsMax) {
    throw admin::Error(ErrorCode::out_of_resources,
                       "a cluster can have " + std::to_string(limits::kFaultsMax) + " faults at a time; heal some");
  }
  Fault& added = insert(std::move(fault));
  added.is_active = true;
  if (!added.key.empty()) keys_[added.key] = added.id;
  return added;
}

Fault Registry::note(std::string description) {
  const std::lock_guard lock(mutex_);
  Fault noted = insert({.description = std::move(description)});
  retire(noted.id);
  return noted;
}

std::optional<Fault> Registry::take(FaultId id) {
  const std::lock_guard lock(mutex_);
  const auto found = faults_.find(id);
  if (found == faults_.end() || !std::exchange(found->second.is_active, false)) return std::nullopt;
  Fault taken = found->second;
  found->second.undo = nullptr;
  keys_.erase(taken.key);
  retire(id);
  return taken;
}

FaultId Registry::find_key(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = keys_.find(key);
  return found == keys_.end() ? 0 : found->second;
}

std::optional<Fault> Registry::find(FaultId id) const {
  const std::lock_guard lock(mutex_);
  const auto found = faults_.find(id);
  return found == faults_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<Fault> Registry::active(FaultId after) const {
  std::vector<Fault> all = history(after);
  std::erase_if(all, [](const Fault& fault) { return !fault.is_active; });
  return all;
}

std::vector<Fault> Registry::history(FaultId after) const {
  const std::lock_guard lock(mutex_);
  std::vector<Fault> all;
  for (auto at = faults_.upper_bound(after); at != faults_.end(); ++at) all.push_back(at->second);
  return all;
}

FaultId Registry::last_id() const {
  const std::lock_guard lock(mutex_);
  return last_id_;
}

}  // namespace ottla::faults
