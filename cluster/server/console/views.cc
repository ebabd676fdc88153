// What the pages on the cluster, on topics and on groups show. Lists are filtered, sorted and cut here. Only the logs of
// the rows that are left are asked about, because a question loads a log that is idle.
#include <algorithm>

#include "cluster/clients/admin/diagnosis.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/moves.h"
#include "cluster/clients/admin/tiering.h"
#include "cluster/server/console/api.h"
#include "cluster/server/console/records/scan.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

using admin::Admin;
using admin::Future;
using admin::Metadata;
using admin::PartitionInfo;

// The brokers that are worth a request now. Metadata list a dead one for a while, and it must not delay the page.
Future<std::set<int32_t>> find_responsive(Admin admin, const Metadata& metadata, Duration wait) {
  std::set<int32_t> needed;
  for (const PartitionInfo& partition : metadata.partitions) {
    for (const int32_t id : partition.replicas) {
      if (std::ranges::count(partition.offline_replicas, id) == 0) needed.insert(id);
    }
  }
  auto brokers = metadata.brokers;
  std::erase_if(brokers, [&](const auto& broker) {
    return !needed.contains(broker.first) ||
           admin.scheduler->client().network().is_unresponsive(BrokerId(broker.first));
  });
  return admin.within(wait).find_reachable(std::move(brokers));
}

// How long a page waits for a node. `fetched_in` is the time that the metadata took, and shows how far away the cluster is.
Duration patience_after(Duration fetched_in) { return std::max(Duration::from_ms(150), fetched_in * 3); }

// --- Topics

struct TopicRow : admin::TopicSummary {
  bool is_internal = false;
  // The size includes all replicas of the topic.
  std::optional<int64_t> size{};
  // Only a tiered topic has this one.
  std::optional<int64_t> remote_size{};
  std::optional<int64_t> records{};  // offsets between the starts and the ends
  std::optional<int64_t> end_sum{};

  [[nodiscard]] Fields fields() const {
    return TopicSummary::fields() + Fields{{"internal", is_internal},
                                           {"bytes", size},
                                           {"remoteBytes", remote_size},
                                           {"records", records},
                                           {"endOffsetSum", end_sum}};
  }
};

std::span<const PartitionInfo> partitions_of(const Metadata& metadata, const std::string& topic) {
  return {std::ranges::lower_bound(metadata.partitions, topic, {}, &PartitionInfo::topic),
          std::ranges::upper_bound(metadata.partitions, topic, {}, &PartitionInfo::topic)};
}

// Sizes come from the brokers' memory, and load no log. A user who may not describe the cluster gets none.
void add_sizes(Call& call, const Metadata& metadata, std::span<TopicRow> rows, Duration patience) {
  using Directories = std::vector<admin::LogDirectory>;
  const auto wanted = std::make_shared<std::map<std::string, std::vector<int32_t>>>();
  for (const TopicRow& row : rows) {
    for (const PartitionInfo& partition : partitions_of(metadata, row.name))
      (*wanted)[row.name].push_back(partition.index);
  }
  const auto nodes = call.read([&](Admin admin) {
    return find_responsive(admin, metadata, patience).then([=](const std::set<int32_t>& responsive) {
      std::vector<Future<Directories>> asked;
      for (const int32_t id : responsive) {
        asked.push_back(
            admin::describe_log_directories(admin.within(patience * 4), id, wanted).recover([](const admin::Error&) {
              return Directories();
            }));
      }
      return admin::when_all(asked);
    });
  });
  std::map<std::string_view, int64_t> sizes;
  for (const Directories& directories : nodes) {
    for (const admin::LogDirectory& directory : directories) {
      for (const auto& [partition, size] : directory.replica_sizes) sizes[partition.topic] += size;
    }
  }
  for (TopicRow& row : rows) {
    if (sizes.contains(row.name)) row.size = sizes[row.name];
  }
}

void add_remote_sizes(Call& call, std::span<TopicRow> rows, Duration patience) {
  std::vector<std::string> names;
  for (const TopicRow& row : rows) names.push_back(row.name);
  if (names.empty()) return;
  const admin::RemoteLogs logs = call.read(
      [&](Admin admin) { return admin::fetch_remote_logs(admin.within(patience * 4), names).ignore_errors(); });
  std::map<std::string_view, int64_t> sizes;
  for (const admin::RemoteLogInfo& log : logs) sizes[log.partition.topic] += log.remote_size;
  for (TopicRow& row : rows) {
    if (sizes.contains(row.name)) row.remote_size = sizes[row.name];
  }
}

