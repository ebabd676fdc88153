#include "core/broker/api/services.h"

#include "core/access/denial_log.h"
#include "core/broker/api/append_queue.h"
#include "core/broker/api/fetch_read.h"
#include "core/broker/connection/password_verifier.h"
#include "core/broker/control/metadata_cache.h"
#include "core/broker/control/node_liveness.h"
#include "core/broker/health/activity.h"
#include "core/broker/health/clock_check.h"
#include "core/broker/health/condition_monitor.h"
#include "core/broker/health/digest_server.h"
#include "core/broker/health/directory_health.h"
#include "core/broker/health/foreign_nodes.h"
#include "core/broker/health/isolation_check.h"
#include "core/broker/health/replica_comparisons.h"
#include "core/broker/partitions/batch_validator.h"
#include "core/broker/partitions/cold_reads.h"
#include "core/broker/partitions/confirmation_wait.h"
#include "core/broker/partitions/log_bounds_router.h"
#include "core/broker/partitions/mirror_reports.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/partitions/rejected_batches.h"
#include "core/broker/registry/schema_lookup.h"
#include "core/broker/registry/schema_registry.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/broker/security/audit_log.h"
#include "core/broker/shares/share_manager.h"
#include "core/broker/transactions/markers.h"
#include "core/broker/transactions/producer_ids.h"
#include "core/broker/transactions/transaction_check.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/storage/log/marks.h"

namespace ottla {

Services::Services(BrokerId id, SettingValues& node, LogSink& log_sink, Entropy& random)
    : BrokerState(id, node, log_sink, random),
      marks(std::make_unique<Marks>()),
      metrics(std::make_unique<Metrics>()),
      activity(std::make_unique<Activity>()),
      jobs(std::make_unique<JobQueue>()),
      peer_requests(std::make_unique<PeerRequests>(id, now)),
      node_liveness(std::make_unique<NodeLiveness>()),
      metadata_cache(std::make_unique<MetadataCache>()),
      validator(std::make_unique<BatchValidator>()),
      cold_reads(std::make_unique<ColdReads>()),
      fetch_scratch(std::make_unique<FetchScratch>()),
      rejected_batches(std::make_unique<RejectedBatches>(*sink, now)),
      topics(std::make_unique<TopicConfigCache>(node, node.profile(), log_sink)),
      password_checks(std::make_unique<PasswordVerifier>(*jobs)),
      denials(std::make_unique<DenialLog>()),
      clock(std::make_unique<ClockCheck>()),
      isolation(std::make_unique<IsolationCheck>(*this, *peer_requests)),
      foreign_nodes(std::make_unique<ForeignNodes>(*this)),
      mirror_reports(std::make_unique<MirrorReports>()),
      purgatory(std::make_unique<Purgatory>(budget)),
      producer_ids(std::make_unique<ProducerIdManager>(*this, *purgatory)),
      audit(std::make_unique<AuditLog>(*this, *purgatory)) {}

Services::~Services() { jobs->forget_running(); }

const SettingValues& Services::topic_settings(const TopicImage& topic) const { return topics->values(*image, topic); }
const TopicLogConfig& Services::topic_log_config(const TopicImage& topic) const { return topics->rules(*image, topic); }

}  // namespace ottla
