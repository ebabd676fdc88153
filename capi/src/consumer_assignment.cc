// The C functions that control a consumer's assignment and positions: subscribe, assign, seek, pause.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "capi/src/client.h"
#include "capi/src/consumer.h"

using ottla::GroupConsumer;
using ottla::GroupReader;
using ottla::Offset;
using ottla::PartitionIndex;
using ottla::SharedClient;
using ottla::Timestamp;
using ottla::TopicPartition;
using ottla::capi::check_consumer;
using ottla::capi::start_consumer_operation;

namespace {

static_assert(static_cast<int>(GroupConsumer::Change::assigned) + 1 == OTTLA_PARTITION_ASSIGNED);
static_assert(static_cast<int>(GroupConsumer::Change::revoked) + 1 == OTTLA_PARTITION_REVOKED);
static_assert(static_cast<int>(GroupConsumer::Change::lost) + 1 == OTTLA_PARTITION_LOST);
static_assert(ottla::kOffsetLatest.ms() == OTTLA_TIMESTAMP_LATEST &&
              ottla::kOffsetEarliest.ms() == OTTLA_TIMESTAMP_EARLIEST);

// Calls act(reader), which returns a result without a value.
template <class Action>
ottla_error* with_consumer(ottla_consumer* consumer, const char* function, Action&& action) {
  if (ottla_error* error = check_consumer(consumer, function)) return error;
  return error_or_null(action(consumer->reader));
}

// Calls action(reader, partition), which returns a result without a value.
template <class Action>
ottla_error* with_consumer(ottla_consumer* consumer, const char* topic, int32_t partition, const char* function,
                           Action&& action) {
  if (topic == nullptr) return null_argument_error(function, "the topic");
  return with_consumer(consumer, function, [&](GroupReader& reader) {
    return action(reader, TopicPartition{topic, PartitionIndex(partition)});
  });
}

}  // namespace

ottla_error* ottla_consumer_create(ottla_client* client, const char* group, bool auto_commit,
                                   ottla_consumer** consumer) noexcept {
  if (ottla_error* error = clear_output(consumer, __func__, "the consumer")) return error;
  if (ottla_error* error = check(client, __func__)) return error;
  auto dedicated_client = SharedClient::start(client->settings.client());
  if (!dedicated_client.ok()) return fail(dedicated_client.error());
  GroupReader::Options options{.group = group == nullptr ? client->settings.default_group() : group, .topics = {}};
  options.is_manual = true;
  options.auto_commit = auto_commit;
  options.log = client->log;
  *consumer = new ottla_consumer(std::move(dedicated_client).value(), client->settings, std::move(options));
  return nullptr;
}

ottla_error* ottla_consumer_subscribe(ottla_consumer* consumer, size_t topic_count,
                                      const char* const* topics) noexcept {
  if (topics == nullptr || topic_count == 0) return null_argument_error(__func__, "the list of topics");
  std::vector<std::string> names;
  for (size_t at = 0; at < topic_count; ++at) {
    if (topics[at] == nullptr) return null_argument_error(__func__, "the name of a topic");
    names.emplace_back(topics[at]);
  }
  return with_consumer(consumer, __func__, [&](GroupReader& reader) { return reader.subscribe(std::move(names)); });
}

ottla_error* ottla_consumer_subscribe_pattern(ottla_consumer* consumer, const char* pattern) noexcept {
  if (pattern == nullptr) return null_argument_error(__func__, "the pattern");
  return with_consumer(consumer, __func__, [&](GroupReader& reader) { return reader.subscribe(std::string(pattern)); });
}

ottla_error* ottla_consumer_assign(ottla_consumer* consumer, size_t count, const char* const* topics,
                                   const int32_t* partitions) noexcept {
  if (count > 0 && (topics == nullptr || partitions == nullptr))
    return null_argument_error(__func__, "the list of partitions");
  ottla::MemberPartitions assignment;
  for (size_t at = 0; at < count; ++at) {
    if (topics[at] == nullptr) return null_argument_error(__func__, "the name of a topic");
    if (partitions[at] < 0) {
      return fail(ErrorCode::invalid_argument, std::string(__func__) + ": a partition must not be negative");
    }
    assignment.insert({topics[at], PartitionIndex(partitions[at])});
  }
  return with_consumer(consumer, __func__, [&](GroupReader& reader) { return reader.assign(std::move(assignment)); });
}

