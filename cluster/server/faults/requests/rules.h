// The faults on requests that a cluster has. All its nodes share them, on their loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"

namespace ottla::intercept {

struct Request;

// Selects requests, for a fault or from the log. A member without a value matches everything.
struct Filter {
  std::vector<int16_t> api_keys;
  std::optional<BrokerId> node;
  std::optional<std::string> client_id;
  std::optional<std::string> group;
  std::optional<std::string> topic;
  std::optional<int32_t> partition;

  [[nodiscard]] bool matches_header(int16_t api_key, BrokerId receiver, std::string_view sender) const;
  template <class T>
  [[nodiscard]] bool matches_target(const T& target) const {
    return (!group || *group == target.group) && (!topic || *topic == target.topic) &&
           (!partition || partition == target.partition);
  }
};

struct Rule {
  std::string description;  // for the log
  Filter filter;
  uint64_t passes_left = 0;  // matching requests that it lets pass before its first hit
  uint64_t hits_max = UINT64_MAX;
  double probability = 1;
  Prng random{0};

  // The handler runs first, and the delay, the error or the disconnect affects only the response.
  bool is_applied = false;
  Duration delay;
  ErrorCode error = ErrorCode::none;
  Duration throttle;
  bool disconnects = false;
  bool is_cumulative = false;  // a delay that hits a request also if an older one does

  std::atomic<uint64_t> hits = 0;  // any thread may read it
  bool is_removed = false;

  // Whether it hits a request that matches. It counts the pass or the hit.
  bool draw();
};
using RulePtr = std::shared_ptr<Rule>;

class Rules {
 public:
  void add(RulePtr rule) { rules_.push_back(std::move(rule)); }
  // The rule's delays and throttles end at once.
  void remove(const RulePtr& rule);
  [[nodiscard]] bool empty() const { return rules_.empty(); }

  // Returns the rules that hit the request, counts their hits, and sets the errors of its targets. The oldest rule comes
  // first. A request gets one plain delay, one plain throttle, and either one disconnect or one error for each target.
  std::vector<RulePtr> apply(Request& request, BrokerId node);

 private:
  std::vector<RulePtr> rules_;  // those that can still hit
};

}  // namespace ottla::intercept
