#include <algorithm>
#include <vector>

#include "core/foundation/model/limits/assignors.h"
#include "core/protocol/assignor/group_view.h"

namespace ottla::assignor {
namespace {

// The owners from the previous assignment. The coordinator never gives a partition to two members, so the first claim
// counts.
std::vector<int32_t> previous_owners(const GroupView& view) {
  std::vector<int32_t> owner(view.slot_count(), kNoOwner);
  for (int32_t rank = 0; rank < view.member_count(); ++rank) {
    for (const Partition& partition : view.member(rank).owned) {
      const int32_t slot = view.slot_of(partition);
      if (slot < 0 || owner[slot] != kNoOwner || !view.subscribes(rank, view.topic_of(slot))) continue;
      owner[slot] = rank;
    }
  }
  return owner;
}

// For equal subscriptions. Each member keeps as much as its quota allows, and some may have one extra partition. Then
// the unassigned partitions fill up the members below their quotas, one member after the other.
void assign_homogeneous(const GroupView& view, std::vector<int32_t>& owner) {
  const int32_t min_quota = view.subscribed_slot_count() / view.member_count();
  int32_t extra_left = view.subscribed_slot_count() % view.member_count();

  std::vector<std::vector<int32_t>> held(view.member_count());
  std::vector<int32_t> unassigned;
  for (int32_t slot = 0; slot < view.slot_count(); ++slot) {
    if (owner[slot] != kNoOwner) {
      held[owner[slot]].push_back(slot);
    } else if (!view.subscribers(view.topic_of(slot)).empty()) {
      unassigned.push_back(slot);
    }
  }

  std::vector<int32_t> capacity(view.member_count());
  for (int32_t rank = 0; rank < view.member_count(); ++rank) {
    const auto had = static_cast<int32_t>(held[rank].size());
    // Some members get an extra partition. A member that does not have one already leaves it to a later member that may
    // have one, as long as enough members follow.
    const bool gets_extra = extra_left > 0 && (had > min_quota || view.member_count() - rank <= extra_left);
    const int32_t quota = min_quota + (gets_extra ? 1 : 0);
    if (gets_extra) --extra_left;
    for (int32_t i = quota; i < had; ++i) {
      owner[held[rank][i]] = kNoOwner;
      unassigned.push_back(held[rank][i]);
    }
    capacity[rank] = std::max(0, quota - had);
  }

  size_t next = 0;
  for (int32_t rank = 0; rank < view.member_count(); ++rank) {
    for (; capacity[rank] > 0 && next < unassigned.size(); --capacity[rank]) owner[unassigned[next++]] = rank;
  }
}

// For unequal subscriptions. The free partitions of each topic go to its least loaded subscribers. Then, topic by
// topic, partitions move from the most loaded to the least loaded subscribers, until a round over all topics moves
// nothing.
class HeterogeneousBalancer {
 public:
  HeterogeneousBalancer(const GroupView& view, std::vector<int32_t>& owner)
      : view_(view), owner_(owner), count_(view.member_count()), owned_slots_(view.member_count()) {}

  void level() {
    for (const int32_t rank : owner_) {
      if (rank != kNoOwner) ++count_[rank];
    }
    const std::vector<int32_t> topics = topics_in_order();
    for (const int32_t topic : topics) assign_unassigned(topic);

    std::vector<int32_t> shared;
    std::ranges::copy_if(topics, std::back_inserter(shared),
                         [&](int32_t topic) { return view_.subscribers(topic).size() >= 2; });
    size_t unmoved = 0;  // topics in a row where nothing moved
    for (size_t visit = 0; visit < shared.size() * limits::kUniformRoundsMax; ++visit) {
      if (visit > 0 && unmoved + 1 == shared.size()) return;
      const bool moved = rebalance(shared[visit % shared.size()]);
      unmoved = moved || visit == 0 ? 0 : unmoved + 1;
    }
  }

 private:
  // Topics with the most partitions per subscriber come first, then those with the fewest subscribers.
  [[nodiscard]] std::vector<int32_t> topics_in_order() const {
    std::vector<int32_t> topics;
    for (int32_t topic = 0; topic < view_.topic_count(); ++topic) {
      if (!view_.subscribers(topic).empty()) topics.push_back(topic);
    }
    std::ranges::stable_sort(topics, [&](int32_t a, int32_t b) {
      const auto subscribers_a = static_cast<int64_t>(view_.subscribers(a).size());
      const auto subscribers_b = static_cast<int64_t>(view_.subscribers(b).size());
      const int64_t left = view_.topic(a).partition_count * subscribers_b;
      const int64_t right = view_.topic(b).partition_count * subscribers_a;
      return left != right ? left > right : subscribers_a < subscribers_b;
    });
    return topics;
  }

