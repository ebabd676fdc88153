#include "core/replication/balance/planner.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <tuple>

#include "core/foundation/base/prng.h"

namespace ottla::balance {
namespace {

// Brokers are named by their indexes here.
using Replicas = std::vector<size_t>;
// How many other replicas share a broker's machine, and its rack.
using Sharing = std::pair<int, int>;

bool has(const Replicas& replicas, size_t broker) { return std::ranges::find(replicas, broker) != replicas.end(); }

class Planner {
 public:
  Planner(std::span<const Broker> brokers, std::span<const Partition> partitions)
      : brokers_(brokers),
        partitions_(partitions),
        replica_counts_(brokers.size()),
        leader_counts_(brokers.size()),
        order_(partitions.size()) {
    std::map<int32_t, size_t> indexes;
    std::map<std::string_view, size_t> racks;
    std::map<std::string_view, size_t> machines;
    for (size_t at = 0; at < brokers.size(); ++at) {
      const Broker& broker = brokers[at];
      indexes[broker.id] = at;
      racks_.push_back(broker.rack.empty() ? at : racks.emplace(broker.rack, at).first->second);
      machines_.push_back(broker.machine.empty() ? at : machines.emplace(broker.machine, at).first->second);
      free_sizes_.push_back(broker.free_size);
      if (broker.takes_replicas && !broker.is_drained) targets_.push_back(at);
    }
    for (const Partition& partition : partitions) {
      Replicas& replicas = replicas_.emplace_back();
      for (const int32_t id : partition.replicas) ++replica_counts_[replicas.emplace_back(indexes.at(id))];
      OTTLA_ASSERT(!replicas.empty());
    }
    // In the order of the input, a new broker would get all of the first topics and nothing of the others.
    std::iota(order_.begin(), order_.end(), 0);
    Prng prng(0);
    for (size_t left = order_.size(); left > 1; --left) std::swap(order_[left - 1], order_[prng.below(left)]);
  }

  Result<void, Obstacle> make_required_moves(bool may_skip) {
    for (const size_t partition : order_) {
      if (may_skip && partitions_[partition].is_pinned) continue;
      Replicas& replicas = replicas_[partition];
      const size_t factor = partitions_[partition].factor == 0 ? replicas.size() : partitions_[partition].factor;
      while (replicas.size() > factor) remove_replica(partition);
      for (size_t slot = 0; slot < factor; ++slot) {
        if (slot < replicas.size() && !brokers_[replicas[slot]].is_drained) continue;
        const auto target = best_target(partition, slot);
        if (!target && may_skip) break;
        if (!target) {
          const bool has_other = !std::ranges::all_of(targets_, [&](size_t broker) { return has(replicas, broker); });
          return Failure(
              Obstacle{has_other ? Obstacle::What::too_little_space : Obstacle::What::too_few_brokers, partition});
        }
        place(partition, slot, *target);
      }
    }
    return {};
  }

  void balance() {
    // A move that evens out the numbers may allow a better spread, and the other way round.
    for (bool has_moved = true; has_moved;) {
      has_moved = improve_spread();
      has_moved |= even_out(replica_counts_, false);
    }
    for (const Replicas& replicas : replicas_) ++leader_counts_[replicas.front()];
    even_out(leader_counts_, true);
  }

  [[nodiscard]] std::vector<Move> moves() const {
    std::vector<Move> all;
    std::vector<int32_t> ids;
    for (size_t partition = 0; partition < partitions_.size(); ++partition) {
      ids.clear();
      for (const size_t broker : replicas_[partition]) ids.push_back(brokers_[broker].id);
      if (ids != partitions_[partition].replicas) all.push_back({partition, ids});
    }
    return all;
  }

