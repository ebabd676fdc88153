#include "core/raft/tests/notice_testing.h"

#include "core/raft/tests/cluster_testing.h"
#include "core/raft/tests/orders_testing.h"
#include "core/raft/tests/quorum_story_testing.h"

namespace ottla::raft_testing {

namespace {

constexpr uint64_t kSeedsMax = 200;

std::string notice_in_lives() {
  ClusterCounts counts;
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    if (auto wrong = live_together(seed, counts); !wrong.empty()) return "in a cluster: " + wrong;
    size_t count = 0;
    const std::string life = "in life " + std::to_string(seed) + ": ";
    if (const auto wrong = live_at_random(seed, 80, count); !wrong.empty()) return life + wrong;
    if (seed > 1) continue;
    if (const auto wrong = break_story_everywhere(seed, count); !wrong.empty()) return life + wrong;
  }
  return {};
}

// The older snapshot is needed only when the newest is damaged, and no crash does that.
std::string notice_that_the_older_snapshot_is_useless() {
  QuorumWorld world(1, small_segments());
  run_story(world);
  const auto newest = world.consumer().applied;
  world.restart();
  const auto entries = world.disk.list("__cluster_metadata-0");
  for (const DirectoryEntry& entry : *entries) {
    const auto id = parse_snapshot_file_name(entry.name);
    if (id.has_value() && id->end == newest) world.disk.flip_bit("__cluster_metadata-0/" + entry.name, 100, 1);
  }
  world.disk.drop_cache();
  return world.lead() ? world.check() : "does not lead with its older snapshot";
}

}  // namespace

std::string notice(std::string_view bug) {
  bool is_rule = false;
  for (const auto& [name, orders] : orders_that_show_bugs()) {
    if (!bug.empty() && bug != name) continue;
    is_rule = true;
    const auto found = try_orders(orders);
    if (!found.promise.empty()) return describe(name, found);
    if (!found.holds()) return std::string(name) + ": not every order was tried";
  }
  if (is_rule && !bug.empty()) return {};
  if (auto wrong = notice_in_lives(); !wrong.empty()) return wrong;
  return notice_that_the_older_snapshot_is_useless();
}

}  // namespace ottla::raft_testing
