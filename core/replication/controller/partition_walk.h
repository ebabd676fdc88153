// Visits the partitions of the cluster for an operation, as many in one step as its budget allows.
#pragma once

#include <string>

#include "core/replication/controller/operation.h"

namespace ottla {

// Calls visit(topic, index, partition) for each partition of the topics that wants(topic) accepts, starting at the
// operation's cursor. Returns true after the last partition of the cluster. Otherwise the step's budget is used up, and
// the operation must return. Each call makes progress, however small the budget is.
template <class Wants, class Visit>
[[nodiscard]] bool walk_partitions(Operation& operation, const Wants& wants, const Visit& visit) {
  constexpr int64_t kLooksPerTopic = 4;
  OperationProgress::Cursor& cursor = operation.progress.cursor;
  const OperationProgress::Cursor from = std::exchange(cursor, {});
  operation.image.for_each_topic(
      [&](const TopicImage& topic) {
        operation.look_count += kLooksPerTopic;
        const size_t end = wants(topic) ? topic.partitions.size() : 0;
        size_t index = topic.name == from.topic ? from.index : 0;
        while (index < end) {
          visit(topic, PartitionIndex(static_cast<int32_t>(index)), topic.partitions[index]);
          ++index;
          ++operation.look_count;
          if (!operation.has_work_left()) break;
        }
        if (operation.has_work_left()) return true;
        // Appending a zero byte to a topic's name gives the smallest name that sorts after it.
        cursor = {.topic = index < end ? topic.name : topic.name + '\0', .index = index < end ? index : 0};
        operation.is_unfinished = true;
        return false;
      },
      from.topic);
  return !operation.is_unfinished;
}

}  // namespace ottla