 private:
  // As if `broker` had this slot. Replicas that are about to be drained do not count.
  [[nodiscard]] Sharing sharing(const Replicas& replicas, size_t slot, size_t broker) const {
    Sharing counts;
    for (size_t other = 0; other < replicas.size(); ++other) {
      if (other == slot || brokers_[replicas[other]].is_drained) continue;
      counts.first += machines_[replicas[other]] == machines_[broker] ? 1 : 0;
      counts.second += racks_[replicas[other]] == racks_[broker] ? 1 : 0;
    }
    return counts;
  }

  [[nodiscard]] bool can_take(size_t broker, size_t partition) const {
    return free_sizes_[broker] >= partitions_[partition].size && !has(replicas_[partition], broker);
  }

  [[nodiscard]] std::optional<size_t> best_target(size_t partition, size_t slot) const {
    std::optional<std::tuple<Sharing, int64_t, size_t>> best;
    for (const size_t broker : targets_) {
      if (!can_take(broker, partition)) continue;
      const std::tuple rank(sharing(replicas_[partition], slot, broker), replica_counts_[broker], broker);
      if (!best || rank < *best) best = rank;
    }
    return best ? std::optional(std::get<size_t>(*best)) : std::nullopt;
  }

  // The slot after the last one adds a replica.
  void place(size_t partition, size_t slot, size_t broker) {
    Replicas& replicas = replicas_[partition];
    if (slot == replicas.size()) {
      replicas.push_back(broker);
    } else {
      --replica_counts_[std::exchange(replicas[slot], broker)];
    }
    ++replica_counts_[broker];
    free_sizes_[broker] -= partitions_[partition].size;
  }

  // The one that is least useful. Of equal ones, the preferred leader stays.
  void remove_replica(size_t partition) {
    Replicas& replicas = replicas_[partition];
    const auto rank = [&](size_t slot) {
      const size_t broker = replicas[slot];
      const bool lags = std::ranges::count(partitions_[partition].lagging, brokers_[broker].id) > 0;
      return std::tuple(brokers_[broker].is_drained, lags, !brokers_[broker].takes_replicas,
                        sharing(replicas, slot, broker), slot > 0, replica_counts_[broker]);
    };
    size_t worst = 0;
    for (size_t slot = 1; slot < replicas.size(); ++slot) worst = rank(slot) > rank(worst) ? slot : worst;
    --replica_counts_[replicas[worst]];
    replicas.erase(replicas.begin() + static_cast<std::ptrdiff_t>(worst));
  }

  bool improve_spread() {
    bool has_moved = false;
    for (const size_t partition : order_) {
      const Replicas& replicas = replicas_[partition];
      for (size_t slot = replicas.size(); slot-- > 0 && !partitions_[partition].is_pinned;) {
        const Sharing now = sharing(replicas, slot, replicas[slot]);
        if (now == Sharing() || !brokers_[replicas[slot]].takes_replicas) continue;
        const auto target = best_target(partition, slot);
        if (!target || sharing(replicas, slot, *target) >= now) continue;
        place(partition, slot, *target);
        has_moved = true;
      }
    }
    return has_moved;
  }

  bool move_replica(size_t partition, size_t from, size_t to) {
    const Replicas& replicas = replicas_[partition];
    const auto slot = static_cast<size_t>(std::ranges::find(replicas, from) - replicas.begin());
    if (slot == replicas.size() || sharing(replicas, slot, to) > sharing(replicas, slot, from)) return false;
    if (!can_take(to, partition)) return false;
    place(partition, slot, to);
    return true;
  }

  bool move_leader(size_t partition, size_t from, size_t to) {
    Replicas& replicas = replicas_[partition];
    if (replicas.front() != from || !has(replicas, to)) return false;
    std::iter_swap(replicas.begin(), std::ranges::find(replicas, to));
    --leader_counts_[from];
    ++leader_counts_[to];
    return true;
  }

