// How a broker talks to the controller, which runs on this node or on another. Each request has a number, and its
// response has the same one. Requests and responses contain no pointers into either side, so cluster/transport/rpc can send them
// as they are.
//
// A response also has an offset of the metadata log (applied_end). The broker waits until its own image has reached
// that offset before it responds to the client. So a topic can be used on this broker when the client learns that it
// was created.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/limits/quorum.h"
#include "core/foundation/model/principal.h"
#include "core/metadata/features.h"
#include "core/metadata/image.h"
#include "core/replication/replica/replica_log_info.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla {

using ControllerRequestId = StrongId<struct ControllerRequestIdTag, uint64_t>;

// A client's request, unchanged. The controller responds in the client's version.
struct ForwardedRequest {
  int16_t api_key = 0;
  int16_t api_version = 0;
  Bytes body;
  // A node's own requests are internal, and need no authorization.
  bool is_internal = false;
  Principal principal = Principal::anonymous();
  std::string client_id;
  // The client's IP address, such as "127.0.0.1".
  std::string client_host;
  int64_t timeout_ms = 0;
};

// A broker registers its new incarnation when it starts. It stays fenced until a heartbeat shows that its image
// includes the registration. A running broker registers again when a directory becomes full, stalls, recovers or fails.
struct RegisterBroker {
  // A new node sends kNoBroker, and is given a free id (core/broker/control/quorum_requests.cc).
  BrokerId id = kNoBroker;
  Incarnation incarnation;
  std::optional<std::string> rack;
  std::vector<ListenerImage> listeners;
  // The data directories that can hold partitions. A node without any is only a controller, and stays fenced.
  std::vector<Uuid> directories;
  // The list of features is empty if the broker runs a release from before ottla.version.
  std::vector<FeatureRange> features = registered_features();
  // How the broker's previous incarnation ended. This decides whether its replicas stay in their ELRs.
  ShutdownKind last_shutdown = ShutdownKind::power_lost;
  // True if the controller's own node has verified the broker's invitation to join a secure cluster. The flag is never
  // sent to another node.
  bool is_invited = false;
  // `machine`, `full` and `stalled` mean the same as in BrokerImage.
  std::string machine{};
  std::vector<Uuid> full{};
  std::vector<Uuid> stalled{};
  // How far the journal of each data directory reached when the broker started.
  std::vector<DirectoryPosition> positions{};
};
struct BrokerHeartbeat {
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
  // The offset up to which the broker has applied the metadata log.
  Offset metadata_end;
  bool wants_fence = false;
  bool wants_shutdown = false;
  // The broker's logs of the partitions that need unclean recovery.
  std::vector<ReplicaLogInfo> log_infos{};
  // The broker sends its disk usage only if the active controller does not have these figures yet.
  std::optional<DiskUsage> usage{};
  std::vector<DirectoryPosition> positions{};
  // The broker's wall clock. Earlier releases do not send it.
  Timestamp wall{};
};
struct AllocateProducerIds {
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
};

// A leader sends this request to change the ISRs of its partitions. An ISR without the leader means that the leader's
// log has failed. A follower sends it to report that its own log has failed, or that it has committed records which the
// leader lacks. Any replica sends it to report that its folder is in a different data directory than the metadata says.
struct AlterPartition {
  // A replica, with the broker epoch that the leader knows for it. If the broker has restarted since, it may have lost
  // the end of its log. The epoch is -1 if the replica is already in the ISR.
  struct Replica {
    BrokerId id = kNoBroker;
    int64_t epoch = -1;
  };
  struct Partition {
    TopicId topic;
    PartitionIndex index;
    LeaderEpoch leader_epoch;
    int32_t partition_epoch = -1;
    std::vector<Replica> isr;
    // True if all members of the ISR have the acknowledged records on disk.
    bool on_disk = false;
    // A follower sets this field to report its own failure.
    ReplicaFailure failure = ReplicaFailure::none;
    // If this id is not zero, the sender's replica was moved to that data directory.
    Uuid directory{};
  };
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
  std::vector<Partition> partitions;
};

struct ControllerRequest {
  std::variant<ForwardedRequest, RegisterBroker, BrokerHeartbeat, AllocateProducerIds, AlterPartition> what;
};

struct BrokerRegistered {
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
};
// A broker's clock, compared with those of the others.
struct ClockComparison {
  // True if enough brokers have reported their clocks to judge this one.
  bool is_decided = false;
  // How far the broker's clock is ahead of the clocks that disagree with it. The skew is 0 if a majority agrees with
  // it.
  Duration skew{};
  // True if a majority of the brokers agree with each other, and `skew` is the difference from their clocks.
  bool is_outvoted = false;
};
inline bool exceeds_clock_tolerance(Duration difference) {
  constexpr Duration kTolerance = Duration::from_s(60);
  return difference > kTolerance || difference < Duration() - kTolerance;
}

struct HeartbeatResult {
  bool caught_up = false;
  bool fenced = true;
  bool may_shut_down = false;
  ClockComparison clock{};
};
struct ProducerIdBlock {
  ProducerId first = kNoProducer;
  int32_t count = 0;
};

// The result for each partition of an AlterPartition request, in the same order. invalid_update_version, or an error
// about an old leader epoch, means that the partition has changed in the meantime, perhaps by an earlier attempt of the
// same request.
struct AlterPartitionResult {
  std::vector<ErrorCode> errors;
};

// The controller refuses a request if this many are already waiting. Clients may fill only half of the queue, so they
// cannot crowd out heartbeats.
inline size_t waiting_max(const ControllerRequest& request) {
  return limits::kControllerRequestsMax / (std::holds_alternative<ForwardedRequest>(request.what) ? 2 : 1);
}

struct ControllerResponse {
  // The error of the request as a whole, such as not_controller, request_timed_out or stale_broker_epoch.
  ErrorCode error = ErrorCode::none;
  std::string message;
  // The response to a forwarded request, encoded in the client's version. It is set only if there is no error.
  Bytes body;
  std::variant<std::monostate, BrokerRegistered, HeartbeatResult, ProducerIdBlock, AlterPartitionResult> what;
  // The broker responds to the client only when its image has reached this offset. It need not wait if this is 0.
  Offset applied_end{0};
  // True if the request has changed the metadata.
  bool has_written = false;
};

inline ControllerResponse error_response(ErrorCode error, std::string_view why) {
  return {.error = error, .message = std::string(why), .body = {}, .what = {}};
}

// An election that a test asks for. It is not a ControllerRequest, so it cannot come from a client or another node. The
// new leader also becomes the preferred leader, because the next leader rebalance would otherwise undo the election.
struct ForcedElection {
  TopicId topic;
  PartitionIndex index;
  BrokerId leader = kNoBroker;
  // In an unclean election the new leader need not be in the ISR, and the other replicas lose the records that it
  // lacks.
  bool is_unclean = false;
};

class ControllerChannel {
 public:
  virtual ~ControllerChannel() = default;
  // Every request gets exactly one response, never from inside this call. A request that times out gets an error
  // response.
  virtual ControllerRequestId send(ControllerRequest request) = 0;
};

struct ControllerReply {
  ControllerRequestId id;
  ControllerResponse response;
};

}  // namespace ottla
