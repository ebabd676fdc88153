// ottla tier: the topics that keep their history in the bucket.
//
//   ottla tier list                          the topics in the bucket, whichever cluster wrote them
//   ottla tier describe clicks               both tiers of each partition
//   ottla tier attach clicks --as history    reads another cluster's topic from the bucket
//   ottla tier take-over history             makes this cluster its owner
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/copy_host.h"
#include "cluster/cli/admin/tiers.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/mirror/archive/format.h"
#include "cluster/server/node/config/load_settings.h"

namespace ottla::cli {
namespace {

using admin::RemoteLogInfo;

struct TierOptions : ConnectionOptions {
  std::vector<std::string> topics;
  std::string topic;
  std::string new_name;
  std::string source_id;
  int16_t replication_factor = -1;
  std::vector<std::string> settings;
  std::optional<Duration> timeout;
  bool yes = false;

  [[nodiscard]] Duration patience() const { return timeout.value_or(Duration::from_s(60)); }
};

std::string not_tiered_text(const std::string& topic) {
  return "topic " + topic + " is not tiered. `ottla config set topic " + topic +
         " remote.storage.enable=true` changes that";
}

std::string use_text(const admin::RemoteTopicInfo& topic) {
  std::vector<std::string> uses;
  const auto add = [&](const std::string& use, const std::string& name) {
    uses.push_back(name == topic.name ? use : use + " as " + name);
  };
  if (topic.is_deleted) uses.emplace_back("deleted");
  if (!topic.owned_as.empty()) add("owned", topic.owned_as);
  for (const std::string& name : topic.attached_as) add("attached", name);
  return uses.empty() ? "-" : CLI::detail::join(uses, ", ");
}

void list_bucket(const TierOptions& options) {
  const admin::BucketListing listing = ClusterClient(options).call(admin::list_remote_topics);
  if (options.json) return print_json(listing.topics);
  if (listing.topics.empty()) return print_wrapped("The bucket " + listing.url + " has no topics.");
  const ShownRows rows(listing.topics.size(), options.all || is_read_by_program());
  TextTable table({"TOPIC", "ID", "PARTITIONS", "NEWEST", "HERE"});
  for (const size_t row : rows) {
    const admin::RemoteTopicInfo& topic = listing.topics[row];
    const std::string time = mirror::time_text(Timestamp::from_ms(std::max<int64_t>(topic.largest_timestamp, 0)));
    table.add({topic.name.empty() ? "?" : topic.name, topic.id.text(), std::to_string(topic.folder_ids.size()),
               topic.largest_timestamp < 0 ? "-" : time.substr(0, time.rfind(':')) + "Z", use_text(topic)});
  }
  rows.print(table, "topics");
  for (const admin::RemoteTopicInfo& topic : listing.topics) {
    if (!topic.problem.empty()) print_warning(topic.id.text() + " cannot be read: " + topic.problem);
  }
}

// The offsets and the sizes are two tables, so that each fits a terminal.
void print_remote_logs(const admin::RemoteLogs& logs, bool all) {
  const ShownRows rows(logs.size(), all,
                       [&](size_t row) { return logs[row].is_halted() || !logs[row].problem.empty(); });
  TextTable offsets({"PARTITION", "STATE", "LOG-START", "LOCAL-START", "REMOTE-END", "LOG-END"});
  TextTable sizes({"PARTITION", "LEADER", "IN-BUCKET", "ON-LEADER", "WAITING"});
  std::string notes;
  for (const size_t row : rows) {
    const RemoteLogInfo& log = logs[row];
    const std::string name = log.partition.text();
    const auto& local = log.local;
    offsets.add({name, std::string(log.state_text()), log.state ? std::to_string(log.log_start) : "?",
                 local ? std::to_string(local->start) : "?", log.state ? std::to_string(log.remote_end) : "-",
                 local ? std::to_string(local->high_watermark) : "?"});
    sizes.add({name, log.leader < 0 ? "none" : std::to_string(log.leader), size_text(log.remote_size),
               local ? size_text(local->size) : "?", local ? size_text(local->waiting_size) : "?"});
    if (log.is_halted()) notes += "\n" + wrapped("! ", name + " is halted: " + printable(log.halt_reason) + ".");
    if (!log.problem.empty()) notes += "\n" + wrapped("! ", name + ": " + printable(log.problem) + ".");
  }
  offsets.print();
  std::puts("");
  rows.print(sizes, "partitions, those with problems first");
  std::printf("%s", notes.c_str());
}

void describe_tiers(const TierOptions& options) {
  const admin::RemoteLogs logs = ClusterClient(options).call(admin::describe_remote_logs, options.topics);
  for (const std::string& topic : options.topics) {
    if (std::ranges::none_of(logs, [&](const RemoteLogInfo& log) { return log.partition.topic == topic; }))
      throw CommandError(not_tiered_text(topic));
  }
  if (options.json) return print_json(logs);
  logs.empty() ? void(std::puts("No topic is tiered.")) : print_remote_logs(logs, options.all);
}

void attach_from_bucket(const TierOptions& options) {
  admin::Attachment attachment{options.new_name.empty() ? options.topic : options.new_name, options.topic,
                               options.source_id, options.replication_factor};
  for (const std::string& setting : options.settings) {
    const auto [name, value] = expect_ok(split_assignment(setting));
    attachment.settings.emplace_back(name, value);
  }
  admin::RemoteLogs logs;
  try {
    logs = ClusterClient(options).call(admin::attach_topic, attachment, options.patience());
  } catch (const OperationError& error) {
    if (error.code == ErrorCode::invalid_argument) throw CommandError(std::string(error.what()) + " with --id");
    if (error.code != ErrorCode::topic_already_exists) throw;
    throw CommandError("this cluster already has a topic " + attachment.topic + ". Choose another name with --as");
  }
  if (options.json) return print_json(logs);
  print_wrapped("Topic " + attachment.topic + " is attached. It is read-only, and follows its owner's uploads.");
  std::puts("");
  print_remote_logs(logs, options.all);
}

void confirm_take_over(const std::string& topic, size_t count) {
  const std::string text = "This cluster will own " + count_text(count, "partition") + " of topic " + topic +
                           " in the bucket: it will upload there, and its retention will delete there. Stop the former "
                           "owner first. If that cluster still runs or comes back, its partitions halt, and the "
                           "records that it has not uploaded never reach this cluster.";
  (void)std::fputs(wrapped("", text).c_str(), stderr);
  ask_for_confirmation();
}

size_t count_partitions_to_take(const TierOptions& options) {
  try {
    const admin::RemoteLogs logs = ClusterClient(options).call(admin::fetch_remote_logs, {options.topic});
    if (logs.empty()) throw CommandError(not_tiered_text(options.topic));
    return static_cast<size_t>(std::ranges::count_if(logs, &RemoteLogInfo::needs_take_over));
  } catch (const OperationError& error) {
    if (error.code != ErrorCode::unknown_topic_or_partition) throw;
    throw CommandError("there is no topic \"" + options.topic +
                       "\". To take over another cluster's topic, or to bring back a deleted one, first run `ottla "
                       "tier attach`");
  }
}

void take_over_from_bucket(const TierOptions& options) {
  admin::TakeOver done{options.topic};
  if (const size_t count = count_partitions_to_take(options); count > 0) {
    if (!options.yes) confirm_take_over(options.topic, count);
    done = ClusterClient(options).call(admin::take_over_topic, options.topic, options.patience());
  }
  if (options.json) return print_json(done);
  print_wrapped(done.partition_count == 0
                    ? "There is nothing to take over: no partition of topic " + done.topic + " is attached or halted."
                    : "This cluster has taken over " +
                          count_text(static_cast<size_t>(done.partition_count), "partition") + " of topic " +
                          done.topic + ".");
}

}  // namespace

void add_tier_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("tier", "Shows the topics in tiered storage, attaches them and takes them over.");
  const auto options = std::make_shared<TierOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  command->require_subcommand(1);
  add_action(*command, "list",
             "Lists the topics in the bucket, whichever cluster wrote them, and says which of them this cluster owns, "
             "has attached or has deleted.",
             options, list_bucket);
  add_action(*command, "describe",
             "Shows the offsets and sizes of both tiers of each partition, and why it is halted or cannot upload.",
             options, describe_tiers)
      ->add_option(kTopicArgument, options->topics, "The topics to describe. Defaults to all tiered topics.");
  CLI::App* attach = add_action(*command, "attach",
                                "Creates a read-only topic from a topic in the bucket, and waits until its history can "
                                "be read. It has the same offsets, and nothing is copied.",
                                options, attach_from_bucket);
  attach->add_option("SOURCE", options->topic, "The topic's name in the bucket.")->required();
  attach->add_option("--as", options->new_name, "The topic's name in this cluster. Defaults to the same name.")
      ->type_name("NAME");
  attach->add_option("--id", options->source_id, "The topic's id in the bucket, if several topics there have its name.")
      ->type_name("ID");
  attach->add_option("-r,--replication-factor", options->replication_factor, "The number of replicas per partition.")
      ->check(CLI::Range(1, int{INT16_MAX}));
  attach
      ->add_option("--set", options->settings, "A setting that replaces the source's, as name=value. May be repeated.")
      ->allow_extra_args(false);
  CLI::App* take_over =
      add_action(*command, "take-over",
                 "Makes this cluster the owner of an attached topic, or resumes a topic's halted partitions. Stop the "
                 "former owner first. To bring back a deleted topic, attach it and take it over.",
                 options, take_over_from_bucket);
  take_over->add_option(kTopicArgument, options->topic, "The topic.")->required();
  take_over->add_flag("--yes", options->yes, "Do not ask for confirmation.");
  for (CLI::App* waits : {attach, take_over})
    add_duration_option(*waits, "--timeout", options->timeout, "How long to wait for the leaders. Defaults to 60s.");
}

}  // namespace ottla::cli