  [[nodiscard]] bool is_uneven(const std::vector<int64_t>& counts) const {
    int64_t sum = 0;
    int64_t least = INT64_MAX;
    int64_t most = 0;
    for (const size_t broker : targets_) {
      sum += counts[broker];
      least = std::min(least, counts[broker]);
      most = std::max(most, counts[broker]);
    }
    return !targets_.empty() && (most - least) * std::ssize(targets_) * 100 > sum * kImbalancePercentMax;
  }

  // Returns whether anything has moved.
  bool even_out(const std::vector<int64_t>& counts, bool of_leaders) {
    bool has_moved = false;
    while (is_uneven(counts) && even_out_once(counts, of_leaders)) has_moved = true;
    return has_moved;
  }

  // The broker with the most gives to the one with the fewest that can take something of it. For each pair of brokers
  // it looks at each partition once, so what a later move makes possible is left to the next call.
  bool even_out_once(const std::vector<int64_t>& counts, bool of_leaders) {
    // What a broker could give to any other one, or for leaders to each of the others.
    std::vector<std::vector<size_t>> offers(brokers_.size() * (of_leaders ? brokers_.size() : 1));
    const auto pair_of = [&](size_t from, size_t to) { return from * brokers_.size() + to; };
    for (const size_t partition : order_) {
      if (partitions_[partition].is_pinned) continue;
      const Replicas& replicas = replicas_[partition];
      for (const size_t holder : replicas)
        offers[of_leaders ? pair_of(replicas.front(), holder) : holder].push_back(partition);
    }
    std::vector<size_t> cursors(brokers_.size() * brokers_.size());
    const auto give = [&](size_t from, size_t to) {
      const std::vector<size_t>& offered = offers[of_leaders ? pair_of(from, to) : from];
      for (size_t& at = cursors[pair_of(from, to)]; at < offered.size(); ++at) {
        const size_t partition = offered[at];
        if (of_leaders ? move_leader(partition, from, to) : move_replica(partition, from, to)) return true;
      }
      return false;
    };
    const auto count_of = [&](size_t broker) { return counts[broker]; };
    std::vector<size_t> givers = targets_;
    std::vector<size_t> takers = targets_;  // by their counts
    std::ranges::stable_sort(takers, {}, count_of);
    bool has_moved = false;
    while (!givers.empty()) {
      const auto from = std::ranges::max_element(givers, {}, count_of);
      const auto to = std::ranges::find_if(
          takers, [&](size_t taker) { return counts[*from] - counts[taker] > 1 && give(*from, taker); });
      if (to == takers.end()) {
        givers.erase(from);
        continue;
      }
      has_moved = true;
      // An insertion sort, because only two are out of place.
      for (auto unsorted = takers.begin() + 1; unsorted != takers.end(); ++unsorted) {
        for (auto at = unsorted; at != takers.begin() && counts[*at] < counts[at[-1]]; --at) std::iter_swap(at, at - 1);
      }
    }
    return has_moved;
  }

  std::span<const Broker> brokers_;
  std::span<const Partition> partitions_;
  std::vector<size_t> racks_;  // for each broker the first one that shares it
  std::vector<size_t> machines_;
  std::vector<size_t> targets_;  // the brokers that may get replicas
  std::vector<int64_t> free_sizes_;
  std::vector<int64_t> replica_counts_;
  std::vector<int64_t> leader_counts_;
  std::vector<Replicas> replicas_;
  std::vector<size_t> order_;  // in which partitions are tried
};

}  // namespace

Result<std::vector<Move>, Obstacle> plan(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                         bool balances) {
  Planner planner(brokers, partitions);
  if (const auto made = planner.make_required_moves(false); !made.ok()) return Failure(made.error());
  if (balances) planner.balance();
  return planner.moves();
}

std::vector<Move> plan_what_is_possible(std::span<const Broker> brokers, std::span<const Partition> partitions,
                                        bool balances) {
  Planner planner(brokers, partitions);
  const auto made = planner.make_required_moves(true);
  OTTLA_ASSERT(made.ok());
  if (balances) planner.balance();
  return planner.moves();
}

}  // namespace ottla::balance
