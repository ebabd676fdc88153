// Derives the takeover ids of a client's consumers (see MemberOptions) from the ids of its transactional producers. A
// worker keeps its transactional id across restarts, so its consumer gets the same takeover id again. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace ottla {

class TakeoverIds {
 public:
  // An id is in use as long as a copy of this pointer lives.
  using Held = std::shared_ptr<const std::string>;

  [[nodiscard]] Held add_producer(std::string transactional_id);
  // An id that no other consumer of this client has in the group. Null if there are too few producers for that.
  [[nodiscard]] Held add_consumer(const std::string& group, const std::vector<std::string>& topics);

 private:
  std::mutex mutex_;
  std::vector<Held::weak_type> producers_;
  std::map<std::pair<std::string, std::string>, Held::weak_type> consumers_;  // by group and id
};

}  // namespace ottla