void add_record_counts(Call& call, const Metadata& metadata, std::span<TopicRow> rows, Duration patience) {
  std::set<std::string> names;
  size_t count = 0;
  for (const TopicRow& row : rows) {
    if (count + row.partitions > limits::kConsolePartitionsMax) continue;
    count += row.partitions;
    names.insert(row.name);
  }
  Metadata shown{metadata.brokers, {}, {}};
  for (const std::string& name : names)
    std::ranges::copy(partitions_of(metadata, name), std::back_inserter(shown.partitions));
  const Metadata found = call.read([&](Admin admin) {
    return find_responsive(admin, shown, patience).then([=](std::set<int32_t> nodes) {
      return admin::add_offsets(admin.within(patience * 4), shown,
                                {{}, {kOffsetEarliest, kOffsetLatest}, {}, false, {}, std::move(nodes)});
    });
  });
  for (TopicRow& row : rows) {
    const auto partitions = partitions_of(found, row.name);
    const auto is_known = [](const PartitionInfo& partition) { return partition.offsets[0] && partition.offsets[1]; };
    if (partitions.empty() || !std::ranges::all_of(partitions, is_known)) continue;
    row.records = row.end_sum = 0;
    for (const PartitionInfo& partition : partitions) {
      *row.records += *partition.offsets[1] - *partition.offsets[0];
      *row.end_sum += partition.offsets[1]->value();
    }
  }
}

void sort_topics(std::vector<TopicRow>& rows, const std::string& by, bool is_descending) {
  const auto sort = [&](auto key) { std::ranges::stable_sort(rows, {}, key); };
  if (by == "partitions") {
    sort([](const TopicRow& row) { return row.partitions; });
  } else if (by == "size") {
    sort([](const TopicRow& row) { return row.size.value_or(-1); });
  } else if (by == "health") {
    sort([](const TopicRow& row) { return std::pair(row.offline, row.under_replicated); });
  } else if (by != "name") {
    admin::Arguments::refuse("sort", "name, partitions, size or health");
  }
  if (is_descending) std::ranges::reverse(rows);
}

// The offsets are fetched from the lowest to the highest. So they are in order, also while records are produced.
Future<std::vector<PartitionInfo>> fetch_positions(Admin admin, Metadata metadata, const std::set<int32_t>& nodes) {
  return admin::add_offsets(admin, std::move(metadata), {{}, {kOffsetEarliest, kOffsetLatest}, {}, true, {}, nodes})
      .then([admin, nodes](const Metadata& stable) {
        Metadata again = stable;
        for (PartitionInfo& partition : again.partitions) partition.offsets.clear();
        return admin::add_offsets(admin, std::move(again), {{}, {kOffsetLatest}, {}, false, {}, nodes})
            .then([admin, nodes, all = stable](const Metadata& high) mutable {
              for (size_t i = 0; i < all.partitions.size(); ++i)
                all.partitions[i].offsets.push_back(high.partitions[i].offsets[0]);
              std::erase_if(all.brokers, [&](const auto& broker) { return !nodes.contains(broker.first); });
              return admin::fetch_log_ends(admin, std::move(all.brokers), std::move(all.partitions));
            });
      });
}

// --- Groups

// Each row repeats the name of its group or member, which may be long.
void check_result_size(const Call& call, const Json& rows) {
  if (rows.text().size() > call.budget().result_size_max)
    throw LimitError("the results", call.budget().result_size_max);
}

// The age of the first record that a group has not read, in ms, for the partitions that lag most. It takes a fetch, so a
// user who may not read the topic gets none.
std::map<TopicPartition, int64_t> find_lag_times(Call& call, std::vector<admin::GroupRow> rows, Instant deadline) {
  constexpr size_t kFetchedMax = 50;
  std::erase_if(rows, [](const admin::GroupRow& row) { return row.partition.lag() <= 0; });
  std::ranges::stable_sort(rows, std::greater(), [](const admin::GroupRow& row) { return row.partition.lag(); });
  Ranges ranges;
  for (const admin::GroupRow& row : std::span(rows).first(std::min(rows.size(), kFetchedMax))) {
    const Offset next = std::max(*row.partition.first, row.partition.committed.value_or(Offset(0)));
    if (next < *row.partition.end) ranges[*row.name] = {next, next + 1};
  }
  std::map<TopicPartition, int64_t> ages;
  const auto note = [&ages, now = wall_now()](const ScannedRecord& scanned) {
    if (scanned.record.timestamp().ms() >= 0)
      ages.try_emplace(scanned.partition, std::max<int64_t>(now.ms() - scanned.record.timestamp().ms(), 0));
  };
  try {
    (void)scan(call, std::move(ranges), {.deadline = deadline, .passes_ends = true, .ignores_errors = true}, note);
  } catch (const LimitError&) {  // NOLINT(bugprone-empty-catch): the age of a record that is too large is not known
  }
  return ages;
}

