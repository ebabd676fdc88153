// ottla group: lists, describes and deletes consumer, share and streams groups, and resets their offsets.
//
//   ottla group list
//   ottla group describe billing                  its members, offsets and lag
//   ottla group reset billing orders --to -1h     reads the last hour again
//   ottla group revive workers                    gives a share group its dead jobs again
//   ottla group delete billing
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/positions.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/revival.h"
#include "cluster/clients/admin/share_offsets.h"

namespace ottla::cli {
namespace {

using admin::GroupDescription;
using admin::GroupPartitionInfo;

struct GroupOptions : ConnectionOptions {
  std::vector<std::string> groups;
  std::string group;
  std::string topic;
  std::optional<int32_t> partition;
  std::string to;
  std::string shift;
  bool execute = false;  // normalize_command_line() knows which spellings need it
  bool dry_run = false;
  bool share = false;
  admin::RevivalGoal revival;
};

std::string offset_text(const std::optional<Offset>& offset) {
  return offset.has_value() ? std::to_string(offset->value()) : "-";
}

// ---- list

void print_groups(const GroupOptions& options, const std::vector<admin::GroupListing>& groups) {
  if (options.json) return print_json(groups);
  if (groups.empty()) return void(std::puts("There are no groups."));
  TextTable table({"GROUP", "TYPE", "STATE", "COORDINATOR"});
  const ShownRows rows(groups.size(), options.all || is_read_by_program());
  for (const size_t row : rows) {
    const admin::GroupListing& group = groups[row];
    table.add({group.name, group.type, group.state, std::to_string(group.coordinator)});
  }
  rows.print(table, "groups");
}

void list_groups(const GroupOptions& options) {
  const auto [groups, missing] = ClusterClient(options).call(admin::fetch_groups);
  if (!groups.empty() || missing.is_complete) print_groups(options, groups);
  report_missing(missing);
}

// ---- describe

std::string records_text(std::optional<int64_t> count) { return count >= 0 ? std::to_string(*count) : "?"; }

// `has_share_counts`: the cluster reports waiting, unfinished and dead records.
void print_group_partitions(const GroupDescription& info, bool has_share_counts, bool all) {
  std::vector<std::string> header{"PARTITION", info.is_share() ? "START-OFFSET" : "CURRENT-OFFSET", "LOG-END-OFFSET",
                                  "LAG"};
  if (has_share_counts) header.insert(header.end(), {"WAITING", "UNFINISHED", "DEAD"});
  if (!info.is_share()) header.emplace_back("MEMBER");
  TextTable table(std::move(header));
  const std::vector<std::pair<TopicPartition, GroupPartitionInfo>> list(info.partitions.begin(), info.partitions.end());
  const ShownRows rows(list.size(), all, [&](size_t row) {
    const int64_t behind = list[row].second.lag();
    return behind < 0 ? INT64_MAX : behind;
  });
  for (const size_t row : rows) {
    const auto& [name, partition] = list[row];
    std::vector<std::string> cells{name.text(), offset_text(partition.committed), offset_text(partition.end),
                                   records_text(partition.lag())};
    if (has_share_counts) {
      cells.insert(cells.end(), {records_text(partition.waiting()), records_text(partition.share.unfinished),
                                 records_text(partition.share.dead)});
    }
    if (!info.is_share()) cells.push_back(partition.member == 0 ? "-" : std::to_string(partition.member));
    table.add(std::move(cells));
  }
  std::puts("");
  rows.print(table, "partitions, those with the most lag");
}

void print_group_members(const GroupDescription& info, bool all) {
  std::vector<std::string> header{"MEMBER", "CLIENT-ID", "HOST", "CONSUMER-ID"};
  if (info.is_streams()) header.insert(header.begin() + 1, {"ACTIVE", "STANDBY"});
  TextTable table(std::move(header));
  const ShownRows rows(info.members.size(), all);
  for (const size_t i : rows) {
    const admin::MemberDescription& member = info.members[i];
    std::vector<std::string> cells{std::to_string(i + 1), member.client, member.host, member.id};
    if (info.is_streams()) {
      cells.insert(cells.begin() + 1,
                   {std::to_string(member.active_tasks.size()), std::to_string(member.standby_tasks.size())});
    }
    table.add(std::move(cells));
  }
  std::puts("");
  rows.print(table, "members");
}

void print_text(const GroupDescription& info, bool all) {
  int64_t lag = 0;
  for (const auto& [name, partition] : info.partitions) lag += std::max<int64_t>(0, partition.lag());
  const char* kind = info.is_share() ? "Share group" : info.is_streams() ? "Streams group" : "Group";
  std::printf("%s %s is %s, with %s. Its total lag is %lld.\n", kind, printable(info.name).c_str(),
              info.state == "notready" ? "not ready" : info.state.c_str(),
              count_text(info.members.size(), "member").c_str(), static_cast<long long>(lag));
  const auto totals = admin::share_totals(info);
  if (!info.partitions.empty()) print_group_partitions(info, totals.has_value(), all);
  if (!info.members.empty()) print_group_members(info, all);
  if (!totals) return;
  for (const std::string& problem : totals->dead_letter_problems) {
    std::puts("");
    print_wrapped("Dead letters cannot be written: " + problem +
                  ". Their records stay unfinished until that is fixed.");
  }
}

void describe_group(const GroupOptions& options) {
  const GroupDescription info = ClusterClient(options).call(admin::fetch_group, options.group);
  options.json ? print_json(admin::rows_of(info)) : print_text(info, options.all);
}

// ---- reset

// As in Kafka's tool, a shift stops at the beginning and at the end of a partition.
std::vector<admin::PartitionReset> shift_offsets(const GroupOptions& options) {
  const auto shift = read_integer(options.shift);
  if (!shift) throw UsageError("--shift-by " + options.shift + ": expects a number of offsets, such as 10 or -10");
  ClusterClient client(options);
  // A dry run to the beginning checks the group, and returns the bounds.
  auto resets = client.call(admin::reset_offsets,
                            {options.group, options.topic, options.partition, kOffsetEarliest, true, options.share});
  std::map<TopicPartition, Offset> offsets;
  for (admin::PartitionReset& change : resets) {
    if (!change.previous) {
      throw CommandError("group " + options.group + " has committed no offset for " + change.partition.text() +
                         "; choose another with --partition, or set an offset with --to");
    }
    const int64_t ahead = std::max<int64_t>(0, change.end - *change.previous);
    change.offset = *change.previous + std::max(change.offset - *change.previous, std::min(*shift, ahead));
    offsets[change.partition] = change.offset;
  }
  if (options.dry_run) return resets;
  const bool is_share = client.call(admin::fetch_existing_members, options.group).is_share();
  client.call(is_share ? admin::alter_share_offsets : admin::commit_offsets, options.group, std::move(offsets), {});
  return resets;
}

std::vector<admin::PartitionReset> move_offsets(const GroupOptions& options) {
  if (options.to.empty()) throw UsageError("ottla group reset needs --to or --shift-by");
  if (read_integer(options.to) && options.to.find_first_of("+-") != options.to.npos) {
    throw UsageError("--to " + options.to + ": an offset cannot have a sign; use --shift-by " + options.to +
                     " --execute to move relative to the committed offsets");
  }
  const admin::OffsetSpec to = read_position("--to", options.to);
  return ClusterClient(options).call(
      admin::reset_offsets, {options.group, options.topic, options.partition, to, options.dry_run, options.share});
}

void reset(const GroupOptions& options) {
  if (options.partition.has_value() && options.topic.empty()) throw CommandError("--partition also needs a topic");
  if (options.topic.find_first_of(":,") != options.topic.npos)
    throw UsageError(options.topic + ": expects one topic; use --partition to choose one of its partitions");
  const auto resets = options.shift.empty() ? move_offsets(options) : shift_offsets(options);
  if (options.json) return print_json(resets);
  const std::string before = options.dry_run ? "CURRENT" : "PREVIOUS";
  const bool has_lags = std::ranges::any_of(resets, [](const auto& change) { return change.previous_lag.has_value(); });
  std::vector<std::string> header{"PARTITION", before + "-OFFSET", "NEW-OFFSET"};
  if (has_lags) header.insert(header.end(), {before + "-LAG", "NEW-LAG"});
  TextTable table(std::move(header));
  for (const admin::PartitionReset& change : resets) {
    std::vector<std::string> cells{change.partition.text(), offset_text(change.previous), offset_text(change.offset)};
    if (has_lags)
      cells.insert(cells.end(), {records_text(change.previous_lag), records_text(change.end - change.offset)});
    table.add(std::move(cells));
  }
  table.print();
}

// ---- revive

void revive_dead_jobs(const GroupOptions& options) {
  const admin::RevivedJobs jobs = ClusterClient(options).call(admin::revive_jobs, options.revival);
  if (options.json) return print_json(jobs);
  const std::string group = printable(jobs.group);
  const auto print = [](const char* start, int64_t count, const char* thing, const std::string& end) {
    if (count > 0) std::printf("%s %s%s.\n", start, count_text(static_cast<size_t>(count), thing).c_str(), end.c_str());
  };
  if (jobs.total() == 0) std::printf("Group %s has no new dead letters.\n", group.c_str());
  print("Revived", jobs.revived, "job", " of group " + group);
  print("Appended copies of", jobs.appended, "job", " of group " + group);
  print("The group was going to get", jobs.pending, "job", " anyway");
  print("Skipped", jobs.skipped, "job", " that cannot come back");
}

// ---- delete

void delete_groups(const GroupOptions& options) {
  ClusterClient client(options);
  for (const std::string& group : options.groups) {
    const admin::DeletedGroup deleted = client.call(admin::delete_group, group, false);
    options.json ? print_json(deleted) : void(std::printf("Deleted group %s.\n", group.c_str()));
  }
}

}  // namespace

void add_group_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("group", "Lists, describes and deletes groups, and resets their offsets.");
  auto options = std::make_shared<GroupOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  add_all_option(*add_action(*command, "list", "Lists all groups.", options, list_groups), *options);
  CLI::App* describe_command = add_action(
      *command, "describe", "Shows the members of a group, its offsets and its lag.", options, describe_group);
  describe_command->add_option(kGroupArgument, options->group, "The group.")->required();
  add_all_option(*describe_command, *options);
  CLI::App* reset_command =
      add_action(*command, "reset", "Resets the offsets of a group that has no members.", options, reset);
  reset_command->add_option(kGroupArgument, options->group, "The group. It need not exist yet.")->required();
  reset_command
      ->add_option(kTopicArgument, options->topic, "The topic. Defaults to every topic that the group has read.")
      ->check([](const std::string& topic) { return std::string(topic.empty() ? "expects a non-empty value" : ""); });
  reset_command->add_option("-p,--partition", options->partition, "Only this partition of the topic.");
  CLI::Option* to = reset_command->add_option("--to", options->to, admin::kOffsetSpecHelp);
  reset_command
      ->add_option("--shift-by", options->shift,
                   "Move the committed offsets forward by this number, or back if it is negative.")
      ->type_name("INT")
      ->excludes(to);
  CLI::Option* dry_run = reset_command->add_flag("--dry-run", options->dry_run, "Only show what would change.");
  reset_command->add_flag("--execute", options->execute, "Apply --shift-by, as in Kafka's tool. --to does not need it.")
      ->disable_flag_override()
      ->excludes(dry_run);
  reset_command->add_flag("--share", options->share, "If the group does not exist yet, create it as a share group.");
  CLI::App* revive_command = add_action(
      *command, "revive", "Makes the dead jobs of a share group available to it again.", options, revive_dead_jobs);
  admin::RevivalGoal& revival = options->revival;
  revive_command->add_option(kGroupArgument, revival.group, "The share group.")->required();
  revive_command->add_option("--limit", revival.limit, "Handle at most this many dead letters.");
  revive_command->add_option("--dead-letters", revival.dead_letters, "Read this topic instead of the group's own.");
  revive_command->add_flag("--append", revival.appends,
                           "Append copies to the jobs' topic instead, where all its readers get them.");
  revive_command->add_flag("--skip", revival.skips, "Pass over jobs that cannot come back, instead of stopping.");
  add_action(*command, "delete", "Deletes groups that have no members, with their offsets.", options, delete_groups)
      ->add_option(kGroupArgument, options->groups, "The groups.")
      ->required();
}

}  // namespace ottla::cli
