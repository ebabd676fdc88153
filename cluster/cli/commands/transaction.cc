// ottla transaction: lists, describes and aborts transactions.
//
//   ottla transaction list
//   ottla transaction describe billing-1
//   ottla transaction abort billing-1                 also fences the producer that has it open
//   ottla transaction abort --partition orders-0      one that no coordinator knows any more
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/admin/transaction_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/base/json_writer.h"
#include "core/model/settings.h"
#include "core/os/posix_clock.h"
#include "core/wire/messages/22_init_producer_id.h"
#include "core/wire/messages/27_write_txn_markers.h"

namespace ottla::cli {
namespace {

constexpr wire::Version kInitProducerIdVersionBefore2pc = 5;

struct TransactionOptions : ConnectionOptions {
  std::string id;
  std::string partition;
};

std::string age_text(int64_t since_ms) {
  return since_ms < 0 ? "-" : std::to_string(std::max<int64_t>(0, wall_now().ms() - since_ms) / 1000) + " s";
}

void print_json(const TransactionDescription& info) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("transactionalId"), json.string(info.id);
  json.key("state"), json.string(info.state);
  json.key("producerId"), json.number(info.producer);
  json.key("producerEpoch"), json.number(info.epoch);
  json.key("startTime"), info.began_ms < 0 ? json.null() : json.number(info.began_ms);
  json.key("timeoutMs"), json.number(info.timeout_ms);
  json.key("partitions"), json.begin_array();
  for (const TopicPartition& partition : info.partitions) json.string(partition.text());
  json.end_array();
  json.end_object();
  std::puts(text.c_str());
}

// One that no coordinator knows has no transactional id.
void print_json(const OpenProducer& hanging) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("transactionalId"), json.null();
  json.key("state"), json.string("hanging");
  json.key("producerId"), json.number(hanging.producer);
  json.key("producerEpoch"), json.number(hanging.epoch);
  json.key("startTime"), json.null();
  json.key("timeoutMs"), json.null();
  json.key("partitions"), json.begin_array(), json.string(hanging.partition.text()), json.end_array();
  json.end_object();
  std::puts(text.c_str());
}

void print_transactions(const TransactionOptions& options, const std::vector<TransactionDescription>& transactions,
                        const std::vector<OpenProducer>& hanging) {
  if (options.json) {
    for (const TransactionDescription& info : transactions) print_json(info);
    for (const OpenProducer& one : hanging) print_json(one);
    return;
  }
  if (transactions.empty() && hanging.empty()) return void(std::puts("There are no transactions."));
  if (!transactions.empty()) {
    TextTable table({"TRANSACTIONAL-ID", "STATE", "DURATION", "PRODUCER-ID", "PARTITIONS"});
    for (const TransactionDescription& info : transactions) {
      table.add({info.id, info.state, age_text(info.began_ms), std::to_string(info.producer),
                 std::to_string(info.partitions.size())});
    }
    std::printf("%s", table.text().c_str());
  }
  std::vector<Diagnosis> diagnoses;
  for (const OpenProducer& one : hanging) {
    const std::string partition = one.partition.text();
    diagnoses.push_back({"Partition " + partition +
                             " has a transaction that no coordinator knows. Consumers with "
                             "read_committed stop at offset " +
                             std::to_string(one.first.value()) + ".",
                         "`ottla transaction abort --partition " + partition + "` aborts it."});
  }
  std::printf("%s", describe(diagnoses).c_str());
}

void list_transactions(const TransactionOptions& options) {
  ClusterClient client(options);
  const auto [transactions, missing] = fetch_transactions(client);
  if (missing.is_complete) {
    print_transactions(options, transactions, find_hanging(client));
  } else if (!transactions.empty()) {
    print_transactions(options, transactions, {});
  }
  missing.report();
}

void describe_transaction(const TransactionOptions& options) {
  ClusterClient client(options);
  const TransactionDescription info = fetch_transaction(client, options.id);
  if (options.json) return print_json(info);
  std::printf("%s is %s. Its producer is %lld, in epoch %d.\n", info.id.c_str(), info.state.c_str(),
              static_cast<long long>(info.producer), info.epoch);
  if (!info.is_open()) return;
  std::printf("It has been open for %s, and is aborted after %lld s.\n\n", age_text(info.began_ms).c_str(),
              static_cast<long long>(info.timeout_ms / 1000));
  std::map<TopicPartition, Offset> firsts;
  for (const OpenProducer& one : fetch_open_producers(client, info.partitions)) {
    if (one.producer == info.producer) firsts[one.partition] = one.first;
  }
  TextTable table({"PARTITION", "START-OFFSET"});
  for (const TopicPartition& partition : info.partitions) {
    const auto first = firsts.find(partition);
    table.add({partition.text(), first == firsts.end() ? "-" : std::to_string(first->second.value())});
  }
  std::printf("%s", table.text().c_str());
}

