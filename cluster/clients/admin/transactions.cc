#include "cluster/clients/admin/transactions.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/27_write_txn_markers.h"
#include "core/protocol/wire/messages/61_describe_producers.h"
#include "core/protocol/wire/messages/65_describe_transactions.h"
#include "core/protocol/wire/messages/66_list_transactions.h"

namespace ottla::admin {
namespace {

constexpr wire::Version kInitProducerIdVersionBefore2pc = 5;

using Transactions = std::vector<TransactionDescription>;
using OpenProducers = std::vector<OpenProducer>;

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
Future<Transactions> describe_transactions(Admin admin, const Route& coordinator, std::vector<std::string> ids) {
  if (ids.empty()) return Transactions();
  return admin.send<wire::DescribeTransactionsRequest, wire::DescribeTransactionsResponse>(
      coordinator,
      [ids = std::move(ids)](wire::DescribeTransactionsRequest& request, wire::Arena& arena) {
        request.transactional_ids = views_of(ids, arena);
      },
      [](const wire::DescribeTransactionsResponse& response) {
        Transactions found;
        for (const auto& state : response.transaction_states) {
          if (error_from_wire(state.error_code) == ErrorCode::transactional_id_not_found) continue;
          check_code(state.error_code, "transactional id " + std::string(state.transactional_id.view()));
          found.push_back(read_description(state));
        }
        return found;
      });
}

Future<TransactionList> list_transactions_once(Admin admin, std::string_view state) {
  const auto all = std::make_shared<Transactions>();
  const auto build = [state](wire::ListTransactionsRequest& request, wire::Arena& arena) {
    if (!state.empty()) add_only(request.state_filters, arena) = state;
  };
  const auto ask = [admin, all, build](const Route& route) {
    const auto read = [node = std::get<BrokerId>(route.to).value()](const wire::ListTransactionsResponse& response) {
      check_code(response.error_code, nodes_text({node}));
      std::vector<std::string> ids;
      for (const auto& each : response.transaction_states) ids.emplace_back(each.transactional_id.view());
      return ids;
    };
    return admin.send<wire::ListTransactionsRequest, wire::ListTransactionsResponse>(route, build, read)
        .then([admin, route](std::vector<std::string> ids) {
          return describe_transactions(admin, route, std::move(ids));
        })
        .then([all](Transactions found) {
          std::ranges::move(found, std::back_inserter(*all));
          return Done();
        });
  };
  return ask_coordinators(admin, std::string(kTransactionStateTopic), ask).then([all](MissingNodes missing) {
    std::ranges::sort(*all, {}, &TransactionDescription::id);
    return TransactionList{std::move(*all), std::move(missing)};
  });
}

// `state` is a literal; empty: all.
Future<TransactionList> list_transactions(Admin admin, std::string_view state) {
  return admin.retry<TransactionList>([state](Admin once) { return list_transactions_once(once, state); },
                                      [](const TransactionList& list) { return list.missing.is_complete; });
}

Future<OpenProducers> describe_producers(Admin admin, const Route& leader, std::vector<TopicPartition> names) {
  using Request = wire::DescribeProducersRequest;
  return admin.send<Request, wire::DescribeProducersResponse>(
      leader,
      [names = std::move(names)](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(names.size());
        for (size_t i = 0; i < names.size(); ++i) {
          topics[i].name = std::string_view(names[i].topic);
          add_only(topics[i].partition_indexes, arena) = names[i].partition.value();
        }
        request.topics = topics;
      },
      [](const wire::DescribeProducersResponse& response) {
        OpenProducers open;
        for (const auto& topic : response.topics) {
          for (const auto& partition : topic.partitions) {
            for (const auto& producer : partition.active_producers) {
              if (producer.current_txn_start_offset < 0) continue;
              open.push_back({.partition = {std::string(topic.name.view()), PartitionIndex(partition.partition_index)},
                              .producer = producer.producer_id,
                              .epoch = static_cast<int16_t>(producer.producer_epoch),
                              .coordinator_epoch = producer.coordinator_epoch,
                              .first = Offset(producer.current_txn_start_offset)});
            }
          }
        }
        return open;
      });
}

// Those of `open` that no coordinator knows, and that have not ended since.
Future<OpenProducers> keep_unknown(Admin admin, OpenProducers open, const TransactionList& list) {
  if (!list.missing.is_complete) {
    throw Error(ErrorCode::coordinator_not_available,
                "cannot tell which transactions are hanging: " + list.missing.text());
  }
  std::set<std::pair<int64_t, TopicPartition>> known;
  for (const TransactionDescription& transaction : list.transactions) {
    for (const TopicPartition& partition : transaction.partitions) known.emplace(transaction.producer, partition);
  }
  std::erase_if(open,
                [&](const OpenProducer& producer) { return known.contains({producer.producer, producer.partition}); });
  if (open.empty()) return open;
  std::vector<TopicPartition> suspects;
  for (const OpenProducer& producer : open) suspects.push_back(producer.partition);
  return fetch_open_producers(admin, std::move(suspects)).then([open](const OpenProducers& later) mutable {
    std::set<std::tuple<TopicPartition, int64_t, Offset>> still;
    for (const OpenProducer& producer : later) still.emplace(producer.partition, producer.producer, producer.first);
    std::erase_if(open, [&](const OpenProducer& producer) {
      return !still.contains({producer.partition, producer.producer, producer.first});
    });
    return std::move(open);
  });
}

Future<Done> abort_hanging(Admin admin, OpenProducer hanging) {
  using Request = wire::WriteTxnMarkersRequest;
  return admin.send<Request, wire::WriteTxnMarkersResponse>(
      {.to = hanging.partition, .is_change = true},
      [hanging](Request& request, wire::Arena& arena) {
        Request::Marker& marker = add_only(request.markers, arena);
        marker.producer_id = hanging.producer;
        marker.producer_epoch = hanging.epoch;
        marker.coordinator_epoch = std::max(0, hanging.coordinator_epoch);
        Request::Topic& topic = add_only(marker.topics, arena);
        topic.name = std::string_view(hanging.partition.topic);
        add_only(topic.partition_indexes, arena) = hanging.partition.partition.value();
      },
      [about = "partition " + hanging.partition.text()](const wire::WriteTxnMarkersResponse& response) {
        const auto& topic = only_result(only_result(response.markers, about).topics, about);
        check_code(only_result(topic.partitions, about).error_code, about);
        return Done();
      });
}

// A new producer of the same id fences the old one, and the coordinator aborts what that has left open.
Future<Done> replace_producer(Admin admin, const TransactionDescription& info) {
  return admin.send<wire::InitProducerIdRequest, wire::InitProducerIdResponse>(
      {.to = CoordinatorKey::of_transactions(info.id),
       .highest = kInitProducerIdVersionBefore2pc,
       .is_change = true,
       .is_idempotent = false},
      [info](wire::InitProducerIdRequest& request, wire::Arena&) {
        request.transactional_id = std::string_view(info.id);
        request.transaction_timeout_ms = static_cast<int32_t>(info.timeout_ms);
      },
      [about = info.id](const wire::InitProducerIdResponse& response) {
        check_code(response.error_code, about);
        return Done();
      });
}

}  // namespace

Future<TransactionList> fetch_transactions(Admin admin) { return list_transactions(admin, ""); }

Future<TransactionList> fetch_committing_transactions(Admin admin) { return list_transactions(admin, "PrepareCommit"); }

Future<TransactionDescription> fetch_transaction(Admin admin, std::string id) {
  return describe_transactions(admin, {.to = CoordinatorKey::of_transactions(id)}, {id}).then([id](Transactions found) {
    if (found.size() == 1) return std::move(found.front());
    throw Error(ErrorCode::transactional_id_not_found,
                "there is no transactional id \"" + id + "\". `ottla transaction list` lists them all");
  });
}

Future<Done> fence_producer(Admin admin, std::string id) {
  return fetch_transaction(admin, std::move(id)).then([admin](const TransactionDescription& info) {
    return replace_producer(admin, info);
  });
}

Future<Done> abort_transaction(Admin admin, std::string id) {
  return fetch_transaction(admin, std::move(id)).then([admin](const TransactionDescription& info) {
    if (!info.is_open()) {
      throw Error(ErrorCode::invalid_txn_state, info.id + " has no open transaction; its state is " + info.state);
    }
    return replace_producer(admin, info);
  });
}

Future<OpenProducers> fetch_open_producers(Admin admin, std::vector<TopicPartition> partitions) {
  const std::set<TopicPartition> wanted(partitions.begin(), partitions.end());
  return fetch_metadata(admin, {}).then([admin, wanted](const Metadata& metadata) {
    std::map<int32_t, std::vector<TopicPartition>> by_leader;
    for (const PartitionInfo& partition : metadata.partitions) {
      if (partition.leader < 0 || (!wanted.empty() && !wanted.contains(partition.id()))) continue;
      by_leader[partition.leader].push_back(partition.id());
    }
    std::vector<Future<OpenProducers>> asked;
    for (auto& [leader, names] : by_leader) {
      asked.push_back(describe_producers(admin, metadata.route_to(admin, leader), std::move(names)));
    }
    return when_all(asked).then([](const std::vector<OpenProducers>& of_leaders) {
      OpenProducers open;
      for (const OpenProducers& some : of_leaders) open.insert(open.end(), some.begin(), some.end());
      return open;
    });
  });
}

// The partitions are asked first. A coordinator knows a partition before it gets records, and until it has its marker.
Future<OpenProducers> find_hanging(Admin admin) {
  return fetch_open_producers(admin, {}).then([admin](const OpenProducers& open) -> Future<OpenProducers> {
    if (open.empty()) return open;
    return fetch_transactions(admin).then([=](const TransactionList& list) { return keep_unknown(admin, open, list); });
  });
}

Future<Done> abort_hanging_in(Admin admin, std::string partition) {
  return find_hanging(admin).then([admin, partition](const OpenProducers& hanging) {
    std::vector<Future<Done>> aborts;
    for (const OpenProducer& producer : hanging) {
      if (producer.partition.text() == partition) aborts.push_back(abort_hanging(admin, producer));
    }
    if (!aborts.empty()) return when_all(aborts).discard_value();
    throw Error(
        ErrorCode::invalid_txn_state,
        "partition " + partition +
            " has no hanging transaction. `ottla transaction list` shows the others, which you can abort by id");
  });
}

Fields TransactionDescription::fields() const {
  return {{"transactionalId", id},
          {"state", state},
          {"producerId", producer},
          {"producerEpoch", epoch},
          {"startTime", null_if(began_ms < 0, began_ms)},
          {"timeoutMs", timeout_ms},
          {"partitions", JsonArray(partitions, std::mem_fn(&TopicPartition::text))}};
}

Fields OpenProducer::fields() const {
  return {{"transactionalId", Json()},
          {"state", "hanging"},
          {"producerId", producer},
          {"producerEpoch", epoch},
          {"startTime", Json()},
          {"timeoutMs", Json()},
          {"partitions", JsonArray({partition.text()})}};
}

}  // namespace ottla::admin
