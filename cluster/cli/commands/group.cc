// ottla group: lists, describes and deletes consumer groups, and resets their offsets.
//
//   ottla group list
//   ottla group describe billing                  its members, offsets and lag
//   ottla group reset billing orders --to -1h     reads the last hour again
//   ottla group delete billing
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>
#include <set>

#include "cluster/cli/admin/group_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/offset_spec.h"
#include "cluster/cli/text_table.h"
#include "core/base/json_writer.h"
#include "core/wire/messages/08_offset_commit.h"
#include "core/wire/messages/42_delete_groups.h"

namespace ottla::cli {
namespace {

constexpr wire::Version kOffsetCommitByName = 9;  // later ones name topics by their ids

struct GroupOptions : ConnectionOptions {
  std::vector<std::string> groups;
  std::string group;
  std::string topic;
  std::optional<int32_t> partition;
  std::string to;
  bool dry_run = false;
};

std::string offset_text(const std::optional<Offset>& offset) {
  return offset.has_value() ? std::to_string(offset->value()) : "-";
}

void write_offset(JsonWriter& json, const char* name, const std::optional<Offset>& offset) {
  json.key(name), offset.has_value() ? json.number(offset->value()) : json.null();
}

// ---- list

void print_groups(const GroupOptions& options, const std::map<std::string, GroupListing>& groups) {
  if (options.json) {
    for (const auto& [name, group] : groups) {
      std::string text;
      JsonWriter json(text);
      json.begin_object();
      json.key("group"), json.string(name);
      json.key("type"), json.string(group.type);
      json.key("state"), json.string(group.state);
      json.key("coordinator"), json.number(group.coordinator);
      json.end_object();
      std::puts(text.c_str());
    }
    return;
  }
  if (groups.empty()) return void(std::puts("There are no groups."));
  TextTable table({"GROUP", "TYPE", "STATE", "COORDINATOR"});
  const std::vector<std::pair<std::string, GroupListing>> list(groups.begin(), groups.end());
  const ShownRows rows(list.size(), options.all || is_read_by_program());
  for (const size_t row : rows) {
    const auto& [name, group] = list[row];
    table.add({name, group.type, group.state, std::to_string(group.coordinator)});
  }
  rows.print(table, "groups");
}

void list_groups(const GroupOptions& options) {
  ClusterClient client(options);
  const auto [groups, missing] = fetch_groups(client);
  if (!groups.empty() || missing.is_complete) print_groups(options, groups);
  missing.report();
}

// ---- describe

void print_text(const GroupDescription& info, bool all) {
  int64_t lag = 0;
  for (const auto& [name, partition] : info.partitions) lag += std::max<int64_t>(0, partition.lag());
  std::printf("Group %s is %s, with %zu member%s. Its total lag is %lld.\n", info.name.c_str(), info.state.c_str(),
              info.members.size(), info.members.size() == 1 ? "" : "s", static_cast<long long>(lag));
  if (!info.partitions.empty()) {
    TextTable table({"PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "MEMBER"});
    const std::vector<std::pair<TopicPartition, GroupPartitionInfo>> list(info.partitions.begin(),
                                                                          info.partitions.end());
    const ShownRows rows(list.size(), all, [&](size_t row) {
      const int64_t behind = list[row].second.lag();
      return behind < 0 ? INT64_MAX : behind;
    });
    for (const size_t row : rows) {
      const auto& [name, partition] = list[row];
      table.add({name.text(), offset_text(partition.committed), offset_text(partition.end),
                 partition.lag() < 0 ? "?" : std::to_string(partition.lag()),
                 partition.member == 0 ? "-" : std::to_string(partition.member)});
    }
    std::puts("");
    rows.print(table, "partitions, those with most lag");
  }
  if (info.members.empty()) return;
  TextTable table({"MEMBER", "CLIENT-ID", "HOST", "CONSUMER-ID"});
  const ShownRows rows(info.members.size(), all);
  for (const size_t i : rows) {
    const MemberDescription& member = info.members[i];
    table.add({std::to_string(i + 1), member.client, member.host, member.id});
  }
  std::puts("");
  rows.print(table, "members");
}

// A line for each partition, and one for each member without an assignment.
void print_json(const GroupDescription& info) {
  const auto print = [&](const TopicPartition* name, const GroupPartitionInfo& partition,
                         const MemberDescription* member) {
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("group"), json.string(info.name);
    json.key("state"), json.string(info.state);
    json.key("topic"), name == nullptr ? json.null() : json.string(name->topic);
    json.key("partition"), name == nullptr ? json.null() : json.number(name->partition.value());
    write_offset(json, "offset", partition.committed);
    write_offset(json, "logEndOffset", partition.end);
    json.key("lag"), name == nullptr || partition.lag() < 0 ? json.null() : json.number(partition.lag());
    json.key("memberId"), member == nullptr ? json.null() : json.string(member->id);
    json.key("clientId"), member == nullptr ? json.null() : json.string(member->client);
    json.key("clientHost"), member == nullptr ? json.null() : json.string(member->host);
    json.end_object();
    std::puts(text.c_str());
  };
  std::set<size_t> busy;
  for (const auto& [name, partition] : info.partitions) {
    busy.insert(partition.member);
    print(&name, partition, partition.member == 0 ? nullptr : &info.members[partition.member - 1]);
  }
  for (size_t i = 0; i < info.members.size(); ++i) {
    if (!busy.contains(i + 1)) print(nullptr, {}, &info.members[i]);
  }
}

void describe_group(const GroupOptions& options) {
  ClusterClient client(options);
  const GroupDescription info = fetch_group(client, options.group);
  options.json ? print_json(info) : print_text(info, options.all);
}

// ---- reset

// The partitions that the options name, with what the group has committed there.
std::map<TopicPartition, GroupPartitionInfo> choose_partitions(ClusterClient& client, const GroupOptions& options) {
  const std::optional<GroupDescription> members = fetch_members(client, options.group);
  if (members.has_value() && !members->members.empty()) {
    throw CommandError("group " + options.group +
                       " has active members, which would ignore the reset. Stop them first; `ottla group "
                       "describe " +
                       options.group + "` shows them");
  }
  std::map<TopicPartition, GroupPartitionInfo> chosen;
  if (members.has_value()) chosen = fetch_group(client, options.group).partitions;
  if (!options.topic.empty()) {
    std::map<TopicPartition, GroupPartitionInfo> wanted;
    for (const TopicPartition& partition : fetch_partitions(client, options.topic))
      wanted[partition] = chosen[partition];
    chosen = std::move(wanted);
  }
  if (chosen.empty()) {
    throw CommandError("group " + options.group + " has committed nothing yet. Name the topic that it shall read, too");
  }
  if (!options.partition.has_value()) return chosen;
  const TopicPartition one{options.topic, PartitionIndex(*options.partition)};
  if (!chosen.contains(one)) {
    throw CommandError("topic " + options.topic + " has no partition " + std::to_string(*options.partition) +
                       "; it has " + std::to_string(chosen.size()) + ", counted from 0");
  }
  return {{one, chosen[one]}};
}

// The new offset of each partition. Throws a CommandError if one has no such offset.
std::map<TopicPartition, Offset> resolve_offsets(ClusterClient& client, const std::string& to,
                                                 const std::map<TopicPartition, GroupPartitionInfo>& partitions) {
  std::vector<TopicPartition> names;
  for (const auto& [name, partition] : partitions) names.push_back(name);
  const OffsetSpec spec = parse_offset_spec("--to", to);
  const ClusterDescription cluster = fetch_cluster(client);
  const auto ends = fetch_offsets(client, cluster, names, kOffsetLatest);
  const auto starts = fetch_offsets(client, cluster, names, kOffsetEarliest);
  std::map<TopicPartition, Offset> found;
  if (const auto* at = std::get_if<Timestamp>(&spec)) found = fetch_offsets(client, cluster, names, *at);
  for (const TopicPartition& name : names) {
    const auto start = starts.find(name);
    const auto end = ends.find(name);
    if (start == starts.end() || end == ends.end()) throw CommandError("partition " + name.text() + " has no leader");
    if (const auto* offset = std::get_if<Offset>(&spec)) {
      if (*offset < start->second || *offset > end->second) {
        throw CommandError("--to " + to + ": partition " + name.text() + " has the offsets " +
                           std::to_string(start->second.value()) + " to " + std::to_string(end->second.value()));
      }
      found[name] = *offset;
    } else if (const auto at = found.find(name); at == found.end() || at->second < Offset(0)) {
      found[name] = end->second;  // no record has such a late timestamp
    }
  }
  return found;
}

void commit(ClusterClient& client, const std::string& group, const std::map<TopicPartition, Offset>& offsets) {
  using Request = wire::OffsetCommitRequest;
  using Response = wire::OffsetCommitResponse;
  const auto topics = client.arena().array<Request::Topic>(offsets.size());
  size_t count = 0;
  for (const auto& [name, offset] : offsets) {
    const auto partition = client.arena().array<Request::Partition>(1);
    partition[0].partition_index = name.partition.value();
    partition[0].committed_offset = offset.value();
    topics[count].name = std::string_view(name.topic);
    topics[count++].partitions = partition;
  }
  Request request;
  request.group_id = std::string_view(group);
  request.topics = topics;
  const auto error_of = [](const Response& response) {
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code != 0) return partition.error_code;
      }
    }
    return int16_t{0};
  };
  const auto response =
      client.send_to<Response>(CoordinatorKey::of_group(group), request, error_of, kOffsetCommitByName);
  if (const int16_t error = error_of(response)) throw CommandError("group " + group + ": " + error_text(error));
}

void reset(const GroupOptions& options) {
  if (options.partition.has_value() && options.topic.empty())
    throw CommandError("--partition needs the name of the topic, too");
  ClusterClient client(options);
  const auto partitions = choose_partitions(client, options);
  const auto offsets = resolve_offsets(client, options.to, partitions);
  if (!options.dry_run) commit(client, options.group, offsets);
  TextTable table({"PARTITION", options.dry_run ? "CURRENT-OFFSET" : "PREVIOUS-OFFSET", "NEW-OFFSET"});
  for (const auto& [name, offset] : offsets) {
    const std::optional<Offset> before = partitions.at(name).committed;
    table.add({name.text(), offset_text(before), std::to_string(offset.value())});
    if (!options.json) continue;
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("group"), json.string(options.group);
    json.key("topic"), json.string(name.topic);
    json.key("partition"), json.number(name.partition.value());
    write_offset(json, "previousOffset", before);
    json.key("offset"), json.number(offset.value());
    json.end_object();
    std::puts(text.c_str());
  }
  if (!options.json) std::printf("%s", table.text().c_str());
}

// ---- delete

void delete_groups(const GroupOptions& options) {
  using Response = wire::DeleteGroupsResponse;
  ClusterClient client(options);
  for (const std::string& group : options.groups) {
    const auto names = client.arena().array<wire::String>(1);
    names[0] = std::string_view(group);
    wire::DeleteGroupsRequest request;
    request.groups_names = names;
    const auto error_of = [](const Response& response) {
      return response.results.size() == 1 ? response.results[0].error_code : int16_t{0};
    };
    const int16_t number = error_of(client.send_to<Response>(CoordinatorKey::of_group(group), request, error_of));
    const ErrorCode error = error_from_wire(number);
    if (error == ErrorCode::group_id_not_found) {
      throw CommandError("there is no group \"" + group + "\". `ottla group list` shows all that there are");
    }
    if (error == ErrorCode::non_empty_group) {
      throw CommandError("group " + group + " has members. Stop them first; `ottla group describe " + group +
                         "` shows them");
    }
    if (error != ErrorCode::none) throw CommandError("group " + group + ": " + error_text(number));
    if (!options.json) {
      std::printf("Group %s is deleted.\n", group.c_str());
      continue;
    }
    std::string text;
    JsonWriter json(text);
    json.begin_object();
    json.key("group"), json.string(group);
    json.end_object();
    std::puts(text.c_str());
  }
}

}  // namespace

void add_group_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("group", "Lists, describes and deletes consumer groups, and resets their offsets.");
  auto options = std::make_shared<GroupOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(const GroupOptions&)) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->callback([options, run] { run(*options); });
    return sub;
  };
  add_all_option(*add("list", "Lists all groups.", list_groups), *options);
  CLI::App* describe_command =
      add("describe", "Shows the members of a group, its committed offsets and its lag.", describe_group);
  describe_command->add_option("GROUP", options->group, "The group.")->required();
  add_all_option(*describe_command, *options);
  CLI::App* reset_command = add("reset", "Resets the committed offsets of a group that has no members.", reset);
  reset_command->add_option("GROUP", options->group, "The group. It need not exist yet.")->required();
  reset_command->add_option("TOPIC", options->topic, "The topic. Without it: all that the group has read.");
  reset_command->add_option("--partition", options->partition, "Only this partition of the topic.");
  reset_command->add_option("--to", options->to, kOffsetSpecHelp)->required();
  reset_command->add_flag("--dry-run", options->dry_run, "Only show what would change.");
  add("delete", "Deletes groups that have no members, with their committed offsets.", delete_groups)
      ->add_option("GROUP", options->groups, "The groups.")
      ->required();
}

}  // namespace ottla::cli
