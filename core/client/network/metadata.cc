#include "core/client/network/metadata.h"

#include <algorithm>
#include <utility>

#include "core/protocol/wire/messages/03_metadata.h"

namespace ottla {
namespace {

constexpr Duration kTopicErrorAgeMax = Duration::from_s(1);
// A topic that is being created appears soon. After so many quick attempts, they come at a longer interval.
constexpr uint64_t kQuickMissesMax = 20;
constexpr Duration kMissingTopicInterval = Duration::from_s(1);

}  // namespace

void ClientMetadata::add_topic(std::string_view topic) {
  const auto found = tracked_topics_.find(topic);
  if (found == tracked_topics_.end()) return track_new_topic(topic, Tracking::always);
  found->second = Tracking::always;
}

void ClientMetadata::need_topic(std::string_view topic) {
  if (tracked_topics_.contains(topic)) return;
  if (find(topic) == nullptr) return track_new_topic(topic, Tracking::while_it_exists);
  tracked_topics_.emplace(topic, Tracking::while_it_exists);
  ask_again_for_missing_topics();
}

void ClientMetadata::need_partition(const TopicPartition& partition) {
  need_topic(partition.topic);
  const ClientTopic* topic = find(partition.topic);
  if (topic == nullptr || topic->error != ErrorCode::none || find(partition) != nullptr) return;
  if (response_deadline_ > network_.now()) return;
  ask_again_at_ = std::min(ask_again_at_, last_response_at_ + kMissingTopicInterval);
}

void ClientMetadata::track_new_topic(std::string_view topic, Tracking tracking) {
  tracked_topics_.emplace(topic, tracking);
  misses_in_a_row_ = 0;
  stale_ = true;
  not_before_ = std::min(not_before_, network_.now());  // the backoff is only for retries
}

void ClientMetadata::ask_again_for_missing_topics() {
  stale_ |= misses_in_a_row_ <= kQuickMissesMax;
  ask_again_at_ = last_response_at_ + kMissingTopicInterval;
}

void ClientMetadata::forget_topic(std::string_view topic) {
  const auto found = tracked_topics_.find(topic);
  if (found != tracked_topics_.end() && found->second == Tracking::always) return refresh();
  remove_topic(topic);
}

void ClientMetadata::remove_topic(std::string_view topic) {
  if (const auto found = tracked_topics_.find(topic); found != tracked_topics_.end()) tracked_topics_.erase(found);
  if (const auto found = topics_.find(topic); found != topics_.end()) {
    names_.erase(found->second.id);
    topics_.erase(found);
  }
}

const ClientTopic* ClientMetadata::find(std::string_view topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second;
}

const std::string* ClientMetadata::name_of(const TopicId& id) const {
  const auto found = names_.find(id);
  return found == names_.end() ? nullptr : &found->second;
}

const ClientPartition* ClientMetadata::find(const TopicPartition& partition) const {
  const ClientTopic* topic = find(partition.topic);
  const auto index = static_cast<size_t>(partition.partition.value());
  return topic == nullptr || index >= topic->partitions.size() ? nullptr : &topic->partitions[index];
}

ErrorCode ClientMetadata::topic_error(std::string_view topic) {
  const ClientTopic* known = find(topic);
  if (known == nullptr || known->error == ErrorCode::none || is_retriable(known->error)) return ErrorCode::none;
  if (network_.now() < last_response_at_ + kTopicErrorAgeMax) return known->error;
  if (response_deadline_ <= network_.now()) refresh();
  return ErrorCode::none;
}

void ClientMetadata::tick() {
  // An unreachable leader may have been replaced. Metadata from right after its failure may still name it, but then the
  // next failed connection causes another refresh.
  if (std::exchange(last_failed_count_, network_.failed_count()) != network_.failed_count()) stale_ = true;
  if (std::min(expires_, ask_again_at_) <= network_.now()) stale_ = true;
  // The controller soon replaces an unresponsive leader. So metadata is refreshed every second, without waiting for the
  // old leader's request to time out.
  if (not_before_ + kUnresponsiveAfter <= network_.now() && network_.any_unresponsive()) stale_ = true;
  if (response_deadline_ > network_.now()) return;
  if (std::exchange(response_deadline_, Instant()) != Instant()) stale_ = true;
  if (!stale_ || not_before_ > network_.now()) return;
  if (const BrokerId broker = network_.any_ready_broker(); broker != kNoBroker) send_request(broker);
}

Instant ClientMetadata::next_deadline() const {
  if (response_deadline_ > network_.now()) return response_deadline_;
  const Instant due = std::min(expires_, ask_again_at_);
  if (!stale_ && network_.any_unresponsive()) return std::min(due, not_before_ + kUnresponsiveAfter);
  if (!stale_) return due;
  return not_before_ > network_.now() ? not_before_ : Instant::never();  // never: it waits for a connection
}

void ClientMetadata::send_request(BrokerId broker) {
  const auto version = network_.version_for<wire::MetadataRequest>(broker);
  if (!version) return;
  arena_.reset();
  wire::MetadataRequest request;
  const auto topics = arena_.array<wire::MetadataRequest::Topic>(tracked_topics_.size());
  size_t index = 0;
  for (const auto& [topic, tracking] : tracked_topics_) topics[index++].name = std::string_view(topic);
  request.topics = topics;
  request.allow_auto_topic_creation = options_.create_topics;
  const bool sent = network_.send(broker, request, *version,
                                  [this](const ClientResponse& raw_response) { on_response(raw_response); });
  response_deadline_ = sent ? network_.now() + kUnresponsiveAfter : Instant();
  stale_ = false;
  ask_again_at_ = Instant::never();
  not_before_ = network_.now() + options_.retry_backoff;
}

void ClientMetadata::on_response(const ClientResponse& raw_response) {
  response_deadline_ = Instant();
  wire::Arena arena;
  wire::MetadataResponse response;
  if (!raw_response.read(arena, response) || response.error_code != 0) {
    stale_ = true;
    ++failures_;
    return;
  }
  ++refreshes_;
  last_response_at_ = network_.now();
  expires_ = network_.now() + options_.age_max;
  cluster_id_ = response.cluster_id.or_empty().view();
  controller_ = BrokerId(response.controller_id);
  brokers_.clear();
  for (const auto& broker : response.brokers) {
    brokers_[BrokerId(broker.node_id)] = {std::string(broker.host.view()), static_cast<uint16_t>(broker.port)};
  }
  bool has_miss = false;
  bool awaits_missing_topic = false;
  for (const auto& received : response.topics) {
    const std::string_view name = received.name.or_empty();
    const auto tracked = tracked_topics_.find(name);
    if (tracked == tracked_topics_.end()) continue;
    ClientTopic& topic = topics_[std::string(name)];
    const bool same = topic.id == received.topic_id;
    if (!same) names_.erase(topic.id);
    topic.id = received.topic_id;
    topic.error = error_from_wire(received.error_code);
    if (topic.error != ErrorCode::none) ++failures_;
    if (topic.error == ErrorCode::unknown_topic_or_partition) {
      has_miss = true;
      awaits_missing_topic |= tracked->second == Tracking::always;
      if (tracked->second != Tracking::always) tracked_topics_.erase(tracked);
    } else if (topic.error != ErrorCode::none) {
      stale_ |= is_retriable(topic.error);
    }
    std::vector<ClientPartition> partitions(received.partitions.size());
    for (const auto& partition : received.partitions) {
      const auto index = static_cast<size_t>(partition.partition_index);
      if (index >= partitions.size()) continue;
      partitions[index] = {BrokerId(partition.leader_id), LeaderEpoch(partition.leader_epoch)};
      // The broker's metadata may be stale; then its leader epoch is lower than the cached one.
      if (same && index < topic.partitions.size() &&
          topic.partitions[index].leader_epoch > partitions[index].leader_epoch)
        partitions[index] = topic.partitions[index];
      if (partitions[index].leader == kNoBroker) {
        ++failures_;
        stale_ = true;
      }
    }
    topic.partitions = std::move(partitions);
    if (!topic.id.is_zero()) names_[topic.id] = name;
  }
  misses_in_a_row_ = has_miss ? misses_in_a_row_ + 1 : 0;
  if (awaits_missing_topic) ask_again_for_missing_topics();
  network_.set_brokers(brokers_);
}

}  // namespace ottla
