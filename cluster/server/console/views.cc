// What the pages on the cluster, on topics and on groups show. Lists are filtered, sorted and cut here. Only the logs of
// the rows that are left are asked about, because a question loads a log that is idle.
#include <algorithm>

#include "cluster/clients/admin/diagnosis.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/moves.h"
#include "cluster/server/console/api.h"
#include "cluster/server/console/records/scan.h"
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

using admin::write_optional;

// --- Topics

struct TopicRow : admin::TopicSummary {
  bool is_internal = false;
  std::optional<int64_t> size{};     // of all replicas
  std::optional<int64_t> records{};  // offsets between the starts and the ends
  std::optional<int64_t> end_sum{};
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
        asked.push_back(admin::describe_log_directories(admin.within(patience * 4), id, wanted, false)
                            .recover([](const admin::Error&) { return Directories(); }));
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
void check_result_size(const Call& call, const std::string& text) {
  if (text.size() > call.budget().result_size_max) throw LimitError("the results", call.budget().result_size_max);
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

void write_group_summary(const admin::GroupDescription& group, const std::map<TopicPartition, int64_t>& ages,
                         JsonWriter& json) {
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
  json.key("memberCount"), json.number(group.members.size());
  json.key("lag"), json.number(lag);
  json.key("lagIsComplete"), json.boolean(is_complete);
  json.key("lagMs"), write_optional(age, json);
  json.key("topics"), json.begin_array();
  for (const std::string_view topic : topics) json.string(topic);
  json.end_array();
  if (const auto totals = admin::share_totals(group)) {
    json.key("waiting"), json.number(totals->waiting);
    json.key("unfinished"), json.number(totals->unfinished);
    json.key("dead"), json.number(totals->dead);
    json.key("deadLetterProblems"), json.begin_array();
    for (const std::string& problem : totals->dead_letter_problems) json.string(problem);
    json.end_array();
  }
}

}  // namespace

std::string view_cluster(Call& call, const admin::Arguments&) {
  const admin::ClusterDescription cluster = call.read(admin::inspect_cluster);
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  admin::write_members(cluster, json);
  json.key("topicCount"), json.number(cluster.topic_count);
  json.key("partitionCount"), json.number(cluster.partitions.size());
  json.key("offlinePartitions"), json.number(std::ranges::count(cluster.partitions, -1, &PartitionInfo::leader));
  json.key("underReplicatedPartitions"),
      json.number(std::ranges::count_if(cluster.partitions, &PartitionInfo::is_under_replicated));
  json.key("directories"), json.begin_array();
  for (const admin::LogDirectory& directory : cluster.directories) {
    json.begin_object();
    json.key("node"), json.number(directory.node);
    json.key("path"), json.string(directory.path);
    json.key("totalBytes"), json.number(directory.total_size);
    json.key("usableBytes"), json.number(directory.usable_size);
    json.key("full"), json.boolean(directory.is_full);
    json.key("failed"), json.boolean(directory.error != ErrorCode::none);
    json.key("cordoned"), json.boolean(directory.is_cordoned);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text;
}

std::string view_topics(Call& call, const admin::Arguments& given) {
  const std::string filter = given.text("filter", "");
  const std::string sort = given.text("sort", "name");
  const Instant began = monotonic_now();
  const Metadata metadata = call.read([](Admin admin) { return admin::fetch_metadata(admin, {}); });
  const Duration patience = patience_after(monotonic_now() - began);
  std::vector<TopicRow> rows;
  size_t hidden_count = 0;
  for (admin::TopicSummary& summary : admin::summarize_topics(metadata.partitions)) {
    // By convention, the topics of tools begin with an underscore.
    const bool is_internal = summary.name.starts_with('_');
    if (!passes_filter(summary.name, filter)) continue;
    if (is_internal && !given.flag("internal")) {
      ++hidden_count;
    } else {
      rows.push_back({std::move(summary), is_internal});
    }
  }
  if (sort == "size") add_sizes(call, metadata, rows, patience);
  sort_topics(rows, sort, given.flag("descending"));
  const Rows page(given, rows.size());
  const std::span<TopicRow> shown = std::span(rows).subspan(page.first, page.end - page.first);
  if (sort != "size") add_sizes(call, metadata, shown, patience);
  add_record_counts(call, metadata, shown, patience);

  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("total"), json.number(rows.size());
  json.key("hidden"), json.number(hidden_count);
  json.key("topics"), json.begin_array();
  for (const TopicRow& row : shown) {
    json.begin_object();
    admin::write_members(row, json);
    json.key("internal"), json.boolean(row.is_internal);
    json.key("bytes"), write_optional(row.size, json);
    json.key("records"), write_optional(row.records, json);
    json.key("endOffsetSum"), write_optional(row.end_sum, json);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text;
}

std::string view_topic(Call& call, const admin::Arguments& given) {
  const std::string topic = given.text("topic");
  const Instant began = monotonic_now();
  Metadata metadata = call.read([&](Admin admin) { return admin::fetch_metadata(admin, {topic}); });
  const Duration patience = patience_after(monotonic_now() - began);
  const std::vector<admin::TopicSummary> summary = admin::summarize_topics(metadata.partitions);
  if (summary.empty()) throw admin::Error(ErrorCode::leader_not_available, "topic " + topic + " has no partitions yet");
  const Rows page(given, metadata.partitions.size());
  metadata.partitions.resize(page.end);
  metadata.partitions.erase(metadata.partitions.begin(),
                            metadata.partitions.begin() + static_cast<std::ptrdiff_t>(page.first));
  const std::vector<PartitionInfo> partitions = call.read([&](Admin admin) {
    return find_responsive(admin, metadata, patience).then([=](const std::set<int32_t>& nodes) {
      return fetch_positions(admin.within(patience * 2), metadata, nodes);
    });
  });

  std::string text;
  JsonWriter json(text);
  json.begin_object();
  admin::write_members(summary.front(), json);
  json.key("shown"), json.begin_array();
  for (const PartitionInfo& partition : partitions) {
    json.begin_object();
    admin::write_members(partition, json);
    json.key("offlineReplicas"), admin::write_ids(partition.offline_replicas, json);
    json.key("logStartOffset"), admin::write_offset(partition.offsets[0], json);
    json.key("lastStableOffset"), admin::write_offset(partition.offsets[1], json);
    json.key("highWatermark"), admin::write_offset(partition.offsets[2], json);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text;
}

std::string view_topic_groups(Call& call, const admin::Arguments& given) {
  const std::string topic = given.text("topic");
  const Rows page(given, INT32_MAX);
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

  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("complete"), json.boolean(list.missing.is_complete && !is_cut);
  json.key("positions"), json.begin_array();
  for (size_t i = 0; i < list.groups.size(); ++i) {
    for (const auto& [name, offset] : committed[i].offsets) {
      const auto index = static_cast<size_t>(name.partition.value());
      if (name.topic != topic || index < page.first || index >= page.end) continue;
      check_result_size(call, text);
      json.begin_object();
      json.key("group"), json.string(list.groups[i].name);
      json.key("partition"), json.number(index);
      json.key("offset"), json.number(offset.value());
      json.end_object();
    }
  }
  json.end_array();
  json.end_object();
  return text;
}

std::string view_groups(Call& call, const admin::Arguments& given) {
  using Found = std::optional<admin::GroupDescription>;
  const std::string filter = given.text("filter", "");
  admin::GroupList list = call.read(admin::fetch_groups);
  std::erase_if(list.groups, [&](const admin::GroupListing& group) { return !passes_filter(group.name, filter); });
  const Rows page(given, list.groups.size());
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
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("total"), json.number(list.groups.size());
  admin::write_members(list.missing, json);
  json.key("groups"), json.begin_array();
  for (size_t i = page.first; i < page.end; ++i) {
    json.begin_object();
    admin::write_members(list.groups[i], json);
    const Found group = large->contains(i) ? call.read([&](Admin admin) { return describe(admin, i); })
                                           : std::move(described[i - page.first]);
    if (group) write_group_summary(*group, find_lag_times(call, admin::rows_of(*group), deadline), json);
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text;
}

std::string view_group(Call& call, const admin::Arguments& given) {
  const admin::GroupDescription group =
      call.read([&](Admin admin) { return admin::fetch_group(admin, given.text("group")); });
  std::vector<admin::GroupRow> rows = admin::rows_of(group);
  std::erase_if(rows, [](const admin::GroupRow& row) { return row.name == nullptr; });
  const Rows page(given, rows.size());
  const std::vector<admin::GroupRow> shown(rows.begin() + static_cast<std::ptrdiff_t>(page.first),
                                           rows.begin() + static_cast<std::ptrdiff_t>(page.end));
  const Instant deadline = monotonic_now() + Duration::from_ms(300);
  auto ages = find_lag_times(call, shown, deadline);
  if (shown.size() < rows.size()) ages.merge(find_lag_times(call, rows, deadline));

  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("group"), json.string(group.name);
  json.key("type"), json.string(group.type);
  json.key("state"), json.string(group.state);
  write_group_summary(group, ages, json);
  json.key("members"), admin::write(group.members, json);
  json.key("total"), json.number(rows.size());
  json.key("partitions"), json.begin_array();
  for (const admin::GroupRow& row : shown) {
    check_result_size(call, text);
    json.begin_object();
    admin::write_members(row, json);
    const auto age = ages.find(*row.name);
    json.key("lagMs"), age != ages.end()          ? json.number(age->second)
                       : row.partition.lag() == 0 ? json.number(0)
                                                  : json.null();
    json.end_object();
  }
  json.end_array();
  json.end_object();
  return text;
}

}  // namespace ottla::console
