// ottla topic: lists, describes, creates and deletes topics.
//
//   ottla topic create orders --partitions 3
//   ottla topic delete orders
//   ottla topic list
//   ottla topic describe               every partition
//   ottla topic describe orders        those of one topic
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/wire/messages/19_create_topics.h"
#include "core/wire/messages/20_delete_topics.h"

namespace ottla::cli {
namespace {

struct TopicOptions : ConnectionOptions {
  std::vector<std::string> topics;
  int32_t partitions = -1;  // -1: the cluster's default
  int16_t replication_factor = -1;
  std::vector<std::string> settings;
};

void print_diagnoses(ClusterDescription& info) {
  std::erase_if(info.brokers, [](const auto& each) { return each.second.replica_count == 0; });
  std::vector<Diagnosis> diagnoses;
  diagnose_partitions(info, diagnoses);
  std::printf("%s", diagnoses.empty() ? "\nNothing is wrong.\n" : describe(diagnoses).c_str());
}

// What a reader would see in the whole table.
void print_summary(const ClusterDescription& info) {
  const auto offline = std::ranges::count_if(info.partitions, [](const PartitionInfo& one) { return one.leader < 0; });
  const auto under_replicated = std::ranges::count_if(info.partitions, &PartitionInfo::is_under_replicated);
  std::printf("%s, %s: %td offline, %td under-replicated.\n\n", count_text(info.topic_count, "topic").c_str(),
              count_text(info.partitions.size(), "partition").c_str(), offline, under_replicated);
}

// ---- list

struct TopicLine {
  std::string name;
  size_t partitions = 0;
  size_t replication_factor = 0;  // of the partition that has most
  size_t offline = 0;             // partitions without a leader
  size_t under_replicated = 0;    // other partitions whose ISR lacks a replica
};

std::vector<TopicLine> topics_of(const ClusterDescription& info) {
  std::vector<TopicLine> lines;
  for (const PartitionInfo& partition : info.partitions) {
    if (lines.empty() || lines.back().name != partition.topic) lines.push_back({.name = partition.topic});
    TopicLine& line = lines.back();
    ++line.partitions;
    line.replication_factor = std::max(line.replication_factor, partition.replicas.size());
    if (partition.leader < 0) {
      ++line.offline;
    } else if (partition.is_under_replicated()) {
      ++line.under_replicated;
    }
  }
  return lines;
}

void list_topics(const TopicOptions& options) {
  ClusterClient client(options);
  ClusterDescription info = fetch_cluster(client);
  const std::vector<TopicLine> topics = topics_of(info);
  if (options.json) {
    for (const TopicLine& topic : topics) {
      std::string text;
      JsonWriter json(text);
      json.begin_object();
      json.key("topic"), json.string(topic.name);
      json.key("partitions"), json.number(topic.partitions);
      json.key("replicationFactor"), json.number(topic.replication_factor);
      json.key("offlinePartitions"), json.number(topic.offline);
      json.key("underReplicatedPartitions"), json.number(topic.under_replicated);
      json.end_object();
      std::puts(text.c_str());
    }
    return;
  }
  if (topics.empty()) return void(std::puts("There are no topics."));
  TextTable table({"TOPIC", "PARTITIONS", "REPLICATION-FACTOR", "OFFLINE", "UNDER-REPLICATED"});
  const ShownRows rows(topics.size(), options.all || is_read_by_program(), [&](size_t row) {
    return static_cast<int64_t>(topics[row].offline * info.partitions.size() + topics[row].under_replicated);
  });
  if (rows.is_cut()) print_summary(info);
  for (const size_t row : rows) {
    const TopicLine& topic = topics[row];
    table.add({topic.name, std::to_string(topic.partitions), std::to_string(topic.replication_factor),
               std::to_string(topic.offline), std::to_string(topic.under_replicated)});
  }
  rows.print(table, "topics, those with problems first");
  print_diagnoses(info);
}

// ---- describe

bool is_in_isr(const PartitionInfo& partition, int32_t id) {
  return std::ranges::find(partition.isr, id) != partition.isr.end();
}

// "node 3: 120", or "node 3: unknown" if its node does not respond. A replica in the ISR is only named if it is known
// to lag.
std::string lag_text(const PartitionInfo& partition, bool all) {
  constexpr size_t kNamedMax = 3;
  if (partition.leader < 0) return "?";
  std::string text;
  size_t count = 0;
  for (const int32_t id : partition.replicas) {
    const int64_t lag = partition.lag_of(id);
    if (id == partition.leader || (is_in_isr(partition, id) && lag <= 0)) continue;
    if (++count > kNamedMax && !all) continue;
    text += (text.empty() ? "node " : ", node ") + std::to_string(id) +
            (lag < 0 ? ": unknown" : ": " + std::to_string(lag));
  }
  if (count > kNamedMax && !all) text += " +" + std::to_string(count - kNamedMax);
  return text.empty() ? "-" : text;
}

void print_text(const ClusterDescription& info, const ShownRows& rows, bool all) {
  if (rows.is_cut()) print_summary(info);
  TextTable table({"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "LOG-END-OFFSET", "LAG"});
  for (const size_t row : rows) {
    const PartitionInfo& partition = info.partitions[row];
    const auto end = partition.log_ends.find(partition.leader);
    table.add({partition.name(), partition.leader < 0 ? "none" : std::to_string(partition.leader),
               std::to_string(partition.leader_epoch), ids_text(partition.replicas, all), ids_text(partition.isr, all),
               end == partition.log_ends.end() ? "?" : std::to_string(end->second), lag_text(partition, all)});
  }
  rows.print(table, "partitions, those with problems first");
}

void print_json(const PartitionInfo& partition) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("topic"), json.string(partition.topic);
  json.key("partition"), json.number(partition.index);
  json.key("leader"), json.number(partition.leader);
  json.key("leaderEpoch"), json.number(partition.leader_epoch);
  json.key("replicas"), json.begin_array();
  for (const int32_t id : partition.replicas) {
    const auto end = partition.log_ends.find(id);
    json.begin_object();
    json.key("node"), json.number(id);
    json.key("inSync"), json.boolean(is_in_isr(partition, id));
    json.key("logEndOffset"), json.number(end == partition.log_ends.end() ? -1 : end->second);
    json.key("lag"), json.number(partition.lag_of(id));
    json.end_object();
  }
  json.end_array();
  json.end_object();
  std::puts(text.c_str());
}

void describe_topics(const TopicOptions& options) {
  ClusterClient client(options);
  ClusterDescription info = fetch_cluster(client, options.topics);
  const ShownRows rows(info.partitions.size(), options.all || options.json,
                       [&](size_t row) { return info.partitions[row].urgency(); });
  std::vector<PartitionInfo*> shown;
  for (const size_t row : rows) shown.push_back(&info.partitions[row]);
  fetch_log_end_offsets(client, info, shown);
  if (options.json) {
    for (const PartitionInfo& partition : info.partitions) print_json(partition);
    return;
  }
  if (info.partitions.empty()) return void(std::puts("There are no topics."));
  print_text(info, rows, options.all);
  print_diagnoses(info);
}

// ---- create and delete

constexpr int32_t kChangeMaxMs = 30'000;

void print_change(const TopicOptions& options, const std::string& topic, const char* what) {
  if (!options.json) return void(std::printf("Topic %s is %s.\n", topic.c_str(), what));
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("topic"), json.string(topic);
  json.end_object();
  std::puts(text.c_str());
}

// A request that timed out may have been done, so it is not repeated.
int16_t retriable_topic_error(int16_t error) {
  const ErrorCode code = error_from_wire(error);
  return code == ErrorCode::request_timed_out || code == ErrorCode::unknown_topic_or_partition ? int16_t{0} : error;
}

void create_topics(const TopicOptions& options) {
  using Request = wire::CreateTopicsRequest;
  using Response = wire::CreateTopicsResponse;
  ClusterClient client(options);
  const auto configs = client.arena().array<Request::Config>(options.settings.size());
  for (size_t i = 0; i < configs.size(); ++i) {
    const std::string_view setting = options.settings[i];
    const size_t equals = setting.find('=');
    if (equals == setting.npos) throw CommandError("--set: expects name=value, not \"" + options.settings[i] + "\"");
    configs[i] = {.name = setting.substr(0, equals), .value = setting.substr(equals + 1)};
  }
  for (const std::string& name : options.topics) {
    const auto topic = client.arena().array<Request::Topic>(1);
    topic[0].name = std::string_view(name);
    topic[0].num_partitions = options.partitions;
    topic[0].replication_factor = options.replication_factor;
    topic[0].configs = configs;
    Request request;
    request.topics = topic;
    request.timeout_ms = kChangeMaxMs;
    const auto response = client.send_to<Response>({}, request, [](const Response& received) {
      return received.topics.size() == 1 ? retriable_topic_error(received.topics[0].error_code) : int16_t{0};
    });
    if (response.topics.size() != 1) throw CommandError("the response has no result for topic " + name);
    if (const int16_t error = response.topics[0].error_code) {
      throw CommandError("topic " + name + ": " + error_text(error, response.topics[0].error_message));
    }
    print_change(options, name, "created");
  }
}

void delete_topics(const TopicOptions& options) {
  using Request = wire::DeleteTopicsRequest;
  using Response = wire::DeleteTopicsResponse;
  ClusterClient client(options);
  for (const std::string& name : options.topics) {
    const auto topic = client.arena().array<Request::Topic>(1);
    topic[0].name = std::string_view(name);
    Request request;
    request.topics = topic;
    request.timeout_ms = kChangeMaxMs;
    const auto response = client.send_to<Response>({}, request, [](const Response& received) {
      return received.responses.size() == 1 ? retriable_topic_error(received.responses[0].error_code) : int16_t{0};
    });
    if (response.responses.size() != 1) throw CommandError("the response has no result for topic " + name);
    const int16_t error = response.responses[0].error_code;
    if (error_from_wire(error) == ErrorCode::unknown_topic_or_partition) throw_unknown_topic(name);
    if (error != 0) throw CommandError("topic " + name + ": " + error_text(error, response.responses[0].error_message));
    print_change(options, name, "deleted");
  }
}

}  // namespace

void add_topic_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("topic", "Lists, describes, creates and deletes topics.");
  auto options = std::make_shared<TopicOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  CLI::App* list_command = command->add_subcommand("list", "Lists all topics.");
  list_command->fallthrough();
  add_all_option(*list_command, *options);
  list_command->callback([options] { list_topics(*options); });
  CLI::App* describe_command =
      command->add_subcommand("describe", "Shows the leader, replicas, ISR and replica lag of each partition.");
  describe_command->fallthrough();
  add_all_option(*describe_command, *options);
  describe_command->add_option("TOPIC", options->topics, "The topics to describe. Without any: all.");
  describe_command->callback([options] { describe_topics(*options); });
  CLI::App* create_command = command->add_subcommand("create", "Creates topics.");
  create_command->fallthrough();
  create_command->add_option("NAME", options->topics, "The topics.")->required();
  create_command->add_option("--partitions", options->partitions, "How many partitions each has.")
      ->check(CLI::PositiveNumber);
  create_command
      ->add_option("--replication-factor", options->replication_factor, "The number of replicas of each partition.")
      ->check(CLI::PositiveNumber);
  create_command->add_option("--set", options->settings, "A setting of the topics, as name=value. May be repeated.")
      ->allow_extra_args(false);
  create_command->callback([options] { create_topics(*options); });
  CLI::App* delete_command = command->add_subcommand("delete", "Deletes topics with all their records.");
  delete_command->fallthrough();
  delete_command->add_option("TOPIC", options->topics, "The topics.")->required();
  delete_command->callback([options] { delete_topics(*options); });
}

}  // namespace ottla::cli
