// What a replica does for the other copies of its partition, as their leader or as a follower.
#include <algorithm>
#include <utility>

#include "core/replica/replica.h"

namespace ottla {

void Replica::update_role(const PartitionImage& image, bool is_new_epoch) {
  const PartitionIndex index = partition().partition;
  if (!leads() || image.replicas().size() == 1) {
    as_leader_.reset();
  } else {
    if (as_leader_ == nullptr) as_leader_ = std::make_unique<PartitionLeader>(context_.self, topic_id_, index);
    as_leader_->apply_image(image, min_isr_);
  }
  if (leads() || leader_ == kNoBroker) {
    as_follower_.reset();
  } else if (is_new_epoch || as_follower_ == nullptr) {
    as_follower_ = std::make_unique<PartitionFollower>(leader_, leader_epoch_, topic_id_, index);
  }
}

PartitionLeader::LocalState Replica::local_state() const {
  return {.ends = {.log_end = log_.log_end(), .synced_end = log_.synced_end()},
          .log_start = log_.log_start(),
          .high_watermark = high_watermark_,
          .persisted = log_.settings().persisted,
          .now = context_.now};
}

bool Replica::has_request_due() const {
  return as_follower_ != nullptr && ready() && as_follower_->next_deadline() <= context_.now;
}

void Replica::poll() {
  const bool resigns = as_leader_ != nullptr && state() == ReplicaState::failed;
  if (!ready() && !resigns) return;  // the log's notice comes here again
  Instant next = as_follower_ == nullptr ? Instant::never() : as_follower_->next_deadline();
  if (as_leader_ != nullptr) {
    if (resigns) next = as_leader_->resign(context_.now);
    if (!resigns) as_leader_->maybe_alter_isr(local_state(), context_.lag_max);
    if (auto request = as_leader_->take_request(context_.now))
      context_.alter_isr_requests.push_back(std::move(*request));
    if (!resigns) next = as_leader_->next_deadline(context_.lag_max);
  }
  if (next > context_.now) context_.next_deadline = std::min(context_.next_deadline, next);
}

// A log that loads gives notice when it is ready, and the follower is woken again.
PartitionLeader::Chunk Replica::next_chunk(BrokerId follower, ReplicationWindow window, size_t size_max) {
  if (as_leader_ == nullptr || !as_leader_->queued_in(follower, window)) return {};
  if (ready()) return as_leader_->next_chunk(follower, local_state(), log_, size_max);
  as_leader_->dequeue(follower);
  return {};
}

void Replica::on_progress(BrokerId follower, const ReplicationProgress::Partition& progress) {
  if (as_leader_ == nullptr || !ready()) return;
  const uint64_t confirmed = as_leader_->confirmed_question();
  if (!as_leader_->on_progress(follower, progress, local_state())) return;
  const Offset before = high_watermark_;
  advance();
  if (high_watermark_ > before || as_leader_->confirmed_question() > confirmed) return mark_changed();
  poll();  // the follower may join
}

uint64_t Replica::ask_whether_leading() {
  if (as_leader_ == nullptr) return 0;
  mark_changed();
  return as_leader_->ask_whether_leading();
}

void Replica::on_batches(BrokerId leader, const ReplicationBatches::Partition& data, Timestamp wall) {
  if (as_follower_ == nullptr || as_follower_->leader() != leader) return;
  if (!ready()) return as_follower_->on_disconnect(context_.now);
  mark_changed();
  if (!as_follower_->on_batches(data, log_, wall, context_.now)) return;
  follow_high_watermark(data.high_watermark);
  const Offset start = std::min(data.log_start, high_watermark_);
  if (start > log_.log_start() && log_.raise_log_start(start).ok()) context_.log_starts.push_back(number());
}

void Replica::on_response(BrokerId leader, const ReplicationResponse::Partition& response) {
  if (as_follower_ == nullptr || as_follower_->leader() != leader || !ready()) return;
  as_follower_->on_response(response, log_, context_.now);
  mark_changed();
}

void Replica::on_disconnect(BrokerId broker) {
  if (as_leader_ != nullptr) as_leader_->close(broker);
  if (as_follower_ == nullptr || as_follower_->leader() != broker) return;
  as_follower_->on_disconnect(context_.now);
  mark_changed();
}

void Replica::follow_high_watermark(Offset leaders) {
  const Offset end = std::min(leaders, log_.log_end());
  if (end <= high_watermark_) return;
  high_watermark_ = end;
  log_.high_watermark_rose(end);
}

}  // namespace ottla
