#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "capi/src/batch.h"
#include "capi/src/client.h"
#include "capi/src/consumer.h"

using ottla::ErrorCode;
using ottla::GroupReader;
using ottla::Offset;
using ottla::PartitionIndex;
using ottla::SharedClient;
using ottla::capi::begin;
using ottla::capi::check;
using ottla::capi::fail;
using ottla::capi::missing;
using ottla::capi::refuse_closed;

std::function<void(const ottla::GroupConsumer::PollTimeout&)> ottla::capi::warn_of_absence(
    std::shared_ptr<CallbackSink> log, std::string group) {
  return [log = std::move(log), group = std::move(group)](const GroupConsumer::PollTimeout& absence) {
    constexpr std::string_view kWhat = "took no record for max.poll.interval.ms, so the group goes on without it";
    if (!absence.partition) return log->warn(kWhat, {{"group", group}});
    log->warn(kWhat, {{"group", group},
                      {"works_on_topic", absence.partition->topic},
                      {"partition", absence.partition->partition.value()},
                      {"offset", absence.offset.value()}});
  };
}

ottla_error* ottla_consumer_open(ottla_client* client, const char* group, size_t topic_count, const char* const* topics,
                                 bool follows, ottla_consumer** consumer) noexcept {
  if (consumer == nullptr) return missing(__func__, "the place for the consumer");
  *consumer = nullptr;
  if (ottla_error* error = check(client, __func__)) return error;
  if (group == nullptr) return missing(__func__, "the group");
  if (*group == '\0') return fail(ErrorCode::invalid_argument, std::string(__func__) + ": the group has no name");
  if (topics == nullptr || topic_count == 0) return missing(__func__, "the list of topics");
  GroupReader::Options options{.group = group, .topics = {}, .follows = follows};
  for (size_t at = 0; at < topic_count; ++at) {
    if (topics[at] == nullptr) return missing(__func__, "the name of a topic");
    options.topics.emplace_back(topics[at]);
  }
  // Fetches that wait for records must not hold up what else the program asks the brokers.
  auto own = SharedClient::start(client->settings.client());
  if (!own.ok()) return fail(own.error());
  options.on_poll_timeout = ottla::capi::warn_of_absence(client->log, group);
  *consumer = new ottla_consumer(std::move(own).value(), client->settings, std::move(options));
  return nullptr;
}

ottla_error* ottla_consumer_poll(ottla_consumer* consumer, int64_t wait_ms, ottla_batch** batch,
                                 bool* is_done) noexcept {
  if (batch == nullptr || is_done == nullptr) return missing(__func__, "the place for a result");
  *batch = nullptr;
  *is_done = false;
  if (ottla_error* error = check(consumer, __func__)) return error;
  const std::lock_guard lock(consumer->taking);
  if (consumer->closed) return refuse_closed(__func__);
  auto taken = std::make_unique<ottla_batch>();
  const auto outcome = consumer->reader.take(taken->columns, ottla::capi::deadline_after(wait_ms));
  if (!outcome.ok()) return fail(outcome.error());
  *is_done = *outcome == GroupReader::Outcome::end;
  if (*outcome == GroupReader::Outcome::records) *batch = taken.release();
  return nullptr;
}

ottla_error* ottla_consumer_is_assignment_valid(ottla_consumer* consumer, bool* keeps) noexcept {
  if (keeps == nullptr) return missing(__func__, "the place for the answer");
  *keeps = false;
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (consumer->closed) return refuse_closed(__func__);
  *keeps = consumer->reader.is_assignment_valid();
  return nullptr;
}

ottla_error* ottla_consumer_store_offset(ottla_consumer* consumer, const char* topic, int32_t partition,
                                 int64_t next) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (topic == nullptr) return missing(__func__, "the topic");
  if (consumer->closed) return refuse_closed(__func__);
  consumer->reader.done({topic, PartitionIndex(partition)}, Offset(next));
  return nullptr;
}

ottla_error* ottla_consumer_ack(ottla_consumer* consumer, const char* topic, int32_t partition,
                                   int64_t offset) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (topic == nullptr) return missing(__func__, "the topic");
  if (consumer->closed) return refuse_closed(__func__);
  consumer->reader.ack({topic, PartitionIndex(partition)}, Offset(offset));
  return nullptr;
}

ottla_error* ottla_consumer_mark_committed(ottla_consumer* consumer, const char* topic, int32_t partition,
                                      int64_t next) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (topic == nullptr) return missing(__func__, "the topic");
  if (consumer->closed) return refuse_closed(__func__);
  consumer->reader.mark_committed({topic, PartitionIndex(partition)}, Offset(next));
  return nullptr;
}

ottla_error* ottla_consumer_commit(ottla_consumer* consumer, int64_t wait_ms) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (consumer->closed) return refuse_closed(__func__);
  const auto committed = consumer->reader.commit(ottla::capi::deadline_after(wait_ms));
  return committed.ok() ? nullptr : fail(committed.error());
}

ottla_error* ottla_consumer_close(ottla_consumer* consumer) noexcept {
  if (ottla_error* error = check(consumer, __func__)) return error;
  if (consumer->closed.exchange(true)) return nullptr;
  const auto closed = consumer->reader.close(ottla::capi::deadline_after(ottla_consumer::kCloseMs));
  return closed.ok() ? nullptr : fail(closed.error());
}

ottla_error* ottla_consumer_notify_readable(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag) noexcept {
  return begin(consumer, queue, tag, __func__, [&](auto waiter) { consumer->reader.announce(std::move(waiter)); });
}

ottla_error* ottla_consumer_commit_async(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag) noexcept {
  return begin(consumer, queue, tag, __func__, [&](auto waiter) { consumer->reader.commit(std::move(waiter)); });
}

ottla_error* ottla_consumer_close_async(ottla_consumer* consumer, ottla_queue* queue, uint64_t tag) noexcept {
  return begin(consumer, queue, tag, __func__, [&](auto waiter) {
    consumer->closed = true;
    consumer->reader.close(std::move(waiter));
  });
}

void ottla_consumer_destroy(ottla_consumer* consumer) noexcept { ottla::capi::destroy(consumer, __func__); }
