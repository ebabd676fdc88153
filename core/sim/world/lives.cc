#include "core/sim/world/lives.h"

#include <algorithm>

namespace ottla::sim {
namespace {

constexpr NamedLife kLives[] = {
    {"records", run_record_workload},
    {"groups", live_in_groups},
    {"transactions", live_in_transactions},
    {"cluster", live_in_cluster},
};

}  // namespace

std::span<const NamedLife> named_lives() { return kLives; }

LiveFunction find_life(std::string_view name) {
  const auto found = std::ranges::find(kLives, name, &NamedLife::name);
  return found == std::end(kLives) ? nullptr : found->live;
}

}  // namespace ottla::sim
