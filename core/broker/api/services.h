// What a request handler can reach: the state of the broker, and the components that this struct owns. Only handlers
// and their helpers take it. A component names the others that it needs in its constructor.
#pragma once

#include <memory>

#include "core/broker/broker.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/job_queue.h"
#include "core/broker/runtime/purgatory.h"

namespace ottla {

class Activity;
class AppendQueue;
class AuditLog;
class BatchValidator;
class ClockCheck;
class ColdReads;
class ConditionMonitor;
class DenialLog;
class DigestServer;
class DirectoryHealth;
struct FetchScratch;
class FetchSessions;
class ForeignNodes;
class GroupCoordinators;
class IsolationCheck;
class LogBoundsRouter;
class NodeLiveness;
class Markers;
class Marks;
class LeadershipConfirmations;
class MetadataCache;
class Metrics;
class MirrorReports;
struct OpenDirectories;
class PartitionLookup;
class PasswordVerifier;
class PeerRequests;
class ProducerIdManager;
class RejectedBatches;
class ReplicaComparisons;
class ReplicaManager;
class SchemaRegistry;
class SchemaLookup;
class ShareManager;
struct TopicLogConfig;
class TopicConfigCache;
class TransactionChecks;
class TransactionCoordinators;

struct Services : BrokerState {
  // The settings, the sink and the entropy outlive this object.
  Services(BrokerId id, SettingValues& node, LogSink& log_sink, Entropy& random);
  ~Services();

  // The listener that received the request.
  [[nodiscard]] const BrokerListener& listener_of(const RequestContext& context) const {
    return (*listeners)[context.listener().value()];
  }
  // A topic's settings, which fall back to the node's. Valid until the image or the node's settings change.
  [[nodiscard]] const SettingValues& topic_settings(const TopicImage& topic) const;
  // The settings that every batch needs, parsed once. They are valid as long as the result of topic_settings().
  [[nodiscard]] const TopicLogConfig& topic_log_config(const TopicImage& topic) const;

  decltype(BrokerOptions::registry_url) registry_url = nullptr;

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
  const std::unique_ptr<RejectedBatches> rejected_batches;
  const std::unique_ptr<TopicConfigCache> topics;
  const std::unique_ptr<PasswordVerifier> password_checks;
  const std::unique_ptr<DenialLog> denials;
  const std::unique_ptr<ClockCheck> clock;
  const std::unique_ptr<IsolationCheck> isolation;
  const std::unique_ptr<ForeignNodes> foreign_nodes;
  const std::unique_ptr<MirrorReports> mirror_reports;
  std::unique_ptr<Purgatory> purgatory;  // the broker destroys it early, together with the requests in it
  const std::unique_ptr<ProducerIdManager> producer_ids;
  const std::unique_ptr<AuditLog> audit;

  // --- Created when the data directories are open. Tests of handlers create only those that they need.
  std::unique_ptr<OpenDirectories> directories;
  std::unique_ptr<ReplicaManager> replicas;  // runs the directories, the metadata log's included
  std::unique_ptr<PartitionLookup> partitions;
  std::unique_ptr<LeadershipConfirmations> confirmations;
  std::unique_ptr<DirectoryHealth> directory_health;
  std::unique_ptr<LogBoundsRouter> log_bounds;
  std::unique_ptr<FetchSessions> fetch_sessions;  // a parked fetch leaves its session when it is destroyed
  std::unique_ptr<AppendQueue> append_queue;
  std::unique_ptr<GroupCoordinators> groups;
  std::unique_ptr<Markers> markers;
  std::unique_ptr<TransactionCoordinators> transactions;
  std::unique_ptr<TransactionChecks> transaction_checks;
  std::unique_ptr<ShareManager> shares;
  std::unique_ptr<SchemaRegistry> schema_registry;  // null: the host has given no parser
  std::unique_ptr<SchemaLookup> schema_lookup;
  std::unique_ptr<ReplicaComparisons> comparisons;
  std::unique_ptr<DigestServer> digests;
  std::unique_ptr<ConditionMonitor> conditions;
};

}  // namespace ottla
