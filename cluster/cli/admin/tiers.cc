#include "cluster/cli/admin/tiers.h"

#include "cluster/cli/admin/copy_host.h"
#include "cluster/cli/text_table.h"

namespace ottla::cli {
namespace {

struct TierTotals {
  int64_t remote_size = 0;
  int64_t local_size = 0;
  int64_t waiting_size = 0;
  // The leaders of so many partitions have not reported their sizes.
  size_t unknown_count = 0;
  std::map<std::string_view, size_t> counts_by_state;

  void add(const admin::RemoteLogInfo& log) {
    remote_size += log.remote_size;
    local_size += log.local ? log.local->size : 0;
    waiting_size += log.local ? log.local->waiting_size : 0;
    unknown_count += log.local ? 0 : 1;
    ++counts_by_state[log.state_text()];
  }
  // "owned", or "1 halted, 2 owned".
  [[nodiscard]] std::string states_text() const {
    if (counts_by_state.size() == 1) return std::string(counts_by_state.begin()->first);
    std::string text;
    for (const auto& [state, count] : counts_by_state)
      text += (text.empty() ? "" : ", ") + std::to_string(count) + " " + std::string(state);
    return text;
  }
};

admin::Future<admin::RemoteLogs> describe_tiers_briefly(admin::Admin admin, std::vector<std::string> topics) {
  return admin::describe_remote_logs(admin.within(Duration::from_s(2)).once(), std::move(topics)).ignore_errors();
}

}  // namespace

admin::RemoteLogs find_tiers(ClusterClient& client, const std::vector<std::string>& topics) {
  return client.is_blocked() ? admin::RemoteLogs() : client.call(describe_tiers_briefly, topics);
}

void print_tier_totals(const admin::RemoteLogs& logs) {
  if (logs.empty()) return;
  TierTotals totals;
  for (const admin::RemoteLogInfo& log : logs) totals.add(log);
  const std::string bound = totals.unknown_count > 0 ? "at least " : "";
  std::puts("");
  print_wrapped("Tiered storage has " + count_text(logs.size(), "partition") + " (" + totals.states_text() +
                "): " + size_text(totals.remote_size) + " in the bucket, and " + bound + size_text(totals.local_size) +
                " on their leaders' disks, of which " + bound + size_text(totals.waiting_size) +
                " wait for an upload.");
}

void print_tiered_topics(const admin::RemoteLogs& logs, bool all) {
  if (logs.empty()) return;
  std::vector<std::pair<std::string, TierTotals>> topics;
  for (const admin::RemoteLogInfo& log : logs) {
    if (topics.empty() || topics.back().first != log.partition.topic) topics.push_back({log.partition.topic, {}});
    topics.back().second.add(log);
  }
  const ShownRows rows(topics.size(), all, [&](size_t row) { return topics[row].second.waiting_size; });
  TextTable table({"TIERED-TOPIC", "STATE", "IN-BUCKET", "ON-LEADERS", "WAITING"});
  for (const size_t row : rows) {
    const auto& [name, totals] = topics[row];
    const auto if_known = [&](int64_t size) { return totals.unknown_count > 0 ? "?" : size_text(size); };
    table.add({name, totals.states_text(), size_text(totals.remote_size), if_known(totals.local_size),
               if_known(totals.waiting_size)});
  }
  std::puts("");
  rows.print(table, "tiered topics, those with the most waiting bytes first");
}

}  // namespace ottla::cli
