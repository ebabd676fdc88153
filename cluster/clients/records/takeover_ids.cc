#include "cluster/clients/records/takeover_ids.h"

#include <algorithm>

#include "core/client/producer/partitioner.h"

namespace ottla {
namespace {

constexpr size_t kInstanceIdSizeMax = 249;  // as in Kafka's clients

// A classic group gives a returning static member its old partitions, whatever it subscribes to. So the id depends on
// the topics.
std::string takeover_id_of(const std::string& transactional_id, std::vector<std::string> topics) {
  std::ranges::sort(topics);
  std::string names;
  for (const std::string& topic : topics) names.append(topic).append(",");
  return transactional_id + "-" + std::to_string(static_cast<uint32_t>(murmur2(BytesView::of(names))));
}

}  // namespace

TakeoverIds::Held TakeoverIds::add_producer(std::string transactional_id) {
  const std::lock_guard lock(mutex_);
  std::erase_if(producers_, [](const auto& producer) { return producer.expired(); });
  Held id = std::make_shared<const std::string>(std::move(transactional_id));
  producers_.emplace_back(id);
  return id;
}

TakeoverIds::Held TakeoverIds::add_consumer(const std::string& group, const std::vector<std::string>& topics) {
  const std::lock_guard lock(mutex_);
  std::erase_if(consumers_, [](const auto& entry) { return entry.second.expired(); });
  for (auto newest = producers_.rbegin(); newest != producers_.rend(); ++newest) {
    const Held producer = newest->lock();
    if (producer == nullptr) continue;
    Held id = std::make_shared<const std::string>(takeover_id_of(*producer, topics));
    if (id->size() <= kInstanceIdSizeMax && consumers_.try_emplace({group, *id}, id).second) return id;
  }
  return nullptr;
}

}  // namespace ottla
