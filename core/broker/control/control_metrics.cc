// The metrics of the controller and of the metadata quorum.
#include "core/broker/control/control_module.h"

#include <algorithm>

#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/replication/controller/auto_balancer.h"

namespace ottla {
namespace {

void write_quorum(PrometheusPage& page, const Quorum& quorum, Timestamp now) {
  const bool leads = quorum.leading().has_value();
  page.one("ottla_quorum_leads", "gauge", "Whether this node is the controller. Exactly one should be.", leads ? 1 : 0);
  page.one("ottla_quorum_leader_id", "gauge", "The node that is the controller; -1 if this one knows none.",
           quorum.leader().value());
  page.one("ottla_quorum_epoch", "gauge", "The epoch, which grows with each election.", quorum.epoch().value());
  page.one("ottla_quorum_voters", "gauge", "Nodes that vote.", quorum.voters().count());
  page.one("ottla_quorum_log_end_offset", "gauge", "End of the metadata log on this node.", quorum.log_end().value());
  page.one("ottla_quorum_committed_offset", "gauge",
           "The offset up to which this node knows the metadata log is committed.", quorum.committed_end().value());
  if (!leads) return;
  const std::vector<QuorumNode> nodes = quorum.nodes();
  const auto each = [&](std::string_view name, std::string_view help, auto write) {
    page.describe(name, "gauge", help);
    for (const QuorumNode& node : nodes) {
      // A node that has not contacted this leader has no known log end.
      if (node.log_end < Offset(0)) continue;
      write(name,
            PrometheusPage::label("node", std::to_string(node.node.id.value())) +
                (node.is_voter ? ",votes=\"yes\"" : ",votes=\"no\""),
            node);
    }
  };
  each("ottla_quorum_lag_records", "Records of the metadata log that a node lacks on its disk.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.value(name, labels, std::max<int64_t>(quorum.log_end() - node.log_end, 0));
       });
  each("ottla_quorum_last_contact_seconds", "Time since the controller last received a message from a node.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.value(name, labels, std::max(now - node.last_contact, Duration()));
       });
}

}  // namespace

void ControlModule::write_metrics(std::string& text) const {
  PrometheusPage page(text);
  const bool is_controller = quorum.leading().has_value();
  const ClusterCounts& counts = broker_.image->counts();
  const PartitionChangeMetrics& changes = broker_.metrics->partition_changes();
  const AutoBalancer* balancer = controller.balancer();
  page.one("ottla_partitions_offline", "gauge", "Partitions without a leader. It is 0 on all nodes but the controller.",
           is_controller ? counts.partitions().leaderless : 0);
  page.one("ottla_partitions_reassigning", "gauge",
           "Partitions whose replicas are being moved. It is 0 on all nodes but the controller.",
           is_controller ? counts.partitions().reassigning : 0);
  page.one("ottla_leader_elections_total", "counter", "Partition leaders that this node has elected as the controller.",
           changes.elections);
  page.one("ottla_leader_elections_unclean_total", "counter", "Elected leaders that may lack acknowledged records.",
           changes.unclean_elections);
  page.one("ottla_balance_moves_total", "counter",
           "Automatic moves that this node has started since it became the controller.",
           balancer == nullptr ? 0 : balancer->started_count());
  page.one("ottla_nodes_dead", "gauge",
           "Nodes with replicas that have been down for ottla.balance.dead.node.ms. It is 0 on all nodes but the "
           "controller.",
           balancer == nullptr ? 0 : balancer->dead_count());
  page.one("ottla_quorum_recovery_id", "gauge", "The forced recovery that this node belongs to; 0 if there was none.",
           partitions_.directories.recovery.value());
  write_quorum(page, quorum, broker_.wall);
}

}  // namespace ottla
