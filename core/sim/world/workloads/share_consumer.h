// A consumer of a share group that builds its own requests, one at a time. It follows the leader of one partition, and
// fetches all partitions of the topic that this broker leads.
//
// It accepts, releases, rejects and renews, and keeps some records beyond their lock. It closes its session, crashes
// with a request in flight, and opens a new session before it closes the old connection. Unlike a correct client, it
// also acknowledges records of earlier sessions, and never joins the group.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/protocol/wire/messages/78_share_fetch.h"
#include "core/protocol/wire/messages/79_share_acknowledge.h"
#include "core/sim/world/invariants/share_invariants.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class RawShareConsumer {
 public:
  RawShareConsumer(World& world, Invariants& invariants, ShareInvariants& shares, std::string group,
                   const std::string& name, TopicPartition home);

  // From now on it keeps its session, and acknowledges new records at once.
  void quiesce() { quiescing_ = true; }
  // Whether the checker knows the outcome of all requests that it sent before this time.
  [[nodiscard]] bool has_reported(Instant until) const { return !call_ || call_->sent >= until; }

 private:
  using Ack = ShareInvariants::Ack;
  using Outcome = ShareInvariants::Outcome;
  struct Held {
    std::optional<ShareInvariants::AcquisitionNumber> acquisition;  // none: the offset has no record
    ShareInvariants::SessionNumber session;
    Ack ack;
    Instant due;
  };
  using HeldRecords = std::map<Offset, Held>;
  // The request in flight.
  struct Call {
    Instant sent;
    int32_t epoch = 0;
    std::map<int32_t, HeldRecords> partitions{};  // with their acknowledgements
    bool renews = false;
    int32_t records_max = 0;  // 0: it acquires nothing
    bool is_exact = false;    // the acquire mode
    bool is_on_wire = false;
  };

  void act();
  void crash();
  void begin_call(const ClientTopic& topic);
  HeldRecords take_due(HeldRecords& held);
  template <class Request, class Response>
  void send(TopicId topic);
  template <class Request>
  void fill(Request& request, wire::Arena& arena, TopicId topic);
  template <class Batch>
  std::span<Batch> batches_of(const HeldRecords& records, wire::Arena& arena);
  void fill_limits(wire::ShareFetchRequest& request);

  void advance_session(ErrorCode error);
  void read(const wire::ShareAcknowledgeResponse::Topic& topic);
  void read(const wire::ShareFetchResponse::Topic& topic);
  void hold(const wire::ShareFetchResponse::Partition& fetched);
  void settle(int32_t index, ErrorCode error);
  void end_call(ErrorCode error);
  void decide(Held& held, bool is_poison);
  [[nodiscard]] TopicPartition partition(int32_t index) const { return {home_.topic, PartitionIndex(index)}; }
  ClientNetwork& network() { return client_.client().network(); }

  const SimClock& clock_;
  Invariants& invariants_;
  ShareInvariants& shares_;
  const std::string group_;
  const std::string name_;
  const TopicPartition home_;
  Prng prng_;
  SimClient& client_;
  ClientChannel channel_;
  std::optional<ClientChannel> old_channel_;  // it is closed when the new one has a session
  uint64_t incarnation_ = 0;                  // part of the member id
  BrokerId leader_ = kNoBroker;
  ShareInvariants::SessionNumber session_ = 0;
  // The session epoch of the next request.
  int32_t epoch_ = 0;
  uint64_t connections_at_open_ = 0;  // that the client had ever made
  std::set<int32_t> fetched_;         // the partitions of the session
  std::map<int32_t, HeldRecords> held_;
  std::optional<Call> call_;
  Instant not_before_;
  bool quiescing_ = false;
  PeriodicTask task_;
};

}  // namespace ottla::sim
