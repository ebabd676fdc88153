// A leader that is cut off may have been replaced without knowing it, and what it says is old then. So a request whose
// answer depends on that asks the other copies of its partitions, and waits here until they have confirmed that this
// broker still leads. One round trip serves all requests of a turn.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/parking.h"
#include "core/broker/services.h"
#include "core/replica/replica_manager.h"

namespace ottla {

// Then a client asks again, perhaps elsewhere.
inline constexpr Duration kConfirmationWait = Duration::from_s(5);

struct LeadershipQuestion {
  LogNumber log;
  LeaderEpoch epoch;    // in which this broker leads
  uint64_t number = 0;  // as Replica::ask_whether_leading() returned it
};
enum class StillLeads : uint8_t { unsure, yes, no };
inline bool all_confirmed(std::span<const StillLeads> heard) {
  return std::ranges::count(heard, StillLeads::yes) == std::ssize(heard);
}

// `Answer` is called once, with what became of each question, in their order: answer(std::span<const StillLeads>).
template <class Answer>
class WaitingForConfirmation final : public Parked {
 public:
  WaitingForConfirmation(Services& services, std::vector<LeadershipQuestion> questions, bool only_reads, Answer answer)
      : services_(services), questions_(std::move(questions)), only_reads_(only_reads), answer_(std::move(answer)) {}

  // Each of thousands of logs may wake the request. So it goes on at the first question that is still open.
  bool wake(Wake why, LogNumber) override {
    while (heard_.size() < questions_.size()) {
      const StillLeads one = look_at(questions_[heard_.size()]);
      if (one == StillLeads::unsure && why == Wake::noticed) return false;
      heard_.push_back(one);
    }
    answer_(heard_);
    return true;
  }
  [[nodiscard]] bool only_reads() const override { return only_reads_; }

 private:
  [[nodiscard]] StillLeads look_at(const LeadershipQuestion& question) const {
    const Replica* replica = services_.replicas->find(question.log);
    if (replica == nullptr || !replica->leads() || replica->leader_epoch() != question.epoch) return StillLeads::no;
    return replica->has_confirmed(question.number) ? StillLeads::yes : StillLeads::unsure;
  }

  Services& services_;
  const std::vector<LeadershipQuestion> questions_;
  std::vector<StillLeads> heard_;  // of the first questions
  const bool only_reads_;
  Answer answer_;
};

// Answers at once if there are no questions. `only_reads`: as Parked::only_reads().
template <class Answer>
void answer_when_confirmed(Services& services, std::vector<LeadershipQuestion> questions, Duration at_most,
                           bool only_reads, Answer answer) {
  if (questions.empty()) return answer({});
  std::vector<LogNumber> logs;
  for (const LeadershipQuestion& one : questions) logs.push_back(one.log);
  std::sort(logs.begin(), logs.end());
  logs.erase(std::unique(logs.begin(), logs.end()), logs.end());
  services.parking->park(
      std::make_unique<WaitingForConfirmation<Answer>>(services, std::move(questions), only_reads, std::move(answer)),
      services.now + at_most, logs);
}

}  // namespace ottla
