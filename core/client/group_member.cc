#include "core/client/group_member.h"

#include <algorithm>
#include <utility>

#include "core/client/chosen_partitions.h"
#include "core/client/classic_group_protocol.h"
#include "core/client/consumer_group_protocol.h"

namespace ottla {

GroupMember::GroupMember(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, MemberOptions options)
    : options_(std::move(options)), talk_(network, metadata, admin, options_), classic_(options_.classic) {
  for (const std::string& topic : options_.topics) metadata.want(topic);
  join();
}

void GroupMember::join() {
  if (protocol_ != nullptr) ended_.push_back(std::move(protocol_));
  me_ = Membership{.id = options_.id, .times_lost = me_.times_lost};
  if (options_.chooses) {
    protocol_ = std::make_unique<ChosenPartitions>(me_);
  } else if (classic_) {
    protocol_ = std::make_unique<ClassicGroupProtocol>(talk_, me_);
  } else {
    protocol_ = std::make_unique<ConsumerGroupProtocol>(talk_, me_);
  }
}

void GroupMember::has(MemberPartitions partitions) {
  if (partitions == me_.has) return;
  me_.has = std::move(partitions);
  protocol_->changed();
}

// --- What it reads

void GroupMember::choose(MemberPartitions partitions) {
  OTTLA_ASSERT(options_.chooses);
  for (const TopicPartition& partition : partitions) talk_.metadata.want(partition.topic);
  me_.assigned = std::move(partitions);
}

void GroupMember::subscribe(std::vector<std::string> topics) {
  pattern_.reset();
  next_look_ = Instant::never();
  if (topics == options_.topics) return;
  for (const std::string& topic : topics) talk_.metadata.want(topic);
  options_.topics = std::move(topics);
  std::exchange(options_.chooses, false) ? join() : protocol_->resubscribed();
}

void GroupMember::subscribe(Pattern pattern) {
  pattern_ = std::move(pattern);
  next_look_ = talk_.now();
}

void GroupMember::look_for_topics() {
  next_look_ = Instant::never();
  ++talk_.awaited;
  talk_.admin.call<wire::MetadataRequest, wire::MetadataResponse>(
      Duration::from_s(10),
      [](wire::MetadataRequest& request, wire::Arena&, wire::Version) {
        request.topics = wire::null;
        request.allow_auto_topic_creation = false;
      },
      [this](ErrorCode error, const wire::MetadataResponse& told) {
        --talk_.awaited;
        if (!pattern_) return;  // it has subscribed to names since
        if (error == ErrorCode::none) found(told);
        next_look_ = talk_.now() + (error == ErrorCode::none ? options_.pattern_refresh_interval : GroupTalk::kPause);
      });
}

void GroupMember::found(const wire::MetadataResponse& told) {
  std::vector<std::string> topics;
  for (const auto& topic : told.topics) {
    const std::string_view name = topic.name.or_empty();
    if (!topic.is_internal && pattern_->matches(name)) topics.emplace_back(name);
  }
  std::ranges::sort(topics);
  for (const std::string& topic : options_.topics) {
    if (!std::ranges::binary_search(topics, topic)) talk_.metadata.forget(topic);  // it is gone
  }
  std::optional<Pattern> pattern = std::move(pattern_);
  subscribe(std::move(topics));
  pattern_ = std::move(pattern);
}

void GroupMember::leave() { protocol_->leave(); }

void GroupMember::tick() {
  offsets_.tick();
  if (talk_.awaited == 0) ended_.clear();
  if (me_.refusal != ErrorCode::none) return;
  if (next_look_ <= talk_.now()) look_for_topics();
  if (protocol_->is_unknown()) {
    classic_ = true;
    join();
  }
  protocol_->tick();
}

Instant GroupMember::next_deadline() const {
  if (me_.refusal != ErrorCode::none) return offsets_.next_deadline();
  return std::min(
      {offsets_.next_deadline(), next_look_, protocol_->is_unknown() ? talk_.now() : protocol_->next_deadline()});
}

}  // namespace ottla
