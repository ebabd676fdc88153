#include <algorithm>
#include <map>
#include <vector>

#include "core/protocol/assignor/group_view.h"
#include "core/protocol/assignor/racks.h"

namespace ottla::assignor {
namespace {

// One topic while it is cut into ranges: how much each subscriber has, and may still take.
class TopicRanges {
 public:
  TopicRanges(const GroupView& view, int32_t topic)
      : view_(view),
        topic_(topic),
        min_quota_(view.topic(topic).partition_count / static_cast<int32_t>(view.subscribers(topic).size())),
        extra_left_(view.topic(topic).partition_count % static_cast<int32_t>(view.subscribers(topic).size())),
        taken_(view.subscribers(topic).size()) {}

  [[nodiscard]] int32_t topic() const { return topic_; }
  [[nodiscard]] int32_t partition_count() const { return view_.topic(topic_).partition_count; }
  [[nodiscard]] std::span<const int32_t> subscribers() const { return view_.subscribers(topic_); }

  // How many more partitions the subscriber at this place may take. Never negative.
  [[nodiscard]] int32_t capacity(size_t place) const {
    return std::max(0, min_quota_ + (extra_left_ > 0 ? 1 : 0) - taken_[place]);
  }

  [[nodiscard]] bool is_rack_local(size_t place, int32_t partition) const {
    const RackIndex rack = view_.member(subscribers()[place]).rack;
    return rack == kNoRack || has_replica_on(view_, view_.first_slot(topic_) + partition, rack);
  }

  void take(size_t place, int32_t partition, std::vector<int32_t>& owner) {
    owner[view_.first_slot(topic_) + partition] = subscribers()[place];
    if (++taken_[place] == min_quota_ + 1) --extra_left_;
  }

  // Gives each subscriber in turn the first unassigned partitions, up to its capacity. `rack_local_only`: only those
  // with a replica on its rack.
  void fill(bool rack_local_only, std::vector<int32_t>& owner) {
    std::vector<int32_t> unassigned;
    for (int32_t partition = 0; partition < partition_count(); ++partition) {
      if (owner[view_.first_slot(topic_) + partition] == kNoOwner) unassigned.push_back(partition);
    }
    for (size_t place = 0; place < subscribers().size() && !unassigned.empty(); ++place) {
      int32_t capacity_left = capacity(place);
      size_t kept = 0;
      size_t next = 0;
      for (; next < unassigned.size() && capacity_left > 0; ++next) {
        if (rack_local_only && !is_rack_local(place, unassigned[next])) {
          unassigned[kept++] = unassigned[next];
        } else {
          take(place, unassigned[next], owner);
          --capacity_left;
        }
      }
      unassigned.erase(unassigned.begin() + kept, unassigned.begin() + next);
    }
  }

 private:
  const GroupView& view_;
  int32_t topic_;
  int32_t min_quota_;
  int32_t extra_left_;          // subscribers that may still get an extra partition
  std::vector<int32_t> taken_;  // by place among the subscribers
};

// Gives partition p of all these topics to the first subscriber that has capacity and is on a rack of each. Without
// such a subscriber they stay unassigned. The topics have the same subscribers and equally many partitions, so the
// counts of one hold for all.
void assign_co_partitioned(std::span<TopicRanges*> ranges, std::vector<int32_t>& owner) {
  TopicRanges& any = *ranges.front();
  std::vector<size_t> open(any.subscribers().size());
  for (size_t place = 0; place < open.size(); ++place) open[place] = place;
  for (int32_t partition = 0; partition < any.partition_count() && !open.empty(); ++partition) {
    const auto at = std::ranges::find_if(open, [&](size_t place) {
      return any.capacity(place) > 0 && std::ranges::all_of(ranges, [&](const TopicRanges* range_set) {
               return range_set->is_rack_local(place, partition);
             });
    });
    if (at == open.end()) continue;
    for (TopicRanges* range_set : ranges) range_set->take(*at, partition, owner);
    if (any.capacity(*at) == 0) open.erase(at);
  }
}

void assign_with_rack_matching(std::vector<TopicRanges>& ranges, const std::vector<bool>& is_rack_aware,
                               std::vector<int32_t>& owner) {
  // Topics with the same subscribers and equally many partitions have to be co-partitioned.
  const auto less = [&](size_t a, size_t b) {
    if (ranges[a].partition_count() != ranges[b].partition_count()) {
      return ranges[a].partition_count() < ranges[b].partition_count();
    }
    return std::ranges::lexicographical_compare(ranges[a].subscribers(), ranges[b].subscribers());
  };
  std::map<size_t, std::vector<size_t>, decltype(less)> alike(less);
  for (size_t i = 0; i < ranges.size(); ++i) alike[i].push_back(i);
  for (const auto& [first, places] : alike) {
    if (places.size() == 1) {
      if (is_rack_aware[first]) ranges[first].fill(true, owner);
      continue;
    }
    std::vector<TopicRanges*> together;
    for (const size_t place : places) together.push_back(&ranges[place]);
    assign_co_partitioned(together, owner);
  }
}

}  // namespace

Assignment range(const Group& group) {
  const GroupView view(group, MemberOrder::static_first);
  std::vector<int32_t> owner(view.slot_count(), kNoOwner);
  std::vector<TopicRanges> ranges;
  std::vector<bool> is_rack_aware;
  for (int32_t topic = 0; topic < view.topic_count(); ++topic) {
    if (view.subscribers(topic).empty() || view.topic(topic).partition_count == 0) continue;
    ranges.emplace_back(view, topic);
    is_rack_aware.push_back(use_rack_aware_assignment(view, view.subscribers(topic), {{topic}}));
  }
  if (std::ranges::find(is_rack_aware, true) != is_rack_aware.end())
    assign_with_rack_matching(ranges, is_rack_aware, owner);
  for (TopicRanges& range_set : ranges) range_set.fill(false, owner);
  return view.to_assignment(owner);
}

Assignment coordinator_range(const Group& group) {
  std::vector<Member> members(group.members.begin(), group.members.end());
  for (Member& member : members) member.rack = kNoRack;
  return range({group.topics, members});
}

}  // namespace ottla::assignor