ottla_error* ottla_consumer_poll_rebalance(ottla_consumer* consumer, ottla_events** changes) noexcept {
  if (ottla_error* error = clear_output(changes, __func__, "the changes")) return error;
  if (ottla_error* error = check_consumer(consumer, __func__)) return error;
  auto polled = std::make_unique<ottla_events>();
  ottla::Events& events = polled->events;
  for (auto& [partition, change] : consumer->reader.poll_rebalance()) {
    events.add_text(partition.topic);
    events.tags.push_back(static_cast<uint64_t>(change) + 1);
    events.codes.push_back(OTTLA_ERROR_NONE);
    events.partitions.push_back(partition.partition.value());
    events.offsets.push_back(-1);
  }
  if (!events.tags.empty()) *changes = polled.release();
  return nullptr;
}

ottla_error* ottla_consumer_seek(ottla_consumer* consumer, const char* topic, int32_t partition,
                                 int64_t offset) noexcept {
  if (offset < 0) return fail(ErrorCode::invalid_argument, std::string(__func__) + ": an offset must not be negative");
  return with_consumer(consumer, topic, partition, __func__,
                       [&](GroupReader& reader, const TopicPartition& topic_partition) {
                         return reader.seek(topic_partition, Offset(offset));
                       });
}

ottla_error* ottla_consumer_seek_to_timestamp(ottla_consumer* consumer, const char* topic, int32_t partition,
                                              int64_t timestamp) noexcept {
  if (timestamp < OTTLA_TIMESTAMP_EARLIEST) {
    return fail(ErrorCode::invalid_argument,
                std::string(__func__) +
                    ": expects milliseconds since 1970, OTTLA_TIMESTAMP_EARLIEST or OTTLA_TIMESTAMP_LATEST");
  }
  return with_consumer(consumer, topic, partition, __func__,
                       [&](GroupReader& reader, const TopicPartition& topic_partition) {
                         return reader.seek(topic_partition, Timestamp::from_ms(timestamp));
                       });
}

ottla_error* ottla_consumer_pause(ottla_consumer* consumer, const char* topic, int32_t partition) noexcept {
  return with_consumer(
      consumer, topic, partition, __func__,
      [](GroupReader& reader, const TopicPartition& topic_partition) { return reader.pause(topic_partition, true); });
}

ottla_error* ottla_consumer_resume(ottla_consumer* consumer, const char* topic, int32_t partition) noexcept {
  return with_consumer(
      consumer, topic, partition, __func__,
      [](GroupReader& reader, const TopicPartition& topic_partition) { return reader.pause(topic_partition, false); });
}

ottla_error* ottla_consumer_position_async(ottla_consumer* consumer, const char* topic, int32_t partition,
                                           ottla_queue* queue, uint64_t tag) noexcept {
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  return start_consumer_operation(consumer, queue, tag, __func__, [&](auto waiter) {
    consumer->reader.find_position({topic, PartitionIndex(partition)}, std::move(waiter));
  });
}

ottla_error* ottla_consumer_commit_offset_async(ottla_consumer* consumer, const char* topic, int32_t partition,
                                                int64_t next_offset, ottla_queue* queue, uint64_t tag) noexcept {
  if (topic == nullptr) return null_argument_error(__func__, "the topic");
  if (next_offset < 0)
    return fail(ErrorCode::invalid_argument, std::string(__func__) + ": an offset must not be negative");
  return start_consumer_operation(consumer, queue, tag, __func__, [&](auto waiter) {
    consumer->reader.commit({topic, PartitionIndex(partition)}, Offset(next_offset), std::move(waiter));
  });
}
