// ottla quorum: the voters and observers of the KRaft metadata quorum, and their lag.
//
//   ottla quorum                 lists voters and observers
//   ottla quorum add 3           makes node 3 a voter
//   ottla quorum remove 3        removes it from the voters
//   ottla quorum recover         makes a stopped node the only voter, after a majority was lost for good, or
//                                salvages its damaged metadata log
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>
#include <optional>
#include <set>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/server/node/security/secrets_directory.h"
#include "cluster/transport/net/socket.h"
#include "core/broker/control/quorum_recovery.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_disk.h"

namespace ottla::cli {
namespace {

using admin::QuorumInfo;
using admin::QuorumMember;

struct QuorumOptions : ConnectionOptions {
  int32_t node = -1;
};

std::string last_fetch_text(const QuorumInfo& info, const QuorumMember& member) {
  if (info.is_responsive(member)) return "now";
  if (member.last_fetch_ms < 0) return "never";
  const int64_t seconds = (info.now_ms - member.last_fetch_ms) / 1000;
  return seconds < 120 ? std::to_string(seconds) + " s ago" : std::to_string(seconds / 60) + " min ago";
}

std::string number_text(int64_t number) { return number < 0 ? "?" : std::to_string(number); }

void print_text(const QuorumInfo& info, bool all) {
  std::printf("Node %d is the leader in epoch %d. The high watermark is %lld.\n\n", info.leader, info.epoch,
              static_cast<long long>(info.high_watermark));
  TextTable table({"NODE", "ROLE", "LOG-END-OFFSET", "LAG", "LAST-FETCH", "ADDRESS"});
  const ShownRows rows(info.members.size(), all, [&](size_t row) {
    const QuorumMember& member = info.members[row];
    return member.votes ? INT64_MAX : info.is_responsive(member) ? info.lag_of(member) : INT64_MAX - 1;
  });
  for (const size_t row : rows) {
    const QuorumMember& member = info.members[row];
    table.add({std::to_string(member.id), info.role_of(member), number_text(member.log_end),
               number_text(info.lag_of(member)), last_fetch_text(info, member), member.address()});
  }
  rows.print(table, "nodes: the voters, and the observers with the most lag");
  print_diagnoses(admin::diagnose(info));
}

// The node's entry among the voters or the observers. The request names it by its directory, too.
const QuorumMember& find_node(const QuorumInfo& info, int32_t id, bool votes) {
  const QuorumMember* member = info.find(id, votes);
  if (member != nullptr) return *member;
  const std::string node = "node " + std::to_string(id);
  if (info.find(id, !votes) != nullptr) throw CommandError(node + (votes ? " is not a voter" : " is already a voter"));
  std::vector<int32_t> ids;
  for (const QuorumMember& each : info.members) {
    if (each.votes == votes) ids.push_back(each.id);
  }
  const std::string known = ids_text(ids, votes);
  if (votes) throw CommandError(node + " is not a voter; voters are " + known);
  throw CommandError(node + " is not an observer of the quorum" + (known.empty() ? "" : "; observers are " + known) +
                     ". It must be running and have joined the cluster");
}

void change_voter(const QuorumOptions& options, bool adds) {
  ClusterClient client(options);
  const QuorumInfo info = client.call(admin::fetch_quorum);
  const std::string said =
      client.call(adds ? admin::add_voter : admin::remove_voter, find_node(info, options.node, !adds));
  const std::string done =
      "Node " + std::to_string(options.node) + (adds ? " is now a voter." : " is no longer a voter.");
  print_message(options, said.empty() ? done : said);
}

struct RecoverOptions {
  std::vector<std::string> data{kDefaultData};
  std::optional<int64_t> follow;
  bool dry_run = false;
  bool yes = false;
  bool force = false;
};

// Returns false for a dry run. Throws unless the user agrees.
bool confirm_recovery(const RecoverOptions& options) {
  std::puts("");
  if (options.dry_run) {
    print_wrapped("This was a dry run. Nothing was changed.");
    return false;
  }
  if (!options.yes) ask_for_confirmation();
  return true;
}

void print_recovery_risk(const std::string& text) { std::fputs(wrapped("* ", text).c_str(), stdout); }

void print_metadata_damage(const MetadataDamage& damage, const std::string& node) {
  if (damage.lost.empty())
    return print_wrapped("The metadata log of " + node + " is damaged, but all its records can be restored.");
  print_wrapped("The metadata log of " + node + " is damaged:");
  std::string offsets;
  for (const auto& [first, last] : damage.lost)
    offsets += (offsets.empty() ? "" : ", ") + std::to_string(first.value()) + " to " + std::to_string(last.value());
  print_recovery_risk("The records at offsets " + offsets +
                      " are lost. They may have changed topics, settings, users or ACLs. To check the settings before "
                      "retention deletes anything, start the node with --set log.initial.task.delay.ms=86400000.");
  if (damage.dropped_count > 0)
    print_recovery_risk("So are " + count_text(damage.dropped_count, "later record") + " that depend on them.");
  std::string topics;
  for (const std::string& topic : damage.rebuilt_topics) topics += " " + topic;
  if (!topics.empty())
    print_recovery_risk(
        "These topics get their partitions back from their folders. A topic that has lost its settings keeps all "
        "records until you set its retention and cleanup.policy again:" +
        topics);
  print_recovery_risk(
      "Partitions are recovered only from the directories in --data, so list all of this node's directories.");
  if (damage.denies_access)
    print_recovery_risk(
        "The removal of a user or a permission may have been lost, so new ACLs deny everything to User:*. Check the "
        "users and ACLs as a super user, then remove those deny ACLs. `ottla user reset admin` gives the admin a new "
        "password.");
}

void print_recovery_plan(const RecoveryPlan& plan, const std::string& node) {
  if (plan.damage.is_found) print_metadata_damage(plan.damage, node);
  if (!plan.has_other_nodes && plan.other_voters.empty()) return;
  print_wrapped("The metadata log of " + node + " ends at offset " + std::to_string(plan.log_end.value()) +
                " in epoch " + std::to_string(plan.log_epoch.value()) +
                ". Recover only the surviving node with the highest epoch, and then the highest offset.");
  std::puts("\nA recovery makes this node the only voter:");
  std::set<int32_t> voters;
  for (const auto& [voter, listeners] : plan.other_voters) voters.insert(voter.value());
  if (!voters.empty()) print_recovery_risk("The quorum loses " + admin::nodes_text(voters) + ".");
  print_recovery_risk("All other nodes are locked out until they follow the recovery or start with empty directories.");
  print_recovery_risk("Metadata changes that " + node +
                      " has not received are lost: topics, settings, users, ACLs and ISRs.");
  if (plan.has_unreadable_tail) print_recovery_risk("The metadata log has a torn or damaged end, which is lost.");
  print_recovery_risk("It is in the ISR or ELR of " + count_text(plan.complete_count, "partition") +
                      ". Records that it never received, or lost in a power failure, are lost.");
  const auto print_partitions = [](const std::vector<TopicPartition>& partitions, const std::string& state) {
    if (partitions.empty()) return;
    std::string names;
    for (const TopicPartition& partition : partitions) names += " " + partition.text();
    print_recovery_risk(state + count_text(partitions.size(), "partition") + ":" + names);
  };
  print_partitions(plan.incomplete, "It may lack committed records, and can lead only after an unclean election, for ");
  print_partitions(plan.absent, "It has no replica of ");
  if (plan.raises_version) print_recovery_risk("Level 1 of ottla.version is finalized, so no rollback is possible.");
}

// A recovery would shut them out, even if they are a majority that serves clients.
void refuse_if_voters_run(const RecoveryPlan& plan) {
  const auto is_open = [](const ListenerImage& listener) { return accepts_connections(listener.host, listener.port); };
  std::set<int32_t> running;
  for (const auto& [voter, listeners] : plan.other_voters) {
    if (std::ranges::any_of(listeners, is_open)) running.insert(voter.value());
  }
  if (running.empty()) return;
  throw CommandError("other voters still accept connections: " + admin::nodes_text(running) +
                     ". If they form a majority with this node, start this node instead of recovering. Otherwise stop "
                     "them first. If other programs are using their addresses, add --force. Nothing was changed");
}

void follow_recovery(const RecoverOptions& options, Disk& disk) {
  const Offset id(*options.follow);
  expect_ok(follow_quorum_recovery(disk, id, true));
  print_wrapped(
      "At its next start, this node replaces its metadata with that of the recovered cluster. Its replicas "
      "are truncated where they differ from their leaders. Partitions that the cluster does not know are "
      "set aside.");
  if (!confirm_recovery(options)) return;
  expect_ok(follow_quorum_recovery(disk, id));
  print_wrapped("The node follows recovery " + std::to_string(id.value()) + ". Start it now.");
}

void run_recovery(const RecoverOptions& options) {
  std::vector<std::unique_ptr<Disk>> disks;
  std::vector<Disk*> others;
  for (const std::string& directory : options.data) {
    auto opened = PosixDisk::open(directory);
    if (!opened.ok()) throw CommandError("--data: " + describe(opened.error(), directory));
    if (!disks.empty()) others.push_back(opened->get());
    disks.push_back(std::move(*opened));
  }
  Disk& disk = *disks.front();
  if (options.follow.has_value()) return follow_recovery(options, disk);
  const RecoveryPlan plan = expect_ok(plan_quorum_recovery(disk, others));
  const std::string node = "node " + std::to_string(plan.node.value());
  if (!plan.is_needed)
    return print_wrapped("There is nothing to recover: " + node +
                         " is already the only voter, and its metadata log is intact.");
  if (!options.force) refuse_if_voters_run(plan);
  print_recovery_plan(plan, node);
  const SecretsDirectory secrets(options.data.front());
  if (secrets.exists() && !(secrets.has(secure_file::kNodeCa) && secrets.has(secure_file::kClientCa))) {
    std::fflush(stdout);
    throw CommandError(node + " lacks the CA keys, so the secure cluster could not admit any node. Copy " +
                       std::string(secure_file::kNodeCa) + " and " + std::string(secure_file::kClientCa) +
                       " from a voter to " + secrets.path("") + ", or recover a voter");
  }
  if (!confirm_recovery(options)) return;
  expect_ok(recover_quorum(disk, plan, wall_now(), others));
  if (!plan.has_other_nodes && plan.other_voters.empty())
    return print_wrapped(
        "The metadata was salvaged, and the damaged log is kept in a folder whose name ends in -stray. Start the "
        "node.");
  const std::string id = std::to_string(plan.id.value());
  print_wrapped(
      "Recovery " + id + " has made " + node +
      " the only voter. Start it, and replace each lost node with one that has the same node.id and an empty "
      "directory. Until then, partitions below min.insync.replicas commit nothing, and may hide their last records.");
  std::printf(
      "To accept writes with a single replica in the meantime, run these commands, and undo them later:\n"
      "  ottla config set node all min.insync.replicas=1\n"
      "  ottla config set topic __transaction_state min.insync.replicas=1\n");
  std::printf(
      "On every other surviving node, run:\n"
      "  ottla quorum recover --follow %s --data DIRECTORY\n",
      id.c_str());
}

void add_recover_command(CLI::App& quorum) {
  CLI::App* command = quorum.add_subcommand("recover",
                                            "Makes a stopped node the only voter, after a majority is permanently lost "
                                            "or the node's metadata log is damaged. This can lose data.");
  auto options = std::make_shared<RecoverOptions>();
  command->add_option("--data", options->data, "The data directories of the node, as in log.dirs.")
      ->delimiter(',')
      ->type_name("DIRS")
      ->default_str(kDefaultData);
  command->add_option(
      "--follow", options->follow,
      "The id of another node's recovery. Instead of recovering, this node joins that cluster and keeps its data.");
  CLI::Option* dry_run = command->add_flag("--dry-run", options->dry_run, "Only show what may be lost.");
  command->add_flag("--yes", options->yes, "Do not ask for confirmation.")->excludes(dry_run);
  command->add_flag("--force", options->force, "Continue even if another voter's address accepts connections.");
  command->callback([options] { run_recovery(*options); });
}

}  // namespace

void add_quorum_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("quorum", "Describes the KRaft metadata quorum, and adds and removes voters.");
  auto options = std::make_shared<QuorumOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  set_default_action(*command, [options] {
    const QuorumInfo info = ClusterClient(*options).call(admin::fetch_quorum);
    options->json ? print_json(info) : print_text(info, options->all);
  });
  const auto add_change = [&](const char* name, const char* what, bool adds) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::Range(0, INT32_MAX));
    sub->callback([options, adds] { change_voter(*options, adds); });
  };
  add_change("add", "Adds a voter. The node must be running and have joined the cluster.", true);
  add_change("remove", "Removes a voter. The node may be down.", false);
  add_recover_command(*command);
}

}  // namespace ottla::cli
