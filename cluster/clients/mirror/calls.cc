#include "cluster/clients/mirror/calls.h"

#include "core/client/consumer/fetcher.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/limits/units.h"
#include "core/metadata/mirror_topics.h"

namespace ottla::mirror {
namespace {

// Makes a request's topics, one for each run of calls with the same topic.
template <class Request, class Call, class FillTopic, class FillPartition>
void fill_topics(std::span<const Call> calls, Request& request, wire::Arena& arena, FillTopic fill_topic,
                 FillPartition fill) {
  const auto topics = arena.array<typename Request::Topic>(calls.size());
  const auto partitions = arena.array<typename Request::Partition>(calls.size());
  size_t count = 0;
  for (size_t at = 0, first = 0; at < calls.size(); ++at) {
    fill(calls[at], partitions[at]);
    if (at + 1 < calls.size() && calls[at + 1].topic == calls[at].topic) continue;
    fill_topic(calls[at], topics[count]);
    topics[count++].partitions = partitions.subspan(first, at + 1 - first);
    first = at + 1;
  }
  request.topics = topics.first(count);
}

// Finds the call for a partition of a response, which names topics either by name or by id.
template <class Call>
class CallIndex {
 public:
  explicit CallIndex(std::span<Call> calls) {
    for (Call& call : calls) by_key_[{call.topic->name, call.index}] = &call, names_[call.topic_id] = call.topic->name;
  }
  Call* find(std::string_view name, const Uuid& id, int32_t index) {
    const auto found = by_key_.find({name.empty() ? names_[id] : name, index});
    return found == by_key_.end() ? nullptr : found->second;
  }

