// The components and the state of a broker that handlers use. It owns the components. Broker::Parts adds what handlers
// do not see, such as the quorum and the connections.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/broker/broker.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"

namespace ottla {

class Activity;
class AppendQueue;
class AuditLog;
class Authorizer;
class BatchValidator;
class ClockCheck;
class ColdReads;
class DenialLog;
class DirectoryHealth;
struct FetchScratch;
class FetchSessions;
class ForeignNodes;
class GroupCoordinators;
class HttpAuthenticator;
class IsolationCheck;
class LimitMonitor;
class LogBoundsRouter;
class NodeLiveness;
class Markers;
class Marks;
class MetadataCache;
class Metrics;
class MirrorReports;
struct OpenDirectories;
class PasswordVerifier;
class PeerRequests;
class ProducerIdManager;
class RejectedBatches;
class ReplicaManager;
class SchemaRegistry;
class SchemaLookup;
class ShareManager;
class ShareRouter;
struct TopicLogConfig;
class TopicConfigCache;
class TransactionCoordinators;
class TransactionRouter;

struct Services {
  // The settings, the sink and the entropy outlive this object.
  Services(BrokerId id, SettingValues& node, LogSink& log_sink, Entropy& random);
  ~Services();
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  // The listener that received the request.
  [[nodiscard]] const BrokerListener& listener_of(const RequestContext& context) const {
    return (*listeners)[context.listener().value()];
  }
  // A topic's settings, which fall back to the node's. Valid until the image or the node's settings change.
  [[nodiscard]] const SettingValues& topic_settings(const TopicImage& topic) const;
  // The settings that every batch needs, parsed once. They are valid as long as the result of topic_settings().
  [[nodiscard]] const TopicLogConfig& topic_log_config(const TopicImage& topic) const;

  const BrokerId self;
  SettingValues* const settings;  // the node's
  const std::unique_ptr<LimitMonitor> limit_monitor;
  LogSink* const sink;  // the monitor, which passes lines on to the host
  Entropy* const entropy;
  const std::vector<BrokerListener>* listeners = nullptr;
  decltype(BrokerOptions::registry_url) registry_url = nullptr;
  MemoryBudget memory;
  std::string cluster_id;
  std::string sasl_secret;           // see BrokerOptions
  bool are_disks_set_full = false;   // Broker::set_disks_full()
  bool fetch_from_follower = false;  // replica.selector.class

  ImagePtr image;  // the newest; a request that waits keeps a copy if it needs this one
  Instant now;     // of the last tick
  Timestamp wall;
  TurnBudget budget;                   // for requests; Broker::tick() explains when it is renewed
  int64_t broker_epoch = -1;           // -1: not registered yet
  BrokerId quorum_leader = kNoBroker;  // the controller; kNoBroker if this node knows none
  int64_t voter_count = 1;             // of the metadata quorum
  int64_t fetch_size_max = INT32_MAX;  // fetch.max.bytes, which every fetch needs

  // --- Created by the constructor. Each component may use those above it, and is destroyed before them.
  const std::unique_ptr<Marks> marks;
  const std::unique_ptr<Metrics> metrics;
  const std::unique_ptr<Activity> activity;
  const std::unique_ptr<JobQueue> jobs;
  const std::unique_ptr<PeerRequests> peer_requests;
  const std::unique_ptr<NodeLiveness> node_liveness;
  const std::unique_ptr<MetadataCache> metadata_cache;
  const std::unique_ptr<BatchValidator> validator;
  const std::unique_ptr<ColdReads> cold_reads;
  const std::unique_ptr<FetchScratch> fetch_scratch;
  const std::unique_ptr<ProducerIdManager> producer_ids;
  const std::unique_ptr<RejectedBatches> rejected_batches;
  const std::unique_ptr<TopicConfigCache> topics;
  const std::unique_ptr<PasswordVerifier> password_checks;
  const std::unique_ptr<HttpAuthenticator> http_authenticator;
  const std::unique_ptr<DenialLog> denials;
  const std::unique_ptr<Markers> markers;
  const std::unique_ptr<LogBoundsRouter> log_bounds;
  const std::unique_ptr<ShareRouter> share_router;
  const std::unique_ptr<SchemaLookup> schema_lookup;
  const std::unique_ptr<ClockCheck> clock;
  const std::unique_ptr<IsolationCheck> isolation;
  const std::unique_ptr<ForeignNodes> foreign_nodes;
  const std::unique_ptr<MirrorReports> mirror_reports;
  const std::unique_ptr<AuditLog> audit;

  // --- Created when the data directories are open. Tests of handlers create only those that they need.
  std::unique_ptr<OpenDirectories> directories;
  std::unique_ptr<ReplicaManager> replicas;  // runs the directories, the metadata log's included
  std::unique_ptr<DirectoryHealth> directory_health;
  std::unique_ptr<TransactionRouter> transaction_router;  // to other nodes; null in a single-node cluster
  std::unique_ptr<FetchSessions> fetch_sessions;          // a parked fetch leaves its session when it is destroyed
  std::unique_ptr<Purgatory> parking;
  std::unique_ptr<AppendQueue> append_queue;
  std::unique_ptr<GroupCoordinators> groups;
  std::unique_ptr<TransactionCoordinators> transactions;
  std::unique_ptr<ShareManager> shares;
  std::unique_ptr<SchemaRegistry> schema_registry;  // null: the host has given no parser
  std::unique_ptr<const Authorizer> authorizer;     // null: every operation is allowed
};

}  // namespace ottla
