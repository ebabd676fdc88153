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
#include "core/foundation/model/limits.h"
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
  bool is_internal = false;  // a node's own request, which needs no authorization
  Principal principal = Principal::anonymous();
  std::string client_id;
  std::string client_host;  // "127.0.0.1"
  int64_t timeout_ms = 0;
};

// A broker that has started registers its new incarnation. It stays fenced until a heartbeat says that its image has
// this registration. The same incarnation registers again when a directory becomes full, stalls, recovers or fails.
struct RegisterBroker {
  BrokerId id = kNoBroker;  // kNoBroker: the node is new, and gets a free one (core/broker/peers/quorum_requests.cc)
  Incarnation incarnation;
  std::optional<std::string> rack;
  std::vector<ListenerImage> listeners;
  std::vector<Uuid> directories;  // for partitions; none: the node is only a controller, and stays fenced
  std::vector<FeatureRange> features = registered_features();  // empty: a release from before ottla.version
  // How the broker's previous incarnation ended, which decides in which ELRs it stays.
  ShutdownKind last_shutdown = ShutdownKind::power_lost;
  bool is_invited = false;   // the controller's own node has checked its invitation; never sent to another node
  std::string machine{};     // as in BrokerImage
  std::vector<Uuid> full{};  // the same
  std::vector<Uuid> stalled{};
  std::vector<DirectoryPosition> positions{};  // as its start has found them
};
struct BrokerHeartbeat {
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
  Offset metadata_end;  // the end of its image
  bool wants_fence = false;
  bool wants_shutdown = false;
  std::vector<ReplicaLogInfo> log_infos{};  // of partitions that need unclean recovery
  std::optional<DiskUsage> usage{};         // if it is new to this controller
  std::vector<DirectoryPosition> positions{};
  Timestamp wall{};  // its clock; none: an earlier release
};
struct AllocateProducerIds {
  BrokerId id = kNoBroker;
  int64_t epoch = -1;
};

// A leader changes the ISRs of its partitions. An ISR without the leader means that its log has failed. A follower
// whose log has failed reports that itself, and so does one that has committed records which the leader lacks. Any
// replica reports that its folder is in another data directory than the metadata say.
struct AlterPartition {
  // A replica, with the broker epoch that the leader knows. If the broker has restarted since, it may have lost its
  // tail. -1: the replica is in the ISR already.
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
    bool on_disk = false;                           // all of them have what was acknowledged on their disks
    ReplicaFailure failure = ReplicaFailure::none;  // of the sender, which follows
    Uuid directory{};                               // not zero: the sender's replica was moved there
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
  bool is_decided = false;   // enough brokers have reported theirs
  Duration skew{};           // by how much it is ahead of those that it differs from; 0: a majority agrees with it
  bool is_outvoted = false;  // a majority agrees with each other, and `skew` is the difference from them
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

// The result for each partition of an AlterPartition, in the same order. With invalid_update_version, or an older
// leader epoch, it was changed before, perhaps by an earlier attempt of the same request.
struct AlterPartitionResult {
  std::vector<ErrorCode> errors;
};

// The request is refused if that many wait. Clients get half of the places, so they cannot keep heartbeats out.
inline size_t waiting_max(const ControllerRequest& request) {
  return limits::kControllerRequestsMax / (std::holds_alternative<ForwardedRequest>(request.what) ? 2 : 1);
}

struct ControllerResponse {
  ErrorCode error =
      ErrorCode::none;  // for the whole request: not_controller, request_timed_out, stale_broker_epoch, ...
  std::string message;
  Bytes body;  // the response to a forwarded request, in the client's version; set when error is none
  std::variant<std::monostate, BrokerRegistered, HeartbeatResult, ProducerIdBlock, AlterPartitionResult> what;
  Offset applied_end{0};     // see above; 0: no need to wait
  bool has_written = false;  // the request has changed the metadata
};

inline ControllerResponse error_response(ErrorCode error, std::string_view why) {
  return {.error = error, .message = std::string(why), .body = {}, .what = {}};
}

// An election that a test asks for. It is no ControllerRequest, so it cannot come from a client or another node.
// The new leader also becomes the preferred one, or the next leader balance would undo the election.
struct ForcedElection {
  TopicId topic;
  PartitionIndex index;
  BrokerId leader = kNoBroker;
  bool is_unclean = false;  // it need not be in the ISR, and the other replicas lose the records that it lacks
};

class ControllerChannel {
 public:
  virtual ~ControllerChannel() = default;
  // Every request gets exactly one response, never from inside this call. After its timeout that is an error.
  virtual ControllerRequestId send(ControllerRequest request) = 0;
};

// A response with the id of its request.
struct ControllerReply {
  ControllerRequestId id;
  ControllerResponse response;
};

}  // namespace ottla