Fields group_summary(const admin::GroupDescription& group, const std::map<TopicPartition, int64_t>& ages) {
  int64_t lag = 0;
  bool is_complete = true;
  std::set<std::string_view> topics;
  for (const auto& [name, partition] : group.partitions) {
    lag += std::max<int64_t>(partition.lag(), 0);
    is_complete &= partition.lag() >= 0;
    topics.insert(name.topic);
  }
  std::optional<int64_t> age = lag == 0 && is_complete ? std::optional<int64_t>(0) : std::nullopt;
  for (const auto& [name, ms] : ages) age = std::max(age.value_or(0), ms);
  Fields summary{{"memberCount", group.members.size()},
                 {"lag", lag},
                 {"lagIsComplete", is_complete},
                 {"lagMs", age},
                 {"topics", topics}};
  const auto totals = admin::share_totals(group);
  if (!totals) return summary;
  return summary + Fields{{"waiting", totals->waiting},
                          {"unfinished", totals->unfinished},
                          {"dead", totals->dead},
                          {"deadLetterProblems", totals->dead_letter_problems}};
}

}  // namespace

Json view_cluster(Call& call) {
  const admin::ClusterDescription cluster = call.read(admin::inspect_cluster);
  const JsonArray directories(cluster.directories, [&](const admin::LogDirectory& directory) {
    return Fields{{"node", directory.node},
                  {"path", directory.path},
                  {"totalBytes", directory.total_size},
                  {"usableBytes", directory.usable_size},
                  {"full", cluster.has_condition(directory.node, Condition::disk_full, directory.path)},
                  {"failed", directory.error != ErrorCode::none},
                  {"cordoned", directory.is_cordoned}};
  });
  const auto& partitions = cluster.partitions;
  return cluster.summary_fields() +
         Fields{{"topicCount", cluster.topic_count},
                {"partitionCount", partitions.size()},
                {"offlinePartitions", std::ranges::count(partitions, -1, &PartitionInfo::leader)},
                {"underReplicatedPartitions", std::ranges::count_if(partitions, &PartitionInfo::is_under_replicated)},
                {"directories", directories}};
}

Json view_topics(Call& call, const std::string& filter, bool shows_internal, const std::string& sort,
                 bool is_descending, size_t first, size_t count) {
  const Instant began = monotonic_now();
  const Metadata metadata = call.read([](Admin admin) { return admin::fetch_metadata(admin, {}); });
  const Duration patience = patience_after(monotonic_now() - began);
  std::vector<TopicRow> rows;
  size_t hidden_count = 0;
  for (admin::TopicSummary& summary : admin::summarize_topics(metadata.partitions)) {
    // By convention, the topics of tools begin with an underscore.
    const bool is_internal = summary.name.starts_with('_');
    if (!passes_filter(summary.name, filter)) continue;
    if (is_internal && !shows_internal) {
      ++hidden_count;
    } else {
      rows.push_back({std::move(summary), is_internal});
    }
  }
  if (sort == "size") add_sizes(call, metadata, rows, patience);
  sort_topics(rows, sort, is_descending);
  const Rows page(first, count, rows.size());
  const std::span<TopicRow> shown = std::span(rows).subspan(page.first, page.end - page.first);
  if (sort != "size") add_sizes(call, metadata, shown, patience);
  add_remote_sizes(call, shown, patience);
  add_record_counts(call, metadata, shown, patience);
  return Fields{{"total", rows.size()}, {"hidden", hidden_count}, {"topics", shown}};
}

Json view_topic(Call& call, const std::string& topic, size_t first, size_t count) {
  const Instant began = monotonic_now();
  Metadata metadata = call.read([&](Admin admin) { return admin::fetch_metadata(admin, {topic}); });
  const Duration patience = patience_after(monotonic_now() - began);
  const std::vector<admin::TopicSummary> summary = admin::summarize_topics(metadata.partitions);
  if (summary.empty()) throw admin::Error(ErrorCode::leader_not_available, "topic " + topic + " has no partitions yet");
  const Rows page(first, count, metadata.partitions.size());
  metadata.partitions.resize(page.end);
  metadata.partitions.erase(metadata.partitions.begin(),
                            metadata.partitions.begin() + static_cast<std::ptrdiff_t>(page.first));
  const std::vector<PartitionInfo> partitions = call.read([&](Admin admin) {
    return find_responsive(admin, metadata, patience).then([=](const std::set<int32_t>& nodes) {
      return fetch_positions(admin.within(patience * 2), metadata, nodes);
    });
  });
  const JsonArray shown(partitions, [](const PartitionInfo& partition) {
    return partition.fields() + Fields{{"offlineReplicas", partition.offline_replicas},
                                       {"logStartOffset", partition.offsets[0]},
                                       {"lastStableOffset", partition.offsets[1]},
                                       {"highWatermark", partition.offsets[2]}};
  });
  return summary.front().fields() + Fields{{"shown", shown}};
}