  // The topic's subscribers. The least loaded come first.
  [[nodiscard]] std::vector<int32_t> by_load(int32_t topic) const {
    std::vector<int32_t> ranks(view_.subscribers(topic).begin(), view_.subscribers(topic).end());
    std::ranges::stable_sort(ranks, {}, [&](int32_t rank) { return count_[rank]; });
    return ranks;
  }

  // The members in the order in which they receive partitions. The members at the lowest level take turns until all of
  // them are one level higher. Then the members that were at that level before join in.
  class Receivers {
   public:
    Receivers(const std::vector<int32_t>& by_load, const std::vector<int32_t>& count)
        : by_load_(by_load), count_(count), level_(count[by_load.front()] - 1) {}

    int32_t next() {
      if (next_ == end_) {
        ++level_;
        while (end_ < by_load_.size() && count_[by_load_[end_]] == level_) ++end_;
        next_ = 0;
      }
      return by_load_[next_++];
    }
    [[nodiscard]] int32_t level() const { return level_; }

   private:
    const std::vector<int32_t>& by_load_;
    const std::vector<int32_t>& count_;
    int32_t level_;
    size_t next_ = 0;
    size_t end_ = 0;
  };

  // The members in the order in which they give partitions: those at the highest level take turns. A member that has
  // nothing left to give is struck off, and the first member of the turn takes its place.
  class Donors {
   public:
    Donors(std::vector<int32_t> by_load, const std::vector<int32_t>& count)
        : heaviest_first_(by_load.rbegin(), by_load.rend()), count_(count) {}

    // kNoOwner: no member is left. `can_give` says whether a member still has a partition of the topic.
    template <class CanGive>
    int32_t next(CanGive can_give) {
      for (;; drop_exhausted()) {
        if (next_ == end_) start_turn();
        if (next_ == heaviest_first_.size()) return kNoOwner;
        const int32_t rank = heaviest_first_[next_++];
        if (can_give(rank)) return rank;
      }
    }
    [[nodiscard]] int32_t level() const { return level_; }

   private:
    void start_turn() {
      if (begin_ < end_) {
        --level_;
      } else if (end_ < heaviest_first_.size()) {
        level_ = count_[heaviest_first_[end_]];
      }
      while (end_ < heaviest_first_.size() && count_[heaviest_first_[end_]] == level_) ++end_;
      next_ = begin_;
    }
    void drop_exhausted() { heaviest_first_[next_ - 1] = heaviest_first_[begin_++]; }

    std::vector<int32_t> heaviest_first_;
    const std::vector<int32_t>& count_;
    int32_t level_ = 0;
    size_t begin_ = 0;  // those before it are struck off
    size_t next_ = 0;
    size_t end_ = 0;
  };

  void assign_unassigned(int32_t topic) {
    const auto first = owner_.begin() + view_.first_slot(topic);
    const auto end = owner_.begin() + view_.slot_end(topic);
    if (std::find(first, end, kNoOwner) == end) return;
    const std::vector<int32_t> ranks = by_load(topic);
    Receivers receivers(ranks, count_);
    for (int32_t slot = view_.first_slot(topic); slot < view_.slot_end(topic); ++slot) {
      if (owner_[slot] == kNoOwner) assign_to(slot, receivers.next());
    }
  }

  bool rebalance(int32_t topic) {
    const std::vector<int32_t> ranks = by_load(topic);
    if (count_[ranks.back()] - count_[ranks.front()] <= 1) return false;

    // A subscriber gives its last partitions first, and never passes on what it received here.
    for (const int32_t rank : ranks) owned_slots_[rank].clear();
    for (int32_t slot = view_.first_slot(topic); slot < view_.slot_end(topic); ++slot) {
      owned_slots_[owner_[slot]].push_back(slot);
    }

    Receivers receivers(ranks, count_);
    Donors donors(ranks, count_);
    bool moved = false;
    while (true) {
      const int32_t from = donors.next([&](int32_t rank) { return !owned_slots_[rank].empty(); });
      if (from == kNoOwner) return moved;
      const int32_t to = receivers.next();
      if (donors.level() - receivers.level() <= 1) return moved;
      const int32_t slot = owned_slots_[from].back();
      owned_slots_[from].pop_back();
      --count_[from];
      assign_to(slot, to);
      moved = true;
    }
  }

  void assign_to(int32_t slot, int32_t to) {
    owner_[slot] = to;
    ++count_[to];
  }

  const GroupView& view_;
  std::vector<int32_t>& owner_;
  std::vector<int32_t> count_;                     // by rank
  std::vector<std::vector<int32_t>> owned_slots_;  // by rank: its slots of the present topic, ascending
};

}  // namespace

Assignment coordinator_uniform(const Group& group) {
  const GroupView view(group, MemberOrder::by_id);
  std::vector<int32_t> owner = previous_owners(view);
  if (view.member_count() > 0) {
    if (view.equal_subscriptions()) {
      assign_homogeneous(view, owner);
    } else {
      HeterogeneousBalancer(view, owner).level();
    }
  }
  return view.to_assignment(owner);
}

}  // namespace ottla::assignor
