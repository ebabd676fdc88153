#include "cluster/cli/admin/transaction_description.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/model/topic_name.h"
#include "core/wire/messages/61_describe_producers.h"
#include "core/wire/messages/65_describe_transactions.h"
#include "core/wire/messages/66_list_transactions.h"

namespace ottla::cli {
namespace {

TransactionDescription read_description(const wire::DescribeTransactionsResponse::TransactionState& state) {
  TransactionDescription info{.id = std::string(state.transactional_id.view()),
                              .state = lower_case(state.transaction_state.view()),
                              .producer = state.producer_id,
                              .epoch = state.producer_epoch,
                              .timeout_ms = state.transaction_timeout_ms,
                              .began_ms = state.transaction_start_time_ms,
                              .partitions = {}};
  for (const auto& topic : state.topics) {
    for (const int32_t index : topic.partitions) {
      info.partitions.push_back({std::string(topic.topic.view()), PartitionIndex(index)});
    }
  }
  std::sort(info.partitions.begin(), info.partitions.end());
  if (!info.is_open()) info.began_ms = -1;  // older brokers report when the last one began
  return info;
}

// The ids must all have this coordinator. Those that have expired meanwhile are missing.
std::vector<TransactionDescription> describe_transactions(ClusterClient& client, const ClientTarget& coordinator,
                                                          std::span<const wire::String> ids) {
  using Response = wire::DescribeTransactionsResponse;
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = ids;
  const auto error_of = [](const Response& response) {
    for (const auto& state : response.transaction_states) {
      if (is_retriable(error_from_wire(state.error_code))) return state.error_code;
    }
    return int16_t{0};
  };
  std::vector<TransactionDescription> found;
  for (const auto& state : client.send_to<Response>(coordinator, request, error_of).transaction_states) {
    if (state.error_code == 0) {
      found.push_back(read_description(state));
    } else if (error_from_wire(state.error_code) != ErrorCode::transactional_id_not_found) {
      throw CommandError("transactional id " + std::string(state.transactional_id.view()) + ": " +
                         error_text(state.error_code));
    }
  }
  return found;
}

}  // namespace

TransactionList fetch_transactions(ClusterClient& client) {
  using Response = wire::ListTransactionsResponse;
  std::vector<TransactionDescription> all;
  MissingNodes missing = for_each_coordinator(client, kTransactionStateTopic, [&](BrokerId node) {
    const auto response = client.send_to<Response>(node, wire::ListTransactionsRequest(),
                                                   [](const Response& received) { return received.error_code; });
    if (response.error_code != 0) {
      throw CommandError("node " + std::to_string(node.value()) + ": " + error_text(response.error_code));
    }
    if (response.transaction_states.empty()) return;
    const auto ids = client.arena().array<wire::String>(response.transaction_states.size());
    for (size_t i = 0; i < ids.size(); ++i) ids[i] = response.transaction_states[i].transactional_id;
    std::ranges::move(describe_transactions(client, node, ids), std::back_inserter(all));
  });
  std::ranges::sort(all, {}, &TransactionDescription::id);
  return {std::move(all), std::move(missing)};
}

TransactionDescription fetch_transaction(ClusterClient& client, const std::string& id) {
  const auto ids = client.arena().array<wire::String>(1);
  ids[0] = std::string_view(id);
  std::vector<TransactionDescription> found = describe_transactions(client, CoordinatorKey::of_transactions(id), ids);
  if (found.size() == 1) return std::move(found.front());
  throw CommandError("there is no transactional id \"" + id + "\". `ottla transaction list` shows all that there are");
}

std::vector<OpenProducer> fetch_open_producers(ClusterClient& client, const std::vector<TopicPartition>& partitions) {
  using Request = wire::DescribeProducersRequest;
  using Response = wire::DescribeProducersResponse;
  const std::set<TopicPartition> wanted(partitions.begin(), partitions.end());
  std::map<int32_t, std::vector<TopicPartition>> by_leader;
  for (const PartitionInfo& partition : fetch_cluster(client).partitions) {
    TopicPartition name{partition.topic, PartitionIndex(partition.index)};
    if (partition.leader >= 0 && (wanted.empty() || wanted.contains(name))) {
      by_leader[partition.leader].push_back(std::move(name));
    }
  }
  std::vector<OpenProducer> open;
  for (const auto& [leader, names] : by_leader) {
    const auto topics = client.arena().array<Request::Topic>(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      const auto index = client.arena().array<int32_t>(1);
      index[0] = names[i].partition.value();
      topics[i].name = std::string_view(names[i].topic);
      topics[i].partition_indexes = index;
    }
    Request request;
    request.topics = topics;
    const auto response =
        client.send_to<Response>(BrokerId(leader), request, [](const Response&) { return int16_t{0}; });
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        for (const auto& producer : partition.active_producers) {
          if (producer.current_txn_start_offset < 0) continue;
          open.push_back({.partition = {std::string(topic.name.view()), PartitionIndex(partition.partition_index)},
                          .producer = producer.producer_id,
                          .epoch = static_cast<int16_t>(producer.producer_epoch),
                          .coordinator_epoch = producer.coordinator_epoch,
                          .first = Offset(producer.current_txn_start_offset),
                          .last_ms = producer.last_timestamp});
        }
      }
    }
  }
  return open;
}

std::vector<OpenProducer> find_hanging(ClusterClient& client) {
  // The partitions are queried first. A coordinator knows a partition before it gets records, and until it has its
  // marker.
  std::vector<OpenProducer> open = fetch_open_producers(client, {});
  if (open.empty()) return {};
  std::set<std::pair<int64_t, TopicPartition>> known;
  const auto [transactions, missing] = fetch_transactions(client);
  if (!missing.is_complete) throw CommandError("cannot tell which transactions hang: " + missing.text);
  for (const TransactionDescription& transaction : transactions) {
    for (const TopicPartition& partition : transaction.partitions) known.emplace(transaction.producer, partition);
  }
  std::erase_if(open, [&](const OpenProducer& one) { return known.contains({one.producer, one.partition}); });
  if (open.empty()) return {};
  // Those that ended in between are closed now.
  std::vector<TopicPartition> suspects;
  for (const OpenProducer& one : open) suspects.push_back(one.partition);
  std::set<std::tuple<TopicPartition, int64_t, Offset>> still;
  for (const OpenProducer& one : fetch_open_producers(client, suspects))
    still.emplace(one.partition, one.producer, one.first);
  std::erase_if(open, [&](const OpenProducer& one) {
    return !still.contains({one.partition, one.producer, one.first});
  });
  return open;
}

}  // namespace ottla::cli
