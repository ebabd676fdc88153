// A small model checker. It tries every order in which the steps of a model can happen, breadth first, and reports the
// shortest trace that violates an invariant. A simulator with random seeds needs luck for a rare order; this needs
// none, but its model must be small.
//
// A model gives three things:
//
//   struct State                    trivially copyable, and every byte of it is initialised: states are compared as bytes
//   steps(state, emit)              calls emit("what happened", next_state) for everything that can happen next
//   broken(state) -> const char*    the invariant that this state violates, or null
//
// and may give a fourth:
//
//   same(state) -> State            one state for all that differ in names only, so that only one of them is tried
//
// The text may be anything that converts to std::string: it is converted only when a trace is reported.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <functional>
#include <string>
#include <type_traits>
#include <vector>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/foundation/base/tests/sanitizer_testing.h"

namespace ottla::explore_testing {

// A shallow search visits only so many states: those that the shortest traces reach. CI sets the variable for the large
// models. A sanitizer looks for mistakes in the code, not in the protocol, so a few states are enough there.
inline uint64_t shallow_states_max() {
  return OTTLA_SANITIZED ? 100'000 : from_environment("OTTLA_STATES", UINT64_MAX);
}

struct SearchResult {
  uint64_t states = 0;             // different ones that were seen
  unsigned depth = 0;              // length of the longest shortest path
  bool complete = false;           // every state within the model's bounds was seen
  double seconds = 0;              // of one core
  std::string invariant;           // that was violated; empty if none was
  std::vector<std::string> trace;  // the steps that lead there

  // Whether the invariants held in every state that was to be visited.
  [[nodiscard]] bool holds() const { return invariant.empty() && (complete || states >= shallow_states_max()); }
};

// The states that were seen, in the order of their finding, with a table of their numbers by their bytes.
template <class State>
class Seen {
 public:
  // Memory that is not written to costs nothing, and a vector that grows needs half as much again for a moment.
  explicit Seen(uint64_t limit) : table_(1 << 16) { states_.reserve(limit + 1); }

  bool insert(const State& state) {
    if (states_.size() * 3 > table_.size() * 2) grow();
    uint32_t& place = find(state);
    if (place != 0) return false;
    states_.push_back(state);
    place = static_cast<uint32_t>(states_.size());
    return true;
  }
  const State& operator[](size_t at) const { return states_[at]; }
  [[nodiscard]] size_t size() const { return states_.size(); }

 private:
  // Its number + 1, or the free place where that belongs.
  uint32_t& find(const State& state) {
    const size_t mask = table_.size() - 1;
    for (size_t at = hash(state) & mask;; at = (at + 1) & mask) {
      if (table_[at] == 0 || std::memcmp(&states_[table_[at] - 1], &state, sizeof(State)) == 0) return table_[at];
    }
  }
  static uint64_t hash(const State& state) {
    const char* bytes = reinterpret_cast<const char*>(&state);
    uint64_t hash = 0;
    for (size_t at = 0; at < sizeof(State); at += 8) {
      uint64_t word = 0;
      std::memcpy(&word, bytes + at, std::min<size_t>(sizeof(State) - at, 8));
      hash = (hash ^ word) * 0x9e3779b97f4a7c15;
      hash ^= hash >> 32;
    }
    return hash;
  }
  void grow() {
    table_.assign(table_.size() * 2, 0);
    for (size_t at = 0; at < states_.size(); ++at) find(states_[at]) = static_cast<uint32_t>(at + 1);
  }

  std::vector<State> states_;
  std::vector<uint32_t> table_;
};

// The steps that lead to a state. Their texts were not kept, so the path is replayed from the start, and the names stay
// the same along it.
template <class State, class Steps, class Same>
std::vector<std::string> trace_to(const Seen<State>& seen, const std::vector<uint32_t>& from, size_t at, Steps& steps,
                                  Same& same) {
  std::vector<size_t> trace;
  for (; at != 0; at = from[at]) trace.push_back(at);
  std::vector<std::string> labels;
  for (State here = seen[0]; !trace.empty(); trace.pop_back()) {
    const State there = seen[trace.back()];
    State next = here;
    const size_t before = labels.size();
    steps(here, [&](const auto& what, const State& candidate) {
      if (labels.size() > before) return;
      const State normalized = same(candidate);
      if (std::memcmp(&normalized, &there, sizeof(State)) != 0) return;
      labels.push_back(std::string(what));
      next = candidate;
    });
    here = next;
  }
  return labels;
}

// The outcome in a line, and below it the trace of a violation, a line a step.
inline std::string describe(const char* name, const SearchResult& found) {
  char line[200];
  std::snprintf(line, sizeof line, "%-34s %9llu states, depth %2u%s, %4.1f s: %s\n", name,
                static_cast<unsigned long long>(found.states), found.depth, found.complete ? ", all" : "",
                found.seconds, found.invariant.empty() ? "every invariant holds" : found.invariant.c_str());
  std::string all = line;
  for (size_t i = 0; i < found.trace.size(); ++i) {
    all += (i < 9 ? "   " : "  ") + std::to_string(i + 1) + " " + found.trace[i] + "\n";
  }
  return all;
}

// Stops at the first violation, or when `limit` states were seen.
template <class State, class Steps, class Broken, class Same = std::identity>
SearchResult explore(const State& start, Steps steps, Broken broken, uint64_t limit, Same same = {}) {
  static_assert(std::is_trivially_copyable_v<State>);
  limit = std::min(limit, shallow_states_max());
  const std::clock_t begun = std::clock();
  Seen<State> seen(limit);
  std::vector<uint32_t> from{0};  // the state before each, on the shortest path to it
  seen.insert(same(start));

  SearchResult found;
  size_t level_end = 1;
  for (size_t at = 0; at < seen.size() && seen.size() < limit; ++at) {
    if (at == level_end) {
      ++found.depth;
      level_end = seen.size();
    }
    if (const char* invariant = broken(seen[at])) {
      found.invariant = invariant;
      found.trace = trace_to(seen, from, at, steps, same);
      break;
    }
    const State state = seen[at];
    steps(state, [&](const auto&, const State& next) {
      if (seen.size() < limit && seen.insert(same(next))) from.push_back(static_cast<uint32_t>(at));
    });
    found.complete = at + 1 == seen.size();
  }
  found.states = seen.size();
  found.seconds = static_cast<double>(std::clock() - begun) / CLOCKS_PER_SEC;
  return found;
}

}  // namespace ottla::explore_testing
