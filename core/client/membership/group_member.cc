#include "core/client/membership/group_member.h"

#include <algorithm>
#include <utility>

#include "core/client/membership/classic_group_protocol.h"
#include "core/client/membership/consumer_group_protocol.h"
#include "core/client/membership/manual_assignment.h"

namespace ottla {

GroupMember::GroupMember(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, MemberOptions options)
    : options_(std::move(options)), coordinator_(network, metadata, admin, options_), classic_(options_.classic) {
  for (const std::string& topic : options_.topics) metadata.add_topic(topic);
  join();
}

void GroupMember::join() {
  if (protocol_ != nullptr) ended_.push_back(std::move(protocol_));
  membership_ = Membership{.id = options_.id,
                           .instance = options_.instance ? options_.instance : options_.takeover_id,
                           .may_take_over = membership_.may_take_over,
                           .times_lost = membership_.times_lost};
  if (options_.manual_assignment) {
    protocol_ = std::make_unique<ManualAssignment>(membership_);
  } else if (classic_) {
    protocol_ = std::make_unique<ClassicGroupProtocol>(coordinator_, membership_);
  } else {
    protocol_ = std::make_unique<ConsumerGroupProtocol>(coordinator_, membership_);
  }
}

void GroupMember::set_owned(MemberPartitions partitions) {
  if (partitions == membership_.owned) return;
  membership_.owned = std::move(partitions);
  protocol_->on_owned_changed();
}

// --- Subscription and manual assignment

void GroupMember::assign(MemberPartitions partitions) {
  OTTLA_ASSERT(options_.manual_assignment);
  for (const TopicPartition& partition : partitions) coordinator_.metadata.add_topic(partition.topic);
  membership_.assigned = std::move(partitions);
}

void GroupMember::subscribe(std::vector<std::string> topics) {
  pattern_.reset();
  next_pattern_refresh_ = Instant::never();
  if (topics == options_.topics) return;
  for (const std::string& topic : topics) coordinator_.metadata.add_topic(topic);
  options_.topics = std::move(topics);
  std::exchange(options_.manual_assignment, false) ? join() : protocol_->on_subscription_changed();
}

void GroupMember::subscribe(Pattern pattern) {
  pattern_ = std::move(pattern);
  next_pattern_refresh_ = coordinator_.now();
}

void GroupMember::request_topics() {
  next_pattern_refresh_ = Instant::never();
  ++coordinator_.pending_responses;
  coordinator_.admin.call<wire::MetadataRequest, wire::MetadataResponse>(
      Duration::from_s(10),
      [](wire::MetadataRequest& request, wire::Arena&, wire::Version) {
        request.topics = wire::null;
        request.allow_auto_topic_creation = false;
      },
      [this](ErrorCode error, const wire::MetadataResponse& response) {
        --coordinator_.pending_responses;
        if (!pattern_) return;  // it has subscribed to names since
        if (error == ErrorCode::none) on_topics(response);
        next_pattern_refresh_ = coordinator_.now() + (error == ErrorCode::none ? options_.pattern_refresh_interval
                                                                               : coordinator_.retry_backoff());
      });
}

void GroupMember::on_topics(const wire::MetadataResponse& response) {
  std::vector<std::string> topics;
  for (const auto& topic : response.topics) {
    const std::string_view name = topic.name.or_empty();
    if (!(topic.is_internal && options_.pattern_excludes_internal) && pattern_->matches(name))
      topics.emplace_back(name);
  }
  std::ranges::sort(topics);
  for (const std::string& topic : options_.topics) {
    if (!std::ranges::binary_search(topics, topic)) coordinator_.metadata.remove_topic(topic);  // it was deleted
  }
  std::optional<Pattern> pattern = std::move(pattern_);
  subscribe(std::move(topics));
  pattern_ = std::move(pattern);
}

void GroupMember::leave() {
  options_.takeover_id.reset();  // a successor may have it when this member joins again
  protocol_->leave();
}

void GroupMember::tick() {
  offsets_.tick();
  if (coordinator_.pending_responses == 0) ended_.clear();
  if (membership_.fatal_error != ErrorCode::none) return;
  if (next_pattern_refresh_ <= coordinator_.now()) request_topics();
  if (protocol_->is_unsupported()) {
    if (!options_.may_fall_back) {
      membership_.fatal_error = ErrorCode::inconsistent_group_protocol;
      return;
    }
    classic_ = true;
    join();
  }
  protocol_->tick();
}

Instant GroupMember::next_deadline() const {
  if (membership_.fatal_error != ErrorCode::none) return offsets_.next_deadline();
  return std::min({offsets_.next_deadline(), next_pattern_refresh_,
                   protocol_->is_unsupported() ? coordinator_.now() : protocol_->next_deadline()});
}

}  // namespace ottla
