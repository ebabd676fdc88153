#include "cluster/clients/admin/scrub.h"

#include <algorithm>

namespace ottla::admin {
namespace {

constexpr Duration kRepairWait = Duration::from_s(3);

Future<ScrubReport> ask_nodes(Admin admin, ScrubReport report, const PartitionsByTopic& partitions, bool starts) {
  std::vector<Future<std::vector<LogDirectory>>> nodes;
  for (const auto& [id, endpoint] : report.endpoints) {
    admin.scheduler->client().network().add_broker(BrokerId(id), endpoint);
    nodes.push_back(describe_log_directories(admin, id, partitions, starts));
  }
  return when_all(nodes).then([report](const std::vector<std::vector<LogDirectory>>& each) mutable {
    report.left_count = 0;
    report.damage.clear();
    for (const std::vector<LogDirectory>& directories : each) {
      for (const LogDirectory& directory : directories) {
        const std::string node = nodes_text({directory.node});
        if (directory.broker_epoch < 0)
          throw Error(ErrorCode::unsupported_version, node + " does not support scrubbing; only Ottla nodes do");
        if (report.broker_epochs.emplace(directory.node, directory.broker_epoch).first->second !=
            directory.broker_epoch)
          throw Error(ErrorCode::invalid_state, node + " restarted, which ended its scrub. Start the scrub again");
        report.left_count += directory.scrub_left_count;
        report.replica_count += directory.replica_sizes.size();
        for (const auto& [partition, size] : directory.replica_sizes) report.size += size;
        std::ranges::copy_if(directory.damage, std::back_inserter(report.damage), [&](const ReplicaDamage& damage) {
          return report.topics.empty() ||
                 report.topics.contains(damage.partition.substr(0, damage.partition.rfind('-')));
        });
      }
    }
    return report;
  });
}

PartitionsByTopic no_partitions() { return std::make_shared<PartitionsByTopic::element_type>(); }

}  // namespace

size_t ScrubReport::count(std::string_view state) const {
  return std::ranges::count(damage, state, &ReplicaDamage::state);
}

Future<ScrubReport> start_scrub(Admin admin, std::vector<std::string> topics, bool starts) {
  const std::set<std::string> names(topics.begin(), topics.end());
  return fetch_cluster(admin, std::move(topics)).then([=](const ClusterDescription& cluster) {
    ScrubReport report{.endpoints = cluster.endpoints_of_live_brokers(), .topics = names};
    for (const auto& [id, broker] : cluster.brokers) {
      if (!broker.is_up && broker.replica_count > 0) report.down.insert(id);
    }
    if (!starts || names.empty()) return ask_nodes(admin, report, starts ? nullptr : no_partitions(), starts);
    const auto named = std::make_shared<std::map<std::string, std::vector<int32_t>>>();
    for (const PartitionInfo& partition : cluster.partitions) (*named)[partition.topic].push_back(partition.index);
    return ask_nodes(admin, report, named, true);
  });
}

Future<ScrubReport> await_scrub(Admin admin, ScrubReport started) {
  const auto ask = [started = std::move(started)](Admin once) {
    return ask_nodes(once, started, no_partitions(), false);
  };
  return admin.retry<ScrubReport>(ask, [](const ScrubReport& report) { return report.left_count == 0; })
      .then([admin, ask](ScrubReport report) -> Future<ScrubReport> {
        if (report.left_count > 0 || !report.is_repairing()) return report;
        return admin.within(kRepairWait).retry<ScrubReport>(ask, [](const ScrubReport& now) {
          return !now.is_repairing();
        });
      });
}

Future<ScrubReport> scrub(Admin admin, std::vector<std::string> topics) {
  return start_scrub(admin, std::move(topics), true)
      .then([admin](ScrubReport started) { return await_scrub(admin, std::move(started)); })
      .then([](ScrubReport report) {
        if (report.left_count > 0)
          throw Error(ErrorCode::timed_out,
                      "the scrub has started but is not complete yet. It continues in the background");
        return report;
      });
}

}  // namespace ottla::admin
