// The part of a GroupReader for callers that steer it.
#include <utility>

#include "cluster/client/group_reader.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

constexpr Pattern::Bounds kPatternBounds{.text_size_max = limits::kPatternSizeMax,
                                         .program_size_max = limits::kPatternProgramMax,
                                         .depth_max = limits::kPatternDepthMax};
constexpr Duration kCommitTimeout = Duration::from_s(30);

ClientError not_assigned(const TopicPartition& partition) {
  return {ErrorCode::invalid_state, "this consumer does not have " + partition.text()};
}

}  // namespace

Result<void, ClientError> GroupReader::set_subscription_type(bool subscribe) {
  if (subscribe && group_.empty()) {
    return Failure(ClientError{ErrorCode::invalid_group_id, "only a member of a group can subscribe; name the group"});
  }
  if (subscribes_.value_or(subscribe) != subscribe) {
    return Failure(
        ClientError{ErrorCode::invalid_state, "a consumer subscribes or chooses its partitions itself, not both"});
  }
  subscribes_ = subscribe;
  return {};
}

Result<void, ClientError> GroupReader::subscribe(std::vector<std::string> topics) {
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(true));
  consumer_->subscribe(std::move(topics));
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::subscribe(const std::string& pattern) {
  auto compiled = Pattern::compile(pattern, kPatternBounds);
  if (!compiled.ok()) {
    return Failure(ClientError{ErrorCode::invalid_regular_expression,
                               "cannot read the expression " + pattern + ": " + compiled.error().text});
  }
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(true));
  consumer_->subscribe(std::move(compiled).value());
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::assign(MemberPartitions partitions) {
  const SharedClient::Locked client = client_->lock();
  OTTLA_TRY_DONE(set_subscription_type(false));
  consumer_->assign(std::move(partitions));
  client.wake();
  return {};
}

std::vector<GroupConsumer::PartitionChange> GroupReader::poll_rebalance() {
  const SharedClient::Locked client = client_->lock();
  return consumer_->poll_rebalance();
}

template <class Act>
Result<void, ClientError> GroupReader::with_partition(const TopicPartition& partition, Act&& act) {
  const SharedClient::Locked client = client_->lock();
  if (!act()) return Failure(not_assigned(partition));
  client.wake();
  return {};
}

Result<void, ClientError> GroupReader::seek(const TopicPartition& partition, Offset to) {
  return with_partition(partition, [&] { return consumer_->seek(partition, to); });
}

Result<void, ClientError> GroupReader::seek(const TopicPartition& partition, Timestamp to) {
  return with_partition(partition, [&] { return consumer_->seek(partition, to); });
}

Result<void, ClientError> GroupReader::pause(const TopicPartition& partition, bool pauses) {
  return with_partition(partition, [&] { return consumer_->pause(partition, pauses); });
}

// --- For callers that do not wait

void GroupReader::find_position(const TopicPartition& partition, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  position_waiters_.emplace_back(partition, std::move(waiter));
  report_positions();
  client.wake();
}

void GroupReader::report_positions() {
  std::erase_if(position_waiters_, [this](const auto& one) {
    const auto& [partition, waiter] = one;
    const auto& [queue, tag] = waiter;
    if (!consumer_->owns(partition)) {
      const ClientError error = not_assigned(partition);
      queue->add(tag, error.code, error.text);
      return true;
    }
    const std::optional<Offset> position = consumer_->position(partition);
    if (position) queue->add({Delivery{tag, ErrorCode::none, partition.partition, *position}});
    if (position) return true;
    const ConsumerError failure = consumer_->take_error();
    if (failure.code != ErrorCode::none) queue->add(tag, failure.code, failure.text);
    return failure.code != ErrorCode::none;
  });
}

void GroupReader::commit(const TopicPartition& partition, Offset next, Waiter waiter) {
  const SharedClient::Locked client = client_->lock();
  consumer_->commit({{partition, next}}, kCommitTimeout, [waiter = std::move(waiter), group = group_](ErrorCode error) {
    waiter.first->add(waiter.second, error, error == ErrorCode::none ? std::string() : commit_error_text(group, error));
  });
  client.wake();
}

}  // namespace ottla
