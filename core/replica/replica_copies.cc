// What a replica does for the other copies of its partition, as their leader or as a follower.
#include <algorithm>
#include <utility>

#include "core/replica/replica.h"

namespace ottla {

void Replica::take_copies(const PartitionImage& image, bool is_new_epoch) {
  const PartitionIndex index = partition().partition;
  if (!leads() || image.replicas().size() == 1) {
    leading_.reset();
  } else {
    if (leading_ == nullptr) leading_ = std::make_unique<Leading>(context_.self, topic_id_, index);
    leading_->take_image(image, min_in_sync_);
  }
  if (leads() || leader_ == kNoBroker) {
    following_.reset();
  } else if (is_new_epoch || following_ == nullptr) {
    following_ = std::make_unique<Following>(leader_, leader_epoch_, topic_id_, index);
  }
}

Leading::Own Replica::own() const {
  return {.ends = {.log_end = log_.log_end(), .synced_end = log_.synced_end()},
          .log_start = log_.log_start(),
          .high_watermark = high_watermark_,
          .persisted = log_.settings().persisted,
          .now = context_.now};
}

bool Replica::has_question() const {
  return following_ != nullptr && ready() && following_->next_look() <= context_.now;
}

void Replica::look() {
  const bool resigns = leading_ != nullptr && state() == ReplicaState::failed;
  if (!ready() && !resigns) return;  // the log's notice comes here again
  Instant next = following_ == nullptr ? Instant::never() : following_->next_look();
  if (leading_ != nullptr) {
    if (resigns) next = leading_->resign(context_.now);
    if (!resigns) leading_->maybe_alter_isr(own(), context_.lag_max);
    if (auto request = leading_->take_request(context_.now)) context_.in_sync_requests.push_back(std::move(*request));
    if (!resigns) next = leading_->next_look(context_.lag_max);
  }
  if (next > context_.now) context_.next_look = std::min(context_.next_look, next);
}

// A log that loads gives notice when it is ready, and the follower is woken again.
Leading::Piece Replica::next_piece(BrokerId follower, ReplicationWindow window, size_t size_max) {
  if (leading_ == nullptr || !leading_->waits_in(follower, window)) return {};
  if (ready()) return leading_->next_piece(follower, own(), log_, size_max);
  leading_->wake_later(follower);
  return {};
}

void Replica::heard(BrokerId follower, const ReplicationProgress::Partition& progress) {
  if (leading_ == nullptr || !ready()) return;
  const uint64_t confirmed = leading_->confirmed_question();
  if (!leading_->heard(follower, progress, own())) return;
  const Offset before = high_watermark_;
  advance();
  if (high_watermark_ > before || leading_->confirmed_question() > confirmed) return mark_moved();
  look();  // the follower may join
}

uint64_t Replica::ask_whether_leading() {
  if (leading_ == nullptr) return 0;
  mark_moved();
  return leading_->ask_whether_leading();
}

void Replica::take(BrokerId leader, const ReplicationBatches::Partition& copied, Timestamp wall) {
  if (following_ == nullptr || following_->leader() != leader) return;
  if (!ready()) return following_->lost(context_.now);
  mark_moved();
  if (!following_->take(copied, log_, wall, context_.now)) return;
  follow_high_watermark(copied.high_watermark);
  const Offset start = std::min(copied.log_start, high_watermark_);
  if (start > log_.log_start() && log_.raise_log_start(start).ok()) context_.log_starts.push_back(number());
}

void Replica::answered(BrokerId leader, const ReplicationResponse::Partition& answer) {
  if (following_ == nullptr || following_->leader() != leader || !ready()) return;
  following_->answered(answer, log_, context_.now);
  mark_moved();
}

void Replica::lost_link(BrokerId broker) {
  if (leading_ != nullptr) leading_->close(broker);
  if (following_ == nullptr || following_->leader() != broker) return;
  following_->lost(context_.now);
  mark_moved();
}

void Replica::follow_high_watermark(Offset leaders) {
  const Offset end = std::min(leaders, log_.log_end());
  if (end <= high_watermark_) return;
  high_watermark_ = end;
  log_.high_watermark_rose(end);
}

}  // namespace ottla
