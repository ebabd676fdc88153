#include "core/client/admin.h"

#include <algorithm>

#include "core/client/partitions_by_topic.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/21_delete_records.h"
#include "core/protocol/wire/messages/23_offset_for_leader_epoch.h"
#include "core/protocol/wire/messages/32_describe_configs.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"
#include "core/protocol/wire/messages/75_describe_topic_partitions.h"

namespace ottla {

namespace {

int32_t ms_of(Duration duration) { return static_cast<int32_t>(std::clamp<int64_t>(duration.ms(), 0, INT32_MAX)); }

// Read-only requests that every broker serves from its metadata.
bool is_served_by_any_broker(const wire::Message& message) {
  constexpr int16_t kReadOnlyApis[] = {wire::MetadataRequest::kApi.key, wire::FindCoordinatorRequest::kApi.key,
                                       wire::DescribeConfigsRequest::kApi.key, wire::DescribeClusterRequest::kApi.key,
                                       wire::DescribeTopicPartitionsRequest::kApi.key};
  return std::ranges::find(kReadOnlyApis, message.key) != std::end(kReadOnlyApis);
}

// The non-retriable error of looking up the request's leader or coordinator; `none` if there is none.
ErrorCode lookup_error_of(const ClientTarget& to, ClientMetadata& metadata,
                          const std::map<CoordinatorKey, ErrorCode>& lookup_errors) {
  if (const auto* partition = std::get_if<TopicPartition>(&to)) return metadata.topic_error(partition->topic);
  const auto* on_channel = std::get_if<CoordinatorChannel>(&to);
  const auto* key = on_channel != nullptr ? &on_channel->key : std::get_if<CoordinatorKey>(&to);
  const auto found = key == nullptr ? lookup_errors.end() : lookup_errors.find(*key);
  return found == lookup_errors.end() ? ErrorCode::none : found->second;
}

// The only partition of a response; null if it has another number of them.
template <class Response>
const typename Response::Partition* only_partition(const Response& response) {
  if (response.topics.size() != 1 || response.topics[0].partitions.size() != 1) return nullptr;
  return &response.topics[0].partitions[0];
}

}  // namespace

template <class Request, class Response, class Outcome, class Build, class Read>
void ClientAdmin::send_with_retries(std::optional<TopicPartition> partition, Duration timeout, Build build, Read read,
                                    std::function<void(const Outcome&)> done) {
  if (partition) metadata_.need_topic(partition->topic);
  auto send = [this, build = std::move(build), read = std::move(read), done](BrokerId broker, TaskIterator task) {
    const auto version = network_.version_for<Request>(broker);
    if (!version) return false;
    wire::Arena arena;
    Request request;
    build(request, arena, *version);
    return network_.send(broker, request, *version, [this, task, read, done](const ClientResponse& raw_response) {
      wire::Arena memory;
      Response response;
      Outcome outcome;
      outcome.error = raw_response.error == ErrorCode::none ? ErrorCode::malformed : raw_response.error;
      if (raw_response.read(memory, response)) read(response, outcome);
      ++task->attempts;
      if (retry(task, outcome.error)) return;
      if constexpr (requires { outcome.attempts; }) outcome.attempts = task->attempts;
      const auto last = done;  // a copy, because the task owns it
      tasks_.erase(task);
      last(outcome);
    });
  };
  auto fail = [done](ErrorCode error) {
    Outcome outcome;
    outcome.error = error;
    done(outcome);
  };
  const bool is_idempotent = partition.has_value();
  ClientTarget to;
  if (partition) to = std::move(*partition);
  tasks_.push_back({std::move(to), network_.now() + timeout, is_idempotent, std::move(send), std::move(fail)});
}

// Retries the request if the error is retriable and there is time. CreateTopics and DeleteTopics are not retried after
// two errors: a request that timed out may have been applied, and "unknown topic" is final.
bool ClientAdmin::retry(TaskIterator task, ErrorCode error) {
  if (is_local(error) ? error != ErrorCode::transport || !task->is_idempotent : !is_retriable(error)) return false;
  const bool may_be_done = error == ErrorCode::request_timed_out || error == ErrorCode::unknown_topic_or_partition;
  if (may_be_done && !task->is_idempotent) return false;
  if (network_.now() + network_.options().retry_backoff >= task->deadline) return false;
  if (needs_metadata_refresh(error)) metadata_.refresh();
  task->sent = false;
  task->not_before = network_.now() + network_.options().retry_backoff;
  return true;
}

int32_t ClientAdmin::epoch_of(const TopicPartition& partition) const {
  const ClientPartition* known = metadata_.find(partition);
  return known == nullptr ? -1 : known->leader_epoch.value();
}

BrokerId ClientAdmin::find(const ClientTarget& to) {
  BrokerId broker = kNoBroker;
  if (const auto* partition = std::get_if<TopicPartition>(&to)) {
    const ClientPartition* known = metadata_.find(*partition);
    if (known == nullptr) {
      metadata_.need_topic(partition->topic);
      metadata_.refresh();
      return kNoBroker;
    }
    broker = known->leader;
  } else if (const auto* broker_id = std::get_if<BrokerId>(&to)) {
    broker = *broker_id;
  } else if (const auto* key = std::get_if<CoordinatorKey>(&to)) {
    broker = coordinators_.find(*key);
  } else if (const auto* on_channel = std::get_if<CoordinatorChannel>(&to)) {
    broker = ClientNetwork::on_channel(coordinators_.find(on_channel->key), on_channel->channel);
  } else {
    return network_.any_ready_broker();
  }
  return network_.ready(broker) ? broker : kNoBroker;
}

void ClientAdmin::call(const wire::Message& message, Duration timeout, RequestBuilder build, ResponseHandler done,
                       wire::Version highest, ClientTarget to) {
  if (const auto* partition = std::get_if<TopicPartition>(&to)) metadata_.need_topic(partition->topic);
  auto send = [this, &message, build = std::move(build), done, highest](BrokerId broker, TaskIterator task) {
    const auto version = network_.version_for(broker, message, highest);
    if (!version) return false;
    wire::Arena arena;
    const void* request = build(*version, arena);
    const bool may_hedge = std::holds_alternative<std::monostate>(task->to) && is_served_by_any_broker(message);
    task->response_deadline = may_hedge ? network_.now() + kUnresponsiveAfter : Instant::never();
    const auto on_response = [this, task, done](const ClientResponse& raw_response) {
      const bool last = --task->in_flight_count == 0;
      const bool counts = !task->has_response && (last || raw_response.error == ErrorCode::none);
      task->has_response |= counts;
      if (last) tasks_.erase(task);
      if (!counts) return;
      if (raw_response.error != ErrorCode::none) refresh_metadata();
      done(raw_response.error, raw_response);
    };
    const auto* on_channel = std::get_if<CoordinatorChannel>(&task->to);
    const Duration extra_timeout = on_channel == nullptr ? Duration() : on_channel->extra_timeout;
    if (request != nullptr) {
      const bool sent = network_.send(broker, message, request, *version, on_response, extra_timeout);
      task->in_flight_count += sent ? 1 : 0;
      return sent;
    }
    if (task->in_flight_count > 0) return true;  // another broker, which supports a newer version, may still respond
    const ResponseHandler refused = done;        // a copy, because the task owns it
    tasks_.erase(task);
    refused(ErrorCode::invalid_argument, {.error = ErrorCode::invalid_argument, .frame = {}, .body = {}});
    return true;
  };
  auto fail = [done = std::move(done)](ErrorCode error) { done(error, {.error = error, .frame = {}, .body = {}}); };
  tasks_.push_back({std::move(to), network_.now() + timeout, false, std::move(send), std::move(fail)});
}

// Sends the request to a second broker. The first response wins, and later ones find the task still there.
void ClientAdmin::send_hedged_request(TaskIterator task) {
  const BrokerId broker = network_.any_ready_broker();
  if (broker == kNoBroker || network_.is_unresponsive(broker)) return;
  task->send(broker, task);
}

void ClientAdmin::tick() {
  const auto lookup_errors = coordinators_.take_lookup_errors();
  for (auto task = tasks_.begin(); task != tasks_.end();) {
    const auto at = task++;
    if (at->sent && !at->has_response && at->response_deadline <= network_.now()) send_hedged_request(at);
    if (at->sent || (at->not_before > network_.now() && at->deadline > network_.now())) continue;
    ErrorCode error = ErrorCode::timed_out;
    if (const ErrorCode topic_error = lookup_error_of(at->to, metadata_, lookup_errors);
        topic_error != ErrorCode::none) {
      error = topic_error;
    } else if (at->deadline > network_.now()) {
      const BrokerId broker = find(at->to);
      if (broker == kNoBroker) continue;
      at->sent = true;
      if (at->send(broker, at)) continue;
      error = ErrorCode::unsupported_version;
    } else if (!at->sent) {
      refresh_metadata();
    }
    const auto fail = std::move(at->fail);
    tasks_.erase(at);
    fail(error);
  }
}

Instant ClientAdmin::next_deadline() const {
  Instant next = coordinators_.next_deadline();
  for (const Task& task : tasks_) {
    if (!task.sent) next = std::min(next, task.not_before > network_.now() ? task.not_before : task.deadline);
    if (task.sent && !task.has_response && task.response_deadline > network_.now())
      next = std::min(next, task.response_deadline);
  }
  return next;
}

void ClientAdmin::create_topic(NewTopic topic, Duration timeout, TopicDone done) {
  send_with_retries<wire::CreateTopicsRequest, wire::CreateTopicsResponse, TopicOutcome>(
      std::nullopt, timeout,
      [topic = std::move(topic), timeout](wire::CreateTopicsRequest& request, wire::Arena& arena, wire::Version) {
        const auto entry = arena.array<wire::CreateTopicsRequest::Topic>(1);
        const auto configs = arena.array<wire::CreateTopicsRequest::Config>(topic.settings.size());
        size_t index = 0;
        for (const auto& [name, value] : topic.settings) {
          configs[index].name = std::string_view(name);
          configs[index++].value = std::string_view(value);
        }
        const auto assignments = arena.array<wire::CreateTopicsRequest::Assignment>(topic.assignment.size());
        for (size_t i = 0; i < assignments.size(); ++i) {
          const auto ids = arena.array<int32_t>(topic.assignment[i].size());
          for (size_t at = 0; at < ids.size(); ++at) ids[at] = topic.assignment[i][at].value();
          assignments[i].partition_index = static_cast<int32_t>(i);
          assignments[i].broker_ids = ids;
        }
        entry[0].name = std::string_view(topic.name);
        entry[0].num_partitions = assignments.empty() ? topic.partition_count : -1;
        entry[0].replication_factor = assignments.empty() ? topic.replication_factor : int16_t{-1};
        entry[0].assignments = assignments;
        entry[0].configs = configs;
        request.topics = entry;
        request.timeout_ms = ms_of(timeout);
      },
      [](const wire::CreateTopicsResponse& response, TopicOutcome& outcome) {
        if (response.topics.size() != 1) return;
        const auto& result = response.topics[0];
        outcome = {error_from_wire(result.error_code), std::string(result.error_message.or_empty().view()),
                   result.topic_id, result.num_partitions, 1};
      },
      std::move(done));
}

void ClientAdmin::delete_topic(std::string name, Duration timeout, TopicDone done) {
  send_with_retries<wire::DeleteTopicsRequest, wire::DeleteTopicsResponse, TopicOutcome>(
      std::nullopt, timeout,
      [name = std::move(name), timeout](wire::DeleteTopicsRequest& request, wire::Arena& arena, wire::Version version) {
        if (version >= 6) {
          const auto topics = arena.array<wire::DeleteTopicsRequest::Topic>(1);
          topics[0].name = std::string_view(name);
          request.topics = topics;
        } else {
          request.topic_names = arena.single<wire::String>(std::string_view(name));
        }
        request.timeout_ms = ms_of(timeout);
      },
      [](const wire::DeleteTopicsResponse& response, TopicOutcome& outcome) {
        if (response.responses.size() != 1) return;
        const auto& result = response.responses[0];
        outcome = {error_from_wire(result.error_code), std::string(result.error_message.or_empty().view()),
                   result.topic_id, -1, 1};
      },
      std::move(done));
}

void ClientAdmin::delete_records(TopicPartition partition, Offset offset, Duration timeout, OffsetDone done) {
  send_with_retries<wire::DeleteRecordsRequest, wire::DeleteRecordsResponse, OffsetOutcome>(
      partition, timeout,
      [partition, offset, timeout](wire::DeleteRecordsRequest& request, wire::Arena& arena, wire::Version) {
        auto& entry = only_partition(request, arena, partition);
        entry.partition_index = partition.partition.value();
        entry.offset = offset.value();
        request.timeout_ms = ms_of(timeout);
      },
      [](const wire::DeleteRecordsResponse& response, OffsetOutcome& outcome) {
        if (const auto* result = only_partition(response))
          outcome = {error_from_wire(result->error_code), Offset(result->low_watermark), Timestamp::none(),
                     kNoLeaderEpoch};
      },
      std::move(done));
}

void ClientAdmin::list_offset(TopicPartition partition, Timestamp at, Duration timeout, OffsetDone done,
                              bool committed) {
  send_with_retries<wire::ListOffsetsRequest, wire::ListOffsetsResponse, OffsetOutcome>(
      partition, timeout,
      [this, partition, at, committed](wire::ListOffsetsRequest& request, wire::Arena& arena, wire::Version) {
        auto& entry = only_partition(request, arena, partition);
        entry.partition_index = partition.partition.value();
        entry.current_leader_epoch = epoch_of(partition);
        entry.timestamp = at.ms();
        request.isolation_level = committed ? 1 : 0;
        request.replica_id = -1;
      },
      [](const wire::ListOffsetsResponse& response, OffsetOutcome& outcome) {
        if (const auto* result = only_partition(response))
          outcome = {error_from_wire(result->error_code), Offset(result->offset), Timestamp::from_ms(result->timestamp),
                     LeaderEpoch(result->leader_epoch)};
      },
      std::move(done));
}

void ClientAdmin::offset_for_leader_epoch(TopicPartition partition, LeaderEpoch epoch, Duration timeout,
                                          OffsetDone done) {
  send_with_retries<wire::OffsetForLeaderEpochRequest, wire::OffsetForLeaderEpochResponse, OffsetOutcome>(
      partition, timeout,
      [this, partition, epoch](wire::OffsetForLeaderEpochRequest& request, wire::Arena& arena, wire::Version) {
        auto& entry = only_partition(request, arena, partition);
        entry.partition = partition.partition.value();
        entry.current_leader_epoch = epoch_of(partition);
        entry.leader_epoch = epoch.value();
        request.replica_id = -1;
      },
      [](const wire::OffsetForLeaderEpochResponse& response, OffsetOutcome& outcome) {
        if (const auto* result = only_partition(response))
          outcome = {error_from_wire(result->error_code), Offset(result->end_offset), Timestamp::none(),
                     LeaderEpoch(result->leader_epoch)};
      },
      std::move(done));
}

}  // namespace ottla
