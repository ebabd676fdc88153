// Creates and deletes topics, and looks up offsets. A request is retried until it succeeds, fails for good or times
// out. It is not retried if the connection was lost after sending it, because it may have been applied. The error is
// `transport` then.
//
// call() sends any other request of the protocol, once, and returns the response unchanged.
//
//   admin.call<wire::EndTxnRequest, wire::EndTxnResponse>(
//       Duration::from_s(10),
//       [&](wire::EndTxnRequest& request, wire::Arena& arena, wire::Version version) { request.committed = true; ... },
//       [&](ErrorCode error, const wire::EndTxnResponse& response) { ... });
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/client/network/coordinators.h"
#include "core/client/network/metadata.h"

namespace ottla {

struct NewTopic {
  std::string name;
  int32_t partition_count = 1;
  int16_t replication_factor = -1;
  std::map<std::string, std::string> settings{};
  // The replicas of each partition, with its leader first. They replace the two numbers above.
  std::vector<std::vector<BrokerId>> assignment{};
};

struct TopicOutcome {
  ErrorCode error = ErrorCode::none;
  std::string message;
  TopicId id;
  int32_t partition_count = -1;
  uint32_t attempts = 1;  // with a response; an earlier attempt may have taken effect despite its error
};

struct OffsetOutcome {
  ErrorCode error = ErrorCode::none;
  Offset offset{-1};  // -1 if there is none
  Timestamp timestamp;
  LeaderEpoch epoch = kNoLeaderEpoch;
};

// Who gets a request: any broker, a certain one, the leader of a partition, or the coordinator of a group or a
// transactional id.
using ClientTarget = std::variant<std::monostate, BrokerId, TopicPartition, CoordinatorKey, CoordinatorChannel>;

inline constexpr Timestamp kOffsetLatest = Timestamp::from_ms(-1);
inline constexpr Timestamp kOffsetEarliest = Timestamp::from_ms(-2);

class ClientAdmin {
 public:
  using TopicDone = std::function<void(const TopicOutcome&)>;
  using OffsetDone = std::function<void(const OffsetOutcome&)>;

  ClientAdmin(ClientNetwork& network, ClientMetadata& metadata)
      : network_(network), metadata_(metadata), coordinators_(network) {}
  ClientAdmin(const ClientAdmin&) = delete;
  ClientAdmin& operator=(const ClientAdmin&) = delete;

  void create_topic(NewTopic topic, Duration timeout, TopicDone done);
  void delete_topic(std::string name, Duration timeout, TopicDone done);
  // Deletes the records below `offset`; -1 means the high watermark. The outcome has the new log start.
  void delete_records(TopicPartition partition, Offset offset, Duration timeout, OffsetDone done);
  // With `committed`, the latest offset is the last stable offset.
  void list_offset(TopicPartition partition, Timestamp at, Duration timeout, OffsetDone done, bool committed = false);
  // OffsetForLeaderEpoch: the end offset of the epoch in the leader's log, or of the latest earlier epoch.
  void offset_for_leader_epoch(TopicPartition partition, LeaderEpoch epoch, Duration timeout, OffsetDone done);

  // Sends one request to a broker that can be reached within `timeout`. build(request, arena, version) fills it in, for
  // the highest version that both sides know, but at most `highest`; what the request points to must stay valid until
  // build returns. done(error, response) is called once. If the error is `none`, the response is valid during the call,
  // and the caller looks for errors in it. With any other error there is no response: `timed_out`, `transport` (the
  // request may have been done), `malformed`, `unsupported_version`, or the error with which a broker has refused to
  // name the coordinator or the leader, such as `group_authorization_failed`.
  template <wire::WireMessage Request, wire::WireMessage Response>
  void call(Duration timeout, std::function<void(Request&, wire::Arena&, wire::Version)> build,
            std::function<void(ErrorCode, const Response&)> done, wire::Version highest = wire::kVersionLast,
            ClientTarget to = {});
  // These callbacks serve a call whose message type is known only at run time. The builder returns the request, which
  // lies in the arena, or null if it cannot be expressed in this version. The call then fails with invalid_argument.
  using RequestBuilder = std::function<const void*(wire::Version, wire::Arena&)>;
  using ResponseHandler = std::function<void(ErrorCode, const ClientResponse&)>;
  void call(const wire::Message& message, Duration timeout, RequestBuilder build, ResponseHandler done,
            wire::Version highest = wire::kVersionLast, ClientTarget to = {});
  // Looks up leaders and coordinators again. Call it when a response to call() has an error such as NOT_COORDINATOR.
  void refresh_metadata() {
    metadata_.refresh();
    coordinators_.forget();
  }

  void tick();
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] bool idle() const { return tasks_.empty(); }

 private:
  struct Task;
  using TaskIterator = std::list<Task>::iterator;
  struct Task {
    ClientTarget to;
    Instant deadline;
    bool is_idempotent;                                // idempotent
    std::function<bool(BrokerId, TaskIterator)> send;  // returns false if the broker does not support the request
    std::function<void(ErrorCode)> fail;
    Instant not_before{};
    bool sent = false;
    uint32_t attempts = 0;
    // For hedged requests: when the next broker gets one, how many are in flight, and whether one got a response.
    Instant response_deadline = Instant::never();
    uint32_t in_flight_count = 0;
    bool has_response = false;
  };

  // build(request, arena, version) fills in the request; read(response, outcome) makes an outcome of the response.
  template <class Request, class Response, class Outcome, class Build, class Read>
  void send_with_retries(std::optional<TopicPartition> partition, Duration timeout, Build build, Read read,
                         std::function<void(const Outcome&)> done);
  bool retry(TaskIterator task, ErrorCode error);
  [[nodiscard]] int32_t epoch_of(const TopicPartition& partition) const;
  void send_hedged_request(TaskIterator task);
  BrokerId find(const ClientTarget& to);  // kNoBroker: it is not known or not ready yet

  ClientNetwork& network_;
  ClientMetadata& metadata_;
  ClientCoordinators coordinators_;
  std::list<Task> tasks_;
};

template <wire::WireMessage Request, wire::WireMessage Response>
void ClientAdmin::call(Duration timeout, std::function<void(Request&, wire::Arena&, wire::Version)> build,
                       std::function<void(ErrorCode, const Response&)> done, wire::Version highest, ClientTarget to) {
  call(
      wire::message_of<Request>(), timeout,
      [build = std::move(build)](wire::Version version, wire::Arena& arena) {
        Request* request = arena.make<Request>();
        build(*request, arena, version);
        return request;
      },
      [done = std::move(done)](ErrorCode error, const ClientResponse& raw_response) {
        wire::Arena memory;
        Response response;
        const bool read = raw_response.read(memory, response);
        done(read || error != ErrorCode::none ? error : ErrorCode::malformed, response);
      },
      highest, std::move(to));
}

}  // namespace ottla
