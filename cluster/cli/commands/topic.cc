// ottla topic: lists, describes, creates, alters and deletes topics.
//
//   ottla topic create orders --partitions 3
//   ottla topic alter orders --partitions 6 --replication-factor 3
//   ottla topic reassign orders --partition 0 --replicas 2,3,4
//   ottla topic delete orders
//   ottla topic delete-records orders --before -7d
//   ottla topic list
//   ottla topic describe               every partition
//   ottla topic describe orders        those of one topic
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/moves.h"
#include "cluster/cli/admin/tiers.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/positions.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/server/node/config/load_settings.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::cli {
namespace {

using admin::ClusterDescription;
using admin::PartitionInfo;

struct TopicOptions : MoveOptions {
  std::string topic;
  int32_t partition = -1;
  std::vector<int32_t> replicas;
  std::vector<std::string> topics;
  int32_t partitions = -1;  // -1: the cluster's default
  int16_t replication_factor = -1;
  std::vector<std::string> settings;
  std::vector<int32_t> chosen_partitions;
  std::string before;
  bool if_needed = false;  // --if-not-exists or --if-exists
  bool yes = false;
};

void print_topic_diagnoses(ClusterDescription& info) {
  std::erase_if(info.brokers, [](const auto& each) { return each.second.replica_count == 0; });
  const std::vector<admin::Diagnosis> diagnoses = admin::diagnose_partitions(info);
  diagnoses.empty() ? void(std::puts("\nEach partition has a leader and a full ISR.")) : print_diagnoses(diagnoses);
}

// What a reader would see in the whole table.
void print_summary(const ClusterDescription& info) {
  const auto offline =
      std::ranges::count_if(info.partitions, [](const PartitionInfo& partition) { return partition.leader < 0; });
  const auto under_replicated = std::ranges::count_if(info.partitions, &PartitionInfo::is_under_replicated);
  std::printf("%s, %s: %td offline, %td under-replicated.\n\n", count_text(info.topic_count, "topic").c_str(),
              count_text(info.partitions.size(), "partition").c_str(), offline, under_replicated);
}

// ---- list

void list_topics(const TopicOptions& options) {
  ClusterClient client(options);
  ClusterDescription info = client.call(admin::mark_moves, client.call(admin::fetch_cluster, {}));
  const std::vector<admin::TopicSummary> topics = admin::summarize_topics(info.partitions);
  if (options.json) return print_json(topics);
  if (topics.empty()) return void(std::puts("There are no topics."));
  TextTable table({"TOPIC", "PARTITIONS", "REPLICATION-FACTOR", "OFFLINE", "UNDER-REPLICATED"});
  const ShownRows rows(topics.size(), options.all || is_read_by_program(), [&](size_t row) {
    return static_cast<int64_t>(topics[row].offline * info.partitions.size() + topics[row].under_replicated);
  });
  if (rows.is_cut()) print_summary(info);
  for (const size_t row : rows) {
    const admin::TopicSummary& topic = topics[row];
    table.add({topic.name, std::to_string(topic.partitions), std::to_string(topic.replication_factor),
               std::to_string(topic.offline), std::to_string(topic.under_replicated)});
  }
  rows.print(table, "topics, those with problems first");
  print_topic_diagnoses(info);
}

// ---- describe

// "node 3: 120", or "node 3: unknown" if its node does not respond. A replica in the ISR is only named if it is known
// to lag.
std::string lag_text(const PartitionInfo& partition, bool all) {
  constexpr size_t kNamedMax = 3;
  if (partition.leader < 0) return "?";
  std::string text;
  size_t count = 0;
  for (const int32_t id : partition.replicas) {
    const int64_t lag = partition.lag_of(id);
    if (id == partition.leader || (partition.is_in_isr(id) && lag <= 0)) continue;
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

void describe_topics(const TopicOptions& options) {
  ClusterClient client(options);
  ClusterDescription info = client.call(admin::mark_moves, client.call(admin::fetch_cluster, options.topics));
  const ShownRows rows(info.partitions.size(), options.all || options.json,
                       [&](size_t row) { return info.partitions[row].urgency(); });
  std::vector<PartitionInfo> shown;
  for (const size_t row : rows) shown.push_back(std::move(info.partitions[row]));
  shown = client.call(admin::fetch_log_ends, info.endpoints_of_live_brokers(), std::move(shown));
  if (options.json) return print_json(shown);
  for (auto next = shown.begin(); const size_t row : rows) info.partitions[row] = std::move(*next++);
  if (info.partitions.empty()) return void(std::puts("There are no topics."));
  print_text(info, rows, options.all);
  print_tiered_topics(find_tiers(client, options.topics), options.all);
  print_topic_diagnoses(info);
}

// ---- create and delete

void print_change(const TopicOptions& options, const admin::ChangedTopic& topic, const char* what) {
  options.json ? print_json(topic) : void(std::printf("Topic %s %s.\n", topic.name.c_str(), what));
}

void create_topics(const TopicOptions& options) {
  NewTopic topic{.name = {}, .partition_count = options.partitions, .replication_factor = options.replication_factor};
  for (const std::string& setting : options.settings) {
    const auto [name, value] = expect_ok(split_assignment(setting));
    topic.settings[name] = value;
  }
  ClusterClient client(options);
  for (const std::string& name : options.topics) {
    topic.name = name;
    print_change(options, client.call(admin::create_topic, topic, options.if_needed),
                 options.if_needed ? "exists" : "was created");
  }
}

void delete_topics(const TopicOptions& options) {
  for (const std::string& name : options.topics) {
    if (options.yes || !is_internal_topic(name) || is_protected_topic(name)) continue;  // the cluster refuses the last
    (void)std::fprintf(stderr, "ottla: %s is internal; deleting it loses the state of all %s\n", name.c_str(),
                       name == kTransactionStateTopic ? "transactions"
                       : name == kOffsetsTopic        ? "groups"
                                                      : "share groups");
    ask_for_confirmation();
  }
  ClusterClient client(options);
  for (const std::string& name : options.topics)
    print_change(options, client.call(admin::delete_topic, name, options.if_needed),
                 options.if_needed ? "does not exist" : "was deleted");
}

// ---- delete-records

// The partition's offsets are its first one, its end, and for a time the offset of that.
Offset new_log_start(const PartitionInfo& partition, const admin::OffsetSpec& before) {
  admin::check_leader(partition);
  const Offset end = partition.offsets[1].value();
  const auto* offset = std::get_if<Offset>(&before);
  if (offset != nullptr && *offset > end) {
    throw CommandError("partition " + partition.name() + " ends at offset " + std::to_string(end.value()) +
                       "; use --partition to choose other partitions. Nothing was changed");
  }
  const Offset found = offset != nullptr ? *offset : partition.offsets[2].value();
  return found < Offset(0) ? end : std::max(found, partition.offsets[0].value());  // -1: all records are older
}

void print_log_start(const PartitionInfo& partition, Offset start) {
  print_json(admin::partition_fields(partition.id()) + admin::Fields{{"previousLogStartOffset", partition.offsets[0]},
                                                                     {"logStartOffset", start},
                                                                     {"logEndOffset", partition.offsets[1]}});
}

void delete_topic_records(const TopicOptions& options) {
  const admin::OffsetSpec before = read_position("--before", options.before);
  admin::OffsetQuery query{.topics = {options.topic},
                           .timestamps = {kOffsetEarliest, kOffsetLatest},
                           .reads_committed = false,
                           .required = admin::OffsetQuery::Required::online};
  if (const auto* time = std::get_if<Timestamp>(&before)) query.timestamps.push_back(*time);
  const admin::Metadata metadata = ClusterClient(options).call(admin::fetch_offsets, query);
  const std::vector<int32_t>& chosen = options.chosen_partitions;
  for (const int32_t index : chosen) admin::check_partition(metadata, options.topic, index);
  std::map<int32_t, Offset> starts;
  TextTable table({"PARTITION", "START-OFFSET", "NEW-START-OFFSET", "LOG-END-OFFSET"});
  for (const PartitionInfo& partition : metadata.partitions) {
    if (!chosen.empty() && std::ranges::count(chosen, partition.index) == 0) continue;
    const Offset start = starts[partition.index] = new_log_start(partition, before);
    table.add({partition.name(), std::to_string(partition.offsets[0]->value()), std::to_string(start.value()),
               std::to_string(partition.offsets[1]->value())});
  }
  const bool asks = !options.only_plans && !options.yes;
  if (asks || !options.json) table.print(asks ? stderr : stdout);
  if (asks) ask_for_confirmation();
  if (!options.only_plans) ClusterClient(options).call(admin::delete_records, options.topic, starts);
  if (options.json) {
    for (const auto& [index, start] : starts) print_log_start(metadata.partitions[static_cast<size_t>(index)], start);
  } else {
    std::puts(options.only_plans ? "This was a dry run. Nothing was changed."
                                 : "Deleted the records before the new start offsets.");
  }
}

void add_delete_commands(CLI::App& command, const std::shared_ptr<TopicOptions>& options) {
  CLI::App* topics = add_action(command, "delete",
                                "Deletes topics with all their records. Those in the bucket are deleted after "
                                "ottla.remote.delete.delay.ms, and never if the topic is only attached.",
                                options, delete_topics);
  topics->add_option(kTopicArgument, options->topics, "The topics.")->required();
  topics->add_flag("--if-exists", options->if_needed, "Do not fail if a topic does not exist.");
  topics->add_flag("--yes", options->yes, "Do not ask for confirmation before deleting an internal topic.");
  CLI::App* records = add_action(command, "delete-records", "Deletes the records before an offset or a time.", options,
                                 delete_topic_records);
  records->add_option(kTopicArgument, options->topic, "The topic.")->required();
  records->add_option("--before", options->before, admin::kOffsetSpecHelp)->required();
  records->add_option("-p,--partition", options->chosen_partitions, "Only these partitions, such as 0,1.")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(0, INT32_MAX));
  records->add_flag("--dry-run", options->only_plans, "Only show what would change.");
  records->add_flag("--yes", options->yes, "Do not ask for confirmation.");
}

// ---- alter and reassign

// The partitions are added last, because they get as many replicas as the first one has.
void alter_topic(const TopicOptions& options) {
  const bool adds = options.partitions > 0;
  if (!adds && options.replication_factor < 0)
    throw CommandError("topic alter needs --partitions or --replication-factor");
  if (adds) ClusterClient(options).call(admin::add_partitions, options.topic, options.partitions, true);
  if (options.replication_factor > 0)
    move_replicas(options, {.topic = options.topic, .factor = options.replication_factor});
  if (!adds) return;
  if (!options.only_plans) ClusterClient(options).call(admin::add_partitions, options.topic, options.partitions, false);
  print_message(options, "Topic " + options.topic + (options.only_plans ? " can have " : " has ") +
                             count_text(static_cast<size_t>(options.partitions), "partition") + ".");
}

void reassign_partition(const TopicOptions& options) {
  if (options.cancels) return print_cancelled(options, ClusterClient(options).call(admin::cancel_moves, options.topic));
  if (options.replicas.empty()) throw CommandError("topic reassign needs --partition and --replicas, or --cancel");
  move_replicas(options, {.topic = options.topic, .assignment = {{options.partition, options.replicas}}});
}

void elect_leaders(const TopicOptions& options) {
  const auto partition = options.partition < 0 ? std::nullopt : std::optional(options.partition);
  const auto elections = ClusterClient(options).call(admin::elect_leaders, options.topic, partition);
  if (options.json) return print_json(elections);
  const auto count = static_cast<size_t>(std::ranges::count(elections, true, &admin::Election::was_needed));
  std::printf("The preferred replicas are the leaders, after %s.\n", count_text(count, "election").c_str());
}

void add_alter_commands(CLI::App& command, const std::shared_ptr<TopicOptions>& options) {
  const auto add = [&](const char* name, const char* help, void (*run)(const TopicOptions&)) {
    CLI::App* added = add_action(command, name, help, options, run);
    added->add_option(kTopicArgument, options->topic, "The topic.")->required();
    add_all_option(*added, *options);
    return added;
  };
  CLI::App* alter = add("alter", "Adds partitions to a topic, or changes its replication factor.", alter_topic);
  alter
      ->add_option("-p,--partitions", options->partitions,
                   "The new total number of partitions. Existing records stay where they are, and a key's new records "
                   "may go to another partition.")
      ->check(CLI::Range(1, INT32_MAX));
  alter->add_option("-r,--replication-factor", options->replication_factor, "The number of replicas per partition.")
      ->check(CLI::Range(1, int{INT16_MAX}));
  alter->add_flag("--plan", options->only_plans, "Only show what would change.");
  CLI::App* reassign = add("reassign", "Moves a partition's replicas to the given nodes.", reassign_partition);
  CLI::Option* partition = reassign->add_option("-p,--partition", options->partition, "The partition number.")
                               ->check(CLI::Range(0, INT32_MAX));
  CLI::Option* replicas =
      reassign
          ->add_option("--replicas", options->replicas, "The nodes, such as 2,3,4. The first is the preferred leader.")
          ->delimiter(',')
          ->allow_extra_args(false)
          ->needs(partition);
  add_move_options(*reassign, *options, "Cancel the moves of all partitions of the topic.");
  reassign->get_option("--cancel")->excludes(partition, replicas);
  CLI::App* elect =
      add_action(command, "elect", "Makes the first replica of each partition its leader.", options, elect_leaders);
  elect->add_option(kTopicArgument, options->topic, "The topic.")->required();
  elect->add_option("-p,--partition", options->partition, "Only this partition.")->check(CLI::Range(0, INT32_MAX));
}

}  // namespace

void add_topic_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("topic", "Lists, describes, creates, alters and deletes topics.");
  auto options = std::make_shared<TopicOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  CLI::App* list_command = add_action(*command, "list", "Lists all topics.", options, list_topics);
  add_all_option(*list_command, *options);
  CLI::App* describe_command =
      add_action(*command, "describe", "Shows the leader, replicas, ISR and replica lag of each partition.", options,
                 describe_topics);
  add_all_option(*describe_command, *options);
  describe_command->add_option(kTopicArgument, options->topics, "The topics to describe. Defaults to all.");
  CLI::App* create_command = add_action(*command, "create", "Creates topics.", options, create_topics);
  create_command->add_option("NAME,-t,--topic", options->topics, "The topics.")->required();
  create_command->add_option("-p,--partitions", options->partitions, "The number of partitions per topic.")
      ->check(CLI::Range(1, INT32_MAX));
  create_command
      ->add_option("-r,--replication-factor", options->replication_factor, "The number of replicas per partition.")
      ->check(CLI::Range(1, INT32_MAX));
  create_command->add_option("--set", options->settings, "A topic setting, as name=value. May be repeated.")
      ->allow_extra_args(false);
  create_command->add_flag("--if-not-exists", options->if_needed,
                           "Do not fail if a topic already exists; leave it unchanged.");
  add_alter_commands(*command, options);
  add_delete_commands(*command, options);
}

}  // namespace ottla::cli
