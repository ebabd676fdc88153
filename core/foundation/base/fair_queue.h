// A queue in which users take turns: each has a queue of its own, and they are served round-robin. So the entries of one
// user delay those of another by one entry at most.
#pragma once

#include <algorithm>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ottla {

template <class T>
class FairQueue {
 public:
  void push(std::string_view user, T entry) {
    auto queue = queues_.find(user);
    if (queue == queues_.end()) {
      queue = queues_.try_emplace(std::string(user)).first;
      turns_.push_back(queue);
    }
    queue->second.push_back(std::move(entry));
  }

  // Takes the oldest entry of the first user for whom `may_go(user, entry)` holds. That user goes behind the others.
  template <class MayGo>
  std::optional<T> pop_if(MayGo may_go) {
    const auto turn = std::find_if(turns_.begin(), turns_.end(),
                                   [&](auto queue) { return may_go(queue->first, queue->second.front()); });
    if (turn == turns_.end()) return std::nullopt;
    const auto queue = *turn;
    std::optional<T> entry = std::move(queue->second.front());
    queue->second.pop_front();
    turns_.erase(turn);
    if (queue->second.empty()) {
      queues_.erase(queue);
    } else {
      turns_.push_back(queue);
    }
    return entry;
  }
  std::optional<T> pop() {
    return pop_if([](std::string_view, const T&) { return true; });
  }

  template <class Predicate>
  void erase_if(std::string_view user, Predicate predicate) {
    const auto queue = queues_.find(user);
    if (queue == queues_.end()) return;
    queue->second.remove_if(predicate);
    if (!queue->second.empty()) return;
    std::erase(turns_, queue);
    queues_.erase(queue);
  }

  [[nodiscard]] bool empty() const { return queues_.empty(); }

 private:
  using Queues = std::map<std::string, std::list<T>, std::less<>>;

  Queues queues_;  // none is empty
  std::deque<typename Queues::iterator> turns_;
};

}  // namespace ottla
