// The trace of a world, with one line for each event: the time, who, and what.
//
//     2.318406 node 2              is killed
//     2.318702 node 1 > node 3     VoteRequest pre-vote, epoch 4, log ends at 71 in epoch 3
//     2.319120 member-3 > node 3   OffsetCommit {"groupId":"g0",...
//
// No line is formatted unless there is a function that prints it.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "core/client/network/connection.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/wire/schema.h"
#include "core/sim/sim_clock.h"

namespace ottla::sim {

struct TraceLine {
  Instant at;
  std::string_view who;
  std::string_view what;
};
// Whether the line is a message between two parties. Most lines are.
bool is_message(const TraceLine& line);
// In the format shown above.
std::string text_of(const TraceLine& line);
using TraceSink = std::function<void(const TraceLine& line)>;

class SimTrace {
 public:
  SimTrace(const SimClock& clock, TraceSink print) : clock_(clock), print_(std::move(print)) {}

  // Callers check this before they format a line.
  [[nodiscard]] bool on() const { return print_ != nullptr; }
  void record(std::string_view who, std::string_view what) const;
  void record(BrokerId node, std::string_view what) const { record(name(node), what); }
  void record(BrokerId from, BrokerId to, std::string_view what) const { record(name(from) + " > " + name(to), what); }
  void record_request(const std::string& client, BrokerId node, const wire::Message& message, const void* request,
                      wire::Version version) const;
  void record_response(const std::string& client, BrokerId node, const ClientResponse& response) const;

  static std::string name(BrokerId node);

 private:
  const SimClock& clock_;
  const TraceSink print_;
};

}  // namespace ottla::sim
