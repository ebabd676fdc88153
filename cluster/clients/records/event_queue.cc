#include "cluster/clients/records/event_queue.h"

#include <algorithm>

#include "core/foundation/os/posix_clock.h"

namespace ottla {

void Events::add_text(std::string text) {
  if (!text.empty()) texts.emplace_back(tags.size(), std::make_shared<const std::string>(std::move(text)));
}

const char* Events::text(size_t index) const {
  const auto at = std::ranges::lower_bound(texts, index, {}, [](const auto& entry) { return entry.first; });
  return at == texts.end() || at->first != index ? "" : at->second->c_str();
}

bool Events::may_be_stored(size_t index) const { return std::ranges::binary_search(in_doubt, index); }

size_t EventQueue::reserve(size_t wanted) {
  const size_t before = reserved_.fetch_add(wanted);
  const size_t granted = std::min(wanted, limit_ - std::min(before, limit_));
  release(wanted - granted);
  return granted;
}

void EventQueue::add(uint64_t tag, ErrorCode code, std::string text, bool may_be_stored) {
  const std::lock_guard lock(mutex_);
  const bool was_empty = events_.tags.empty();
  events_.add_text(std::move(text));
  if (may_be_stored) events_.in_doubt.push_back(events_.tags.size());
  events_.tags.push_back(tag);
  events_.codes.push_back(static_cast<int32_t>(code));
  events_.partitions.push_back(-1);
  events_.offsets.push_back(-1);
  notify(was_empty);
}

void EventQueue::add(const std::vector<Delivery>& deliveries) {
  if (deliveries.empty()) return;
  const std::lock_guard lock(mutex_);
  const bool was_empty = events_.tags.empty();
  size_t at = events_.tags.size();
  events_.tags.resize(at + deliveries.size());
  events_.codes.resize(at + deliveries.size());
  events_.partitions.resize(at + deliveries.size());
  events_.offsets.resize(at + deliveries.size());
  for (const Delivery& delivery : deliveries) {
    events_.tags[at] = delivery.token;
    events_.codes[at] = static_cast<int32_t>(delivery.error);
    events_.partitions[at] = delivery.partition.value();
    events_.offsets[at] = delivery.offset.value();
    if (delivery.reason != nullptr) events_.texts.emplace_back(at, delivery.reason);
    if (delivery.may_be_stored) events_.in_doubt.push_back(at);
    ++at;
  }
  notify(was_empty);
}

void EventQueue::notify(bool was_empty) {
  if (!was_empty) return;
  added_.notify_all();
  if (wakeup_) wakeup_->set();
}

bool EventQueue::take(Events& events, Instant deadline) {
  events.clear();
  std::unique_lock lock(mutex_);
  if (events_.tags.empty()) {
    // The system would sleep for 50 microseconds even if the deadline has just passed.
    const auto left = time_until(deadline);
    if (left.count() == 0 || !added_.wait_for(lock, left, [&] { return !events_.tags.empty(); })) return false;
  }
  std::swap(events, events_);
  reserved_ -= events.tags.size();
  if (wakeup_) wakeup_->clear();
  return true;
}

int EventQueue::descriptor() {
  const std::lock_guard lock(mutex_);
  if (wakeup_) return wakeup_->descriptor();
  wakeup_ = os::Wakeup::open();
  if (!wakeup_) return -1;
  if (!events_.tags.empty()) wakeup_->set();
  return wakeup_->descriptor();
}

}  // namespace ottla
