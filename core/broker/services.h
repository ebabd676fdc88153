// What a handler may use. A broker has one of these, for as long as it lives.
#pragma once

#include <string>
#include <vector>

#include "core/base/entropy.h"
#include "core/base/log_sink.h"
#include "core/base/time.h"
#include "core/broker/broker.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/parking.h"
#include "core/metadata/image.h"
#include "core/model/settings_values.h"

namespace ottla {

class Authorizer;
class BatchValidator;
class ColdReads;
class FetchSessions;
struct FetchScratch;
class GroupCoordinators;
class Jobs;
class LostNodes;
class Markers;
class Metrics;
class PasswordChecks;
class ProducerIds;
class DenialLog;
class RefusedBatches;
class ReplicaManager;
class TopicRulesCache;
class TransactionCoordinators;
class TransactionRoute;
struct TopicRules;

struct Services {
  BrokerId self = kNoBroker;
  int64_t broker_epoch = -1;  // -1: not registered yet
  std::string cluster_id;
  std::string sasl_secret;  // see BrokerOptions
  PasswordChecks* password_checks = nullptr;
  const Authorizer* authorizer = nullptr;  // null: everybody may do everything
  DenialLog* denials = nullptr;
  BrokerId quorum_leader = kNoBroker;  // the controller; kNoBroker if this node knows none
  const LostNodes* lost_nodes = nullptr;
  bool serves_closest_replica = false;  // consumers may read from followers (replica.selector.class)
  int64_t internal_replicas_max = 1;    // of the topics of the coordinators: as many as the metadata quorum has voters
  int64_t fetch_size_max = INT32_MAX;   // fetch.max.bytes, which every fetch needs
  SettingValues* settings = nullptr;    // the node's
  const std::vector<BrokerListener>* listeners = nullptr;
  ImagePtr image;  // the newest; a request that waits keeps a copy if it needs this one
  Instant now;     // of the last tick
  Timestamp wall;
  ReplicaManager* replicas = nullptr;
  Parking* parking = nullptr;
  Jobs* jobs = nullptr;
  Metrics* metrics = nullptr;
  LogSink* sink = nullptr;
  Entropy* entropy = nullptr;
  BatchValidator* validator = nullptr;
  ColdReads* cold_reads = nullptr;
  FetchSessions* fetch_sessions = nullptr;
  FetchScratch* fetch_scratch = nullptr;
  ProducerIds* producer_ids = nullptr;
  RefusedBatches* refused_batches = nullptr;
  TopicRulesCache* topics = nullptr;
  GroupCoordinators* groups = nullptr;
  Markers* markers = nullptr;
  TransactionCoordinators* transactions = nullptr;
  TransactionRoute* transaction_route = nullptr;  // to other nodes; null if this one is alone

  // Where the request came in.
  [[nodiscard]] const BrokerListener& listener_of(const RequestContext& context) const {
    return (*listeners)[context.listener().value()];
  }
  // A topic's settings, which fall back to the node's. Valid until the image or the node's settings change.
  [[nodiscard]] const SettingValues& topic_settings(const TopicImage& topic) const;
  // The settings that every batch needs, parsed once. Valid for as long.
  [[nodiscard]] const TopicRules& topic_rules(const TopicImage& topic) const;
};

}  // namespace ottla
