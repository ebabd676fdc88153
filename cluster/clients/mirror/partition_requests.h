// Sends calls about single partitions to their leaders. The calls for one broker share a request, and each broker has
// one request in flight. A call that fails with a retriable error is sent again, until its patience is over.
//
//   PartitionRequests<Append> appends(host, cluster);
//   appends.add(call);
//   host.run_until([&] { return appends.due(); });
//   for (Append& done : appends.poll()) ...
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/clients/mirror/host.h"
#include "core/foundation/model/limits/mirrors.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::mirror {

// The next multiple of `step` after `time`.
inline Instant round_up(Instant time, Duration step) {
  return Instant::from_ns((time.ns() / step.ns() + 1) * step.ns());
}

// What the calls of a topic share. An operation may derive from it.
struct TopicHandle {
  std::string name;
  std::string token{};      // the value of ottla.mirror.source that appends name
  bool is_dropped = false;  // its calls are forgotten
};

// The base of a call. It adds its arguments and results, and these:
//
//   using Request, Response;
//   size_t size() const;                                                          of the bytes that it sends
//   static void build(std::span<const Call>, size_t size_max, Request&, wire::Arena&);
//   static void read(std::span<Call>, const Response&, const Bytes& frame);
struct PartitionCall {
  std::shared_ptr<TopicHandle> topic;
  int32_t index = 0;
  Uuid topic_id{};  // that the topic must have; zero: any
  Duration patience = Duration::from_s(60);

  ErrorCode error = ErrorCode::none;
  std::string message{};                      // may be empty with an error
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // as the client knew it when it sent the call
  Instant sent_at{};
  Instant failing_since = Instant::never();

  [[nodiscard]] std::string name() const { return topic->name + "-" + std::to_string(index); }
  [[nodiscard]] std::string why() const {
    return message.empty() ? std::string(error_info(error).description) : message;
  }
  [[nodiscard]] bool is_worth_retrying() const { return is_retriable(error); }
};

template <class Call>
class PartitionRequests {
 public:
  // The requests in flight to all brokers carry about `size_max` bytes of records together.
  PartitionRequests(Host& host, const Cluster& cluster, size_t size_max = limits::kCopierFetchesSizeMax)
      : host_(host), client_(cluster.scheduler->client()), size_max_(size_max) {}

  void add(Call call, Instant not_before = Instant()) {
    size_ += call.size();
    waiting_[not_before].push_back(std::move(call));
  }
  // Sends no request before this time.
  void hold_until(Instant time) { held_until_ = time; }
  // The bytes of the calls that are not done.
  [[nodiscard]] size_t size() const { return size_; }

  // Sends what is due, and returns the calls that are done.
  std::vector<Call> poll() {
    std::vector<Call> done;
    for (auto& [broker, lane] : lanes_) {
      if (lane.exchange != nullptr && lane.exchange->response) receive(*std::exchange(lane.exchange, nullptr), done);
    }
    while (!waiting_.empty() && waiting_.begin()->first <= host_.now()) {
      auto due = waiting_.extract(waiting_.begin());
      for (Call& call : due.mapped()) route(std::move(call), done);
    }
    for (auto& [broker, lane] : lanes_) {
      if (lane.exchange == nullptr && !lane.queue.empty() && held_until_ <= host_.now()) send(broker, lane);
    }
    return done;
  }

  // When poll() has work.
  [[nodiscard]] Instant due() const {
    Instant next = waiting_.empty() ? Instant::never() : waiting_.begin()->first;
    for (const auto& [broker, lane] : lanes_) {
      if (lane.exchange != nullptr && lane.exchange->response) return Instant();
      if (lane.exchange == nullptr && !lane.queue.empty()) next = std::min(next, held_until_);
    }
    return next;
  }

 private:
  static constexpr size_t kCallsInRequestMax = 1000;

