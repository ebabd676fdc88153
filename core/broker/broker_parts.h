// What a broker is made of: the Services that handlers use, and the parts below. The order matters: each part may use
// the services and the parts above it, and is destroyed before them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/broker/api/served.h"
#include "core/broker/api/services.h"
#include "core/broker/broker.h"
#include "core/broker/connection/connections.h"
#include "core/broker/connection/request_interceptor.h"
#include "core/broker/control/alter_partition_manager.h"
#include "core/broker/control/controller_router.h"
#include "core/broker/control/quorum_requests.h"
#include "core/broker/control/registration.h"
#include "core/broker/groups/group_coordinators.h"
#include "core/broker/groups/group_lag.h"
#include "core/broker/registry/registry_access.h"
#include "core/broker/security/http_authenticator.h"
#include "core/broker/shares/share_requests.h"
#include "core/broker/shares/share_router.h"
#include "core/broker/time_catch_up.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/broker/transactions/transaction_router.h"
#include "core/replication/controller/controller_runtime.h"
#include "core/replication/raft/quorum.h"
#include "core/replication/replica/data_directories.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

// This file holds the machine's boot_id as of the broker's last registration. Or it holds kPowerLossMarker, which means
// that records may have been lost since.
inline constexpr std::string_view kBootFile = "ottla.boot";
inline constexpr std::string_view kPowerLossMarker = "lost power";

struct Broker::Parts final : RequestSink, Services {
  enum class Stage : uint8_t { starting, ready, controlled_shutdown, draining, closing, stopped };

  Parts(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date);
  ~Parts() override;

  // --- RequestSink
  [[nodiscard]] const SupportedApi* find(int16_t key) const override { return find_supported_api(key); }
  void begin(const SupportedApi& api, RequestContextPtr context) override {
    if (interceptor != nullptr) return interceptor->begin(api, std::move(context));
    api.handle(*this, std::move(context));
  }
  void on_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) override {
    if (interceptor != nullptr) interceptor->on_errors(context, codes, body);
  }
  void on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded) override;

  void open(OpenDirectories opened);
  void make_replicas();
  void make_controller();
  void make_coordinators();
  void make_registration();
  [[nodiscard]] AccessContext access() const { return {*this, *denials, *audit}; }
  [[nodiscard]] ShutdownKind last_shutdown() const;

  NodeHealth check_health();
  void take_committed(const MetadataDelta& delta);
  bool dispatch_controller_replies();
  bool take_change_events();
  [[nodiscard]] Incarnation last_known(BrokerId peer) const;
  void on_peer_process_exited(BrokerId peer, const Incarnation& incarnation);
  void on_first_image();
  void write_boot_id();
  void collect_messages(std::vector<PeerEnvelope>& messages);
  void continue_shutdown();
  // Whether the controlled shutdown is over or was skipped, or the quorum has lost its majority.
  [[nodiscard]] bool may_stop() const;
  // No other broker is left that could take over.
  [[nodiscard]] bool is_last() const;
  // Resigns if this node is the controller and another voter can take over. Returns false while it waits for the
  // successor.
  [[nodiscard]] bool has_resigned();
  // All requests that were begun are answered and the responses sent. The audit log has their entries.
  [[nodiscard]] bool drained() const;

  BrokerOptions options;
  HttpAuthenticator http_authenticator;
  std::unique_ptr<Quorum> quorum;
  std::unique_ptr<ControllerRuntime> controller;
  std::unique_ptr<QuorumRequestHandler> quorum_requests;
  std::unique_ptr<ControllerRouter> route;
  std::unique_ptr<AlterPartitionManager> alter_partition;
  std::unique_ptr<InternalAppends> internal_appends;
  std::unique_ptr<TransactionRouter> transaction_router;  // null in a single-node cluster
  std::unique_ptr<ShareRequests> share_requests;
  std::unique_ptr<ShareRouter> share_router;
  Incarnation incarnation;
  std::map<BrokerId, Incarnation> peers;  // the last known incarnation of each node
  Connections connections;
  std::shared_ptr<RequestInterceptor> interceptor;  // null in a production node
  std::unique_ptr<Registration> registration;
  std::unique_ptr<GroupLagMonitor> group_lag;
  std::unique_ptr<TimeCatchUp> time_catch_up;  // only in a test cluster
  InitialCatchUp initial_catch_up;
  bool has_caught_up = false;                             // since it started; see Readiness
  std::vector<ReplicationEnvelope> replication_messages;  // for other brokers; empty between two turns
  Stage stage = Stage::starting;
  bool has_served = false;             // it has been ready
  bool cluster_keeps_running = false;  // the other nodes go on
  std::optional<Offset> resigned_end;  // of the metadata log, when this node gave up being the controller
  Duration drain;                      // how long a stop may wait: for the controller, and then for clients
  Instant drain_until = Instant::never();
  std::optional<StartError> failure;
  int64_t request_work = 0;  // in this turn, before the budget was last renewed
  bool woken = false;        // something came in since the last turn, so the next one must not wait
};

}  // namespace ottla
