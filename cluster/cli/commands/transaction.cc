// ottla transaction: the transactions of a cluster, and how to end one that nobody ends.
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
#include "cluster/cli/text_table.h"
#include "cluster/cli/admin/transaction_description.h"
#include "cluster/cli/commands/commands.h"
#include "core/base/json_writer.h"
#include "core/model/settings.h"
#include "core/os/posix_clock.h"
#include "core/wire/messages/22_init_producer_id.h"
#include "core/wire/messages/27_write_txn_markers.h"

namespace ottla::cli {
namespace {

constexpr wire::Version kInitWithoutTwoPhases = 5;

struct TransactionOptions : ClusterChoice {
  std::string id;
  std::string partition;
};

std::string age_text(int64_t since_ms) {
  return since_ms < 0 ? "-" : std::to_string(std::max<int64_t>(0, wall_now().ms() - since_ms) / 1000) + " s";
}

void print_json(const TransactionDescription& facts) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("transactionalId"), json.string(facts.id);
  json.key("state"), json.string(facts.state);
  json.key("producerId"), json.number(facts.producer);
  json.key("producerEpoch"), json.number(facts.epoch);
  json.key("startTime"), facts.began_ms < 0 ? json.null() : json.number(facts.began_ms);
  json.key("timeoutMs"), json.number(facts.timeout_ms);
  json.key("partitions"), json.begin_array();
  for (const TopicPartition& partition : facts.partitions) json.string(partition.text());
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
    for (const TransactionDescription& facts : transactions) print_json(facts);
    for (const OpenProducer& one : hanging) print_json(one);
    return;
  }
  if (transactions.empty() && hanging.empty()) return void(std::puts("There are no transactions."));
  if (!transactions.empty()) {
    TextTable table({"TRANSACTIONAL ID", "STATE", "OPEN FOR", "PRODUCER", "PARTITIONS"});
    for (const TransactionDescription& facts : transactions) {
      table.add({facts.id, facts.state, age_text(facts.began_ms), std::to_string(facts.producer),
                 std::to_string(facts.partitions.size())});
    }
    std::printf("%s", table.text().c_str());
  }
  std::vector<Diagnosis> diagnoses;
  for (const OpenProducer& one : hanging) {
    const std::string partition = one.partition.text();
    diagnoses.push_back({"Partition " + partition +
                            " has a transaction that no coordinator knows. Readers of committed "
                            "records stop at offset " +
                            std::to_string(one.first.value()) + ".",
                        "`ottla transaction abort --partition " + partition + "` ends it."});
  }
  std::printf("%s", describe(diagnoses).c_str());
}

void list(const TransactionOptions& options) {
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
  const TransactionDescription facts = fetch_transaction(client, options.id);
  if (options.json) return print_json(facts);
  std::printf("%s is %s. Its producer is %lld, in epoch %d.\n", facts.id.c_str(), facts.state.c_str(),
              static_cast<long long>(facts.producer), facts.epoch);
  if (!facts.is_open()) return;
  std::printf("It has been open for %s, and is aborted after %lld s.\n\n", age_text(facts.began_ms).c_str(),
              static_cast<long long>(facts.timeout_ms / 1000));
  std::map<TopicPartition, Offset> firsts;
  for (const OpenProducer& one : fetch_open_producers(client, facts.partitions)) {
    if (one.producer == facts.producer) firsts[one.partition] = one.first;
  }
  TextTable table({"PARTITION", "FIRST OFFSET"});
  for (const TopicPartition& partition : facts.partitions) {
    const auto first = firsts.find(partition);
    table.add({partition.text(), first == firsts.end() ? "-" : std::to_string(first->second.value())});
  }
  std::printf("%s", table.text().c_str());
}

// ---- abort

// A new producer of the same id fences the old one, and the coordinator aborts what that has left open.
void abort_known(ClusterClient& client, const std::string& id) {
  using Response = wire::InitProducerIdResponse;
  const TransactionDescription facts = fetch_transaction(client, id);
  if (!facts.is_open()) throw Complaint(id + " has no transaction open; its state is " + facts.state);
  wire::InitProducerIdRequest request;
  request.transactional_id = std::string_view(id);
  request.transaction_timeout_ms = static_cast<int32_t>(facts.timeout_ms);
  const auto told = client.send_to<Response>(
      CoordinatorKey::of_transactions(id), request, [](const Response& response) { return response.error_code; },
      kInitWithoutTwoPhases);
  if (told.error_code != 0) throw Complaint(id + ": " + refusal_text(told.error_code));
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
    for (const auto& told : response.markers) {
      for (const auto& of_topic : told.topics) {
        for (const auto& partition : of_topic.partitions) return partition.error_code;
      }
    }
    return int16_t{0};
  };
  const int16_t error = error_of(client.send_to<Response>(hanging.partition, request, error_of));
  if (error != 0) throw Complaint("partition " + hanging.partition.text() + ": " + refusal_text(error));
}

void abort_in_partition(ClusterClient& client, const std::string& partition) {
  size_t aborted = 0;
  for (const OpenProducer& one : find_hanging(client)) {
    if (one.partition.text() != partition) continue;
    abort_hanging(client, one);
    ++aborted;
  }
  if (aborted > 0) return;
  throw Complaint("partition " + partition +
                  " has no transaction that its coordinator does not know. `ottla transaction list` "
                  "shows the others, which are aborted by their ids");
}

void abort(const TransactionOptions& options) {
  if (options.id.empty() == options.partition.empty()) {
    throw Complaint(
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
  CLI::App* verb = program.add_subcommand("transaction", "Shows transactions, and ends those that nobody ends.");
  auto options = std::make_shared<TransactionOptions>();
  add_cluster_options(*verb, *options);
  verb->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(const TransactionOptions&)) {
    CLI::App* sub = verb->add_subcommand(name, what);
    sub->fallthrough();
    sub->callback([options, run] { run(*options); });
    return sub;
  };
  add("list", "Lists all transactional ids, and open transactions that no coordinator knows.", list);
  add("describe", "Shows the partitions of a transaction.", describe_transaction)
      ->add_option("ID", options->id, "The transactional id.")
      ->required();
  CLI::App* abort_command = add("abort", "Aborts an open transaction, and fences its producer.", abort);
  abort_command->add_option("ID", options->id, "The transactional id.");
  abort_command->add_option("--partition", options->partition,
                         "Abort what hangs in this partition (orders-0): a transaction that no coordinator knows.");
}

}  // namespace ottla::cli