  struct Exchange {
    std::vector<Call> calls;
    std::optional<ClientResponse> response;
  };
  struct Lane {
    std::deque<Call> queue;
    std::shared_ptr<Exchange> exchange;
  };

  void route(Call call, std::vector<Call>& done) {
    client_.metadata().need_topic(call.topic->name);
    const ClientTopic* topic = client_.metadata().find(call.topic->name);
    call.error = topic == nullptr ? ErrorCode::leader_not_available : topic->error;
    call.message.clear();
    if (call.error == ErrorCode::none && !call.topic_id.is_zero() && call.topic_id != topic->id)
      call.error = ErrorCode::unknown_topic_id;
    if (call.error == ErrorCode::none &&
        (call.index >= std::ssize(topic->partitions) || topic->partitions[call.index].leader == kNoBroker))
      call.error = ErrorCode::leader_not_available;
    if (call.error != ErrorCode::none || call.topic->is_dropped) {
      client_.metadata().refresh();
      return complete(std::move(call), done);
    }
    call.topic_id = topic->id;
    call.leader_epoch = topic->partitions[call.index].leader_epoch;
    lanes_[topic->partitions[call.index].leader].queue.push_back(std::move(call));
  }

  void send(BrokerId broker, Lane& lane) {
    // Later versions of Fetch identify topics by id.
    constexpr wire::Version kLastWithTopicNames = 12;
    const size_t size_max = std::max(size_max_ / std::max<size_t>(lanes_.size(), 3), std::min(size_max_, limits::kMiB));
    const auto exchange = lane.exchange = std::make_shared<Exchange>();
    wire::Version highest = wire::kVersionLast;
    for (size_t size = 0; !lane.queue.empty() && size < size_max && exchange->calls.size() < kCallsInRequestMax;
         lane.queue.pop_front()) {
      Call& call = exchange->calls.emplace_back(std::move(lane.queue.front()));
      call.sent_at = host_.now();
      size += call.size();
      if (call.topic_id.is_zero()) highest = kLastWithTopicNames;
    }
    const auto build = [exchange, size_max](wire::Version, wire::Arena& arena) {
      auto* request = arena.make<typename Call::Request>();
      Call::build(exchange->calls, size_max, *request, arena);
      return request;
    };
    const auto keep = [exchange](ErrorCode error, const ClientResponse& response) {
      exchange->response.emplace(response).error = error;
    };
    client_.admin().call(wire::message_of<typename Call::Request>(), Duration::from_s(2), build, keep, highest, broker);
  }

  void receive(Exchange& exchange, std::vector<Call>& done) {
    wire::Arena arena;
    typename Call::Response response;
    const bool is_read = exchange.response->read(arena, response);
    // A broker that throttles may leave partitions out.
    const ErrorCode error = is_read ? ErrorCode::request_timed_out : exchange.response->error;
    for (Call& call : exchange.calls) call.error = error == ErrorCode::none ? ErrorCode::malformed : error;
    if (is_read) Call::read(exchange.calls, response, exchange.response->frame);
    for (Call& call : exchange.calls) {
      if (needs_metadata_refresh(call.error)) client_.metadata().refresh();
      complete(std::move(call), done);
    }
  }

  void complete(Call call, std::vector<Call>& done) {
    size_ -= call.size();
    if (call.topic->is_dropped) return;
    const Instant now = host_.now();
    call.failing_since = std::min(call.failing_since, now);
    const Duration failing = now - call.failing_since;
    if (call.error == ErrorCode::none || !call.is_worth_retrying() || failing >= call.patience)
      return done.push_back(std::move(call));
    // The calls that fail together are sent together again.
    add(std::move(call), round_up(now, Duration::from_ms(failing < Duration::from_s(1) ? 25 : 250)));
  }

  Host& host_;
  Client& client_;
  const size_t size_max_;
  std::map<Instant, std::vector<Call>> waiting_;
  std::map<BrokerId, Lane> lanes_;
  size_t size_ = 0;
  Instant held_until_;
};

}  // namespace ottla::mirror