 private:
  std::map<std::pair<std::string_view, int32_t>, Call*> by_key_;
  std::map<Uuid, std::string_view> names_;
};

}  // namespace

void Read::build(std::span<const Read> calls, size_t size_max, Request& request, wire::Arena& arena) {
  const size_t each = std::max(size_max / calls.size(), std::min(size_max, limits::kMiB));
  request.max_wait_ms =
      5000;  // without min_bytes it is only the timeout of a read from tiered storage in Kafka 3.6 and 3.7
  request.ottla_include_compaction = true;
  request.max_bytes = static_cast<int32_t>(size_max);
  fill_topics(
      calls, request, arena,
      [](const Read& call, Request::Topic& topic) {
        topic.topic = std::string_view(call.topic->name), topic.topic_id = call.topic_id;
      },
      [each](const Read& call, Request::Partition& partition) {
        partition.partition = call.index;
        partition.current_leader_epoch = call.leader_epoch.value();
        partition.fetch_offset = call.offset.value();
        partition.last_fetched_epoch = call.last_epoch.value();
        partition.partition_max_bytes = static_cast<int32_t>(each);
      });
}

void Read::read(std::span<Read> calls, const Response& response, const Bytes& frame) {
  CallIndex index(calls);
  bool is_empty = true;
  for (const Response::Topic& topic : response.responses) {
    for (const Response::Partition& data : topic.partitions) {
      Read* call = index.find(topic.topic, topic.topic_id, data.partition_index);
      if (call == nullptr) continue;
      const BytesView records = data.records.or_empty().view();
      is_empty &= records.empty();
      // Kafka fills the response up to its limit, so even the first batch of a partition may be cut off.
      const auto first = BatchView::first_of(records);
      const bool has_batch = first.ok() || first.error().kind != BatchErrorKind::truncated;
      call->batches = has_batch ? frame.slice_of(whole_batches(records)) : Bytes();
      call->error = error_from_wire(data.error_code);
      call->log_start = Offset(data.log_start_offset);
      call->last_stable = Offset(data.last_stable_offset);
      call->high_watermark = Offset(data.high_watermark);
      call->removed_tombstones_end = Offset(data.ottla_removed_tombstones_end);
      if (data.diverging_epoch.end_offset >= 0)
        call->diverges = {Offset(data.diverging_epoch.end_offset), LeaderEpoch(data.diverging_epoch.epoch)};
    }
  }
  for (Read& call : calls) {
    call.is_response_empty = is_empty;
    if (response.error_code != 0) call.error = error_from_wire(response.error_code);
    // A leader with an earlier epoch than the last batch has been replaced, and its log proves nothing.
    if (call.last_epoch > call.leader_epoch) call.error = ErrorCode::fenced_leader_epoch, call.diverges.reset();
  }
}

bool Append::is_worth_retrying() const { return is_retriable(error) || error == kMirrorRefusal; }

void Append::build(std::span<const Append> calls, size_t, Request& request, wire::Arena& arena) {
  request.timeout_ms = 20'000;
  fill_topics(
      calls, request, arena,
      [](const Append& call, Request::Topic& topic) {
        topic.name = std::string_view(call.topic->name), topic.mirror_source = std::string_view(call.topic->token);
      },
      [](const Append& call, Request::Partition& partition) {
        partition = {call.index,
                     call.expected_end.value(),
                     wire::Records(call.batches.view()),
                     call.skip_to.value(),
                     call.new_start.value(),
                     call.aborts_transactions,
                     call.source_end.value(),
                     std::string_view(call.problem)};
      });
}

void Append::read(std::span<Append> calls, const Response& response, const Bytes&) {
  auto call = calls.begin();
  for (const Response::Topic& topic : response.topics) {
    for (const Response::Partition& result : topic.partitions) {
      if (call == calls.end()) return;
      call->error = error_from_wire(result.error_code);
      call->message = result.error_message.or_empty().view();
      call->log_start = Offset(result.log_start);
      call->last_stable = Offset(result.last_stable_offset);
      call->log_end = Offset(result.log_end);
      ++call;
    }
  }
}

void BatchReader::FindStart::build(std::span<const FindStart> calls, size_t, Request& request, wire::Arena& arena) {
  request.replica_id = -1;
  fill_topics(
      calls, request, arena,
      [](const FindStart& call, Request::Topic& topic) { topic.name = std::string_view(call.topic->name); },
      [](const FindStart& call, Request::Partition& partition) {
        partition.partition_index = call.index;
        partition.current_leader_epoch = call.leader_epoch.value();
        partition.timestamp = kOffsetEarliest.ms();
      });
}

void BatchReader::FindStart::read(std::span<FindStart> calls, const Response& response, const Bytes&) {
  CallIndex index(calls);
  for (const Response::Topic& topic : response.topics) {
    for (const Response::Partition& result : topic.partitions) {
      if (FindStart* call = index.find(topic.name, {}, result.partition_index))
        call->error = error_from_wire(result.error_code), call->log_start = Offset(result.offset);
    }
  }
}

BatchReader::BatchReader(Host& host, const Cluster& cluster, int64_t rate)
    : host_(host),
      rate_(rate),
      reads_(
          host, cluster,
          rate == 0 ? limits::kCopierFetchesSizeMax : std::clamp<size_t>(rate / 4, 1, limits::kCopierFetchesSizeMax)),
      starts_(host, cluster) {}

std::vector<Read> BatchReader::poll() {
  std::vector<Read> done;
  for (Read& read : reads_.poll()) {
    if (rate_ > 0 && !read.batches.empty())
      throttle_.take(TokenBucket::cost(static_cast<double>(read.batches.size()), static_cast<double>(rate_)),
                     Duration::from_ms(250), host_.now());
    if (read.error != ErrorCode::offset_out_of_range) {
      done.push_back(std::move(read));
    } else {
      starts_.add({std::move(read)});
    }
  }
  for (Read& read : starts_.poll()) {
    if (read.error == ErrorCode::none) read.error = ErrorCode::offset_out_of_range;
    done.push_back(std::move(read));
  }
  return done;
}

}  // namespace ottla::mirror