Json view_topic_groups(Call& call, const std::string& topic, size_t first, size_t count) {
  const Rows page(first, count, INT32_MAX);
  admin::GroupList list = call.read(admin::fetch_groups);
  const bool is_cut = list.groups.size() > limits::kConsoleGroupsMax;
  std::ranges::stable_sort(list.groups, {}, [](const admin::GroupListing& group) { return group.state == "empty"; });
  if (is_cut) list.groups.resize(limits::kConsoleGroupsMax);
  const auto committed = call.read([&](Admin admin) {
    std::vector<Future<admin::CommittedOffsets>> asked;
    for (const admin::GroupListing& group : list.groups) {
      asked.push_back(admin::fetch_committed_offsets(admin, group.name, false).recover([](const admin::Error& error) {
        if (admin::should_retry(error)) throw admin::Error(error);
        return admin::CommittedOffsets();
      }));
    }
    return admin::when_all(asked);
  });

  JsonArray positions;
  for (size_t i = 0; i < list.groups.size(); ++i) {
    for (const auto& [name, offset] : committed[i].offsets) {
      const auto index = static_cast<size_t>(name.partition.value());
      if (name.topic != topic || index < page.first || index >= page.end) continue;
      check_result_size(call, positions);
      positions.add(Fields{{"group", list.groups[i].name}, {"partition", index}, {"offset", offset}});
    }
  }
  return Fields{{"complete", list.missing.is_complete && !is_cut}, {"positions", std::move(positions)}};
}

Json view_groups(Call& call, const std::string& filter, size_t first, size_t count) {
  using Found = std::optional<admin::GroupDescription>;
  admin::GroupList list = call.read(admin::fetch_groups);
  std::erase_if(list.groups, [&](const admin::GroupListing& group) { return !passes_filter(group.name, filter); });
  const Rows page(first, count, list.groups.size());
  // The groups share the budget. One that needs more than its part is fetched again, alone.
  const auto large = std::make_shared<std::set<size_t>>();
  const auto describe = [&](Admin admin, size_t i) {
    return admin::fetch_group(admin, list.groups[i].name)
        .then([](admin::GroupDescription group) { return Found(std::move(group)); })
        .recover([large, i](const admin::Error& error) {
          if (error.code == ErrorCode::policy_violation) large->insert(i);
          return Found();
        });
  };
  std::vector<Found> described = call.read([&](Admin admin) {
    admin.rows_size_max /= std::max<size_t>(page.end - page.first, 1);
    std::vector<Future<Found>> asked;
    for (size_t i = page.first; i < page.end; ++i) asked.push_back(describe(admin, i));
    return admin::when_all(asked);
  });

  const Instant deadline = monotonic_now() + Duration::from_ms(300);
  JsonArray groups;
  for (size_t i = page.first; i < page.end; ++i) {
    const Found group = large->contains(i) ? call.read([&](Admin admin) { return describe(admin, i); })
                                           : std::move(described[i - page.first]);
    groups.add(list.groups[i].fields() +
               (group ? group_summary(*group, find_lag_times(call, admin::rows_of(*group), deadline)) : Fields()));
  }
  return Fields{{"total", list.groups.size()}} + list.missing.fields() + Fields{{"groups", std::move(groups)}};
}

Json view_group(Call& call, const std::string& name, size_t first, size_t count) {
  const admin::GroupDescription group = call.read([&](Admin admin) { return admin::fetch_group(admin, name); });
  std::vector<admin::GroupRow> rows = admin::rows_of(group);
  std::erase_if(rows, [](const admin::GroupRow& row) { return row.name == nullptr; });
  const Rows page(first, count, rows.size());
  const std::vector<admin::GroupRow> shown(rows.begin() + static_cast<std::ptrdiff_t>(page.first),
                                           rows.begin() + static_cast<std::ptrdiff_t>(page.end));
  const Instant deadline = monotonic_now() + Duration::from_ms(300);
  auto ages = find_lag_times(call, shown, deadline);
  if (shown.size() < rows.size()) ages.merge(find_lag_times(call, rows, deadline));

  JsonArray partitions;
  for (const admin::GroupRow& row : shown) {
    check_result_size(call, partitions);
    const auto age = ages.find(*row.name);
    partitions.add(row.fields() +
                   Fields{{"lagMs", age != ages.end() ? age->second : admin::null_if(row.partition.lag() != 0, 0)}});
  }
  Fields result =
      Fields{{"group", group.name}, {"type", group.type}, {"state", group.state}} + group_summary(group, ages);
  result.add("members", group.members);
  result.add("total", rows.size());
  result.add("partitions", partitions);
  return result;
}

}  // namespace ottla::console
