#include "cluster/server/node/local/delayed_batches.h"

#include <utility>

namespace ottla {

void DelayedBatches::hold(BrokerId leader, ReplicationBatches& message, Instant now) {
  for (ReplicationBatches::Partition& partition : std::exchange(message.partitions, {})) {
    const StreamNumber stream = partition.stream.number;
    if (!partition.batches.empty()) {
      held_.push_back({now, leader, message.window, std::move(partition)});
      last_of_stream_[stream] = &held_.back();
    } else if (const auto last = last_of_stream_.find(stream); last != last_of_stream_.end()) {
      // No window limits these updates, so they get no entries of their own.
      ReplicationBatches::Partition& waiting = last->second->partition;
      partition.start = waiting.start;
      partition.batches = std::move(waiting.batches);
      waiting = std::move(partition);
    } else {
      message.partitions.push_back(std::move(partition));
    }
  }
}

void DelayedBatches::release(Instant sent_last, std::deque<PeerEvent>& events) {
  for (; !held_.empty() && held_.front().sent <= sent_last; held_.pop_front()) {
    Held& first = held_.front();
    const StreamNumber stream = first.partition.stream.number;
    if (last_of_stream_.at(stream) == &first) last_of_stream_.erase(stream);
    ReplicationBatches batches{.window = first.window, .partitions = {std::move(first.partition)}};
    events.push_back({first.leader, PeerMessage{.what = ReplicationMessage(std::move(batches))}});
  }
}

void DelayedBatches::drop_from(BrokerId leader) {
  std::erase_if(last_of_stream_, [&](const auto& entry) { return entry.second->leader == leader; });
  held_.remove_if([&](const Held& held) { return held.leader == leader; });
}

}  // namespace ottla
