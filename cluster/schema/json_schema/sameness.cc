#include "cluster/schema/json_schema/sameness.h"

#include <algorithm>
#include <set>

namespace ottla::json_schema {

bool Sameness::have_same_rules(const Node& a, const Node& b) {
  const auto is_same_name = [&](const std::string& x, const std::string& y) {
    return steps_.take(1 + x.size() / 256) && x == y;
  };
  return a.kinds == b.kinds && std::ranges::equal(a.rules, b.rules, [&](const Rule& x, const Rule& y) {
           return steps_.take(1 + x.number.digit_count() / 256) && x.keyword == y.keyword &&
                  x.is_exclusive == y.is_exclusive && x.marks_items == y.marks_items && x.count == y.count &&
                  x.count_max == y.count_max && x.number == y.number && x.schemas.size() == y.schemas.size() &&
                  (x.regex == nullptr || is_same_name(x.regex->text(), y.regex->text())) &&
                  std::ranges::equal(x.names, y.names, is_same_name);
         });
}

bool Sameness::holds(const Node& a, const Node& b) {
  struct Visit {
    Pair pair;
    size_t parent;
  };
  const Pair first{a.target, b.target};
  if (first.first == first.second) return true;
  if (!steps_.take()) return false;
  if (const auto found = known_.find(first); found != known_.end()) return found->second;
  if (!have_same_rules(*first.first, *first.second)) return false;
  const auto remember = [&](const Pair& pair, bool is_same) {
    if (known_.insert_or_assign(pair, is_same).second) steps_.borrow(kMapEntrySize);
  };
  std::vector<Visit> visits{{first, SIZE_MAX}};
  std::set<Pair> seen{first};
  for (size_t at = 0; at < visits.size(); ++at) {
    for (; visit_count_max_ < visits.size(); ++visit_count_max_) steps_.borrow(kMapEntrySize + 2 * sizeof(Visit));
    const auto [x, y] = visits[at].pair;
    const auto found = known_.find({x, y});
    if (found != known_.end() && found->second) continue;
    if (found != known_.end() || !steps_.take(4) || !have_same_rules(*x, *y)) {
      for (size_t on = at; on != SIZE_MAX; on = visits[on].parent) remember(visits[on].pair, false);
      return false;
    }
    for (size_t rule = 0; rule < x->rules.size(); ++rule) {
      for (size_t part = 0; part < x->rules[rule].schemas.size(); ++part) {
        const Pair pair{x->rules[rule].schemas[part]->target, y->rules[rule].schemas[part]->target};
        steps_.take(4);
        if (seen.insert(pair).second) visits.push_back({pair, at});
      }
    }
  }
  for (const Visit& visit : visits) remember(visit.pair, true);
  return true;
}

}  // namespace ottla::json_schema