// ---- abort

// A new producer of the same id fences the old one, and the coordinator aborts what that has left open.
void abort_known(ClusterClient& client, const std::string& id) {
  using Response = wire::InitProducerIdResponse;
  const TransactionDescription info = fetch_transaction(client, id);
  if (!info.is_open()) throw CommandError(id + " has no transaction open; its state is " + info.state);
  wire::InitProducerIdRequest request;
  request.transactional_id = std::string_view(id);
  request.transaction_timeout_ms = static_cast<int32_t>(info.timeout_ms);
  const auto response = client.send_to<Response>(
      CoordinatorKey::of_transactions(id), request, [](const Response& received) { return received.error_code; },
      kInitProducerIdVersionBefore2pc);
  if (response.error_code != 0) throw CommandError(id + ": " + error_text(response.error_code));
}

void abort_hanging(ClusterClient& client, const OpenProducer& hanging) {
  using Request = wire::WriteTxnMarkersRequest;
  using Response = wire::WriteTxnMarkersResponse;
  const auto index = client.arena().array<int32_t>(1);
  index[0] = hanging.partition.partition.value();
  const auto topic = client.arena().array<Request::Topic>(1);
  topic[0].name = std::string_view(hanging.partition.topic);
  topic[0].partition_indexes = index;
  const auto marker = client.arena().array<Request::Marker>(1);
  marker[0].producer_id = hanging.producer;
  marker[0].producer_epoch = hanging.epoch;
  marker[0].coordinator_epoch = std::max(0, hanging.coordinator_epoch);
  marker[0].topics = topic;
  Request request;
  request.markers = marker;
  const auto error_of = [](const Response& response) {
    for (const auto& result : response.markers) {
      for (const auto& of_topic : result.topics) {
        for (const auto& partition : of_topic.partitions) return partition.error_code;
      }
    }
    return int16_t{0};
  };
  const int16_t error = error_of(client.send_to<Response>(hanging.partition, request, error_of));
  if (error != 0) throw CommandError("partition " + hanging.partition.text() + ": " + error_text(error));
}

void abort_in_partition(ClusterClient& client, const std::string& partition) {
  size_t aborted = 0;
  for (const OpenProducer& one : find_hanging(client)) {
    if (one.partition.text() != partition) continue;
    abort_hanging(client, one);
    ++aborted;
  }
  if (aborted > 0) return;
  throw CommandError("partition " + partition +
                     " has no transaction that its coordinator does not know. `ottla transaction list` "
                     "shows the others, which are aborted by their ids");
}

void abort_transaction(const TransactionOptions& options) {
  if (options.id.empty() == options.partition.empty()) {
    throw CommandError(
        "`ottla transaction abort` needs a transactional id, or --partition TOPIC-N for a transaction that no "
        "coordinator knows");
  }
  ClusterClient client(options);
  options.id.empty() ? abort_in_partition(client, options.partition) : abort_known(client, options.id);
  const std::string where = options.id.empty() ? "in partition " + options.partition : "of " + options.id;
  print_message(options, "The transaction " + where + " is aborted.");
}

}  // namespace

void add_transaction_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("transaction", "Lists, describes and aborts transactions, including hanging ones.");
  auto options = std::make_shared<TransactionOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(const TransactionOptions&)) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->callback([options, run] { run(*options); });
    return sub;
  };
  add("list", "Lists all transactional ids, and open transactions that no coordinator knows.", list_transactions);
  add("describe", "Shows the partitions of a transaction.", describe_transaction)
      ->add_option("ID", options->id, "The transactional id.")
      ->required();
  CLI::App* abort_command = add("abort", "Aborts an open transaction, and fences its producer.", abort_transaction);
  abort_command->add_option("ID", options->id, "The transactional id.");
  abort_command->add_option("--partition", options->partition,
                            "Abort the hanging transaction in this partition (orders-0), which no coordinator knows.");
}

}  // namespace ottla::cli
