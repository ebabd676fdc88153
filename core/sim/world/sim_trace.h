// Tells a person what happens in a world, in one line an event: the time, who, and what.
//
//     2.318406 node 2              is killed
//     2.318702 node 1 > node 3     would you vote for me in epoch 4? my log ends at 71, in epoch 3
//     2.319120 member-3 > node 3   OffsetCommit {"groupId":"g0",...
//
// Nothing is told, and nothing made up for it, unless somebody prints the lines.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "core/client/connection.h"
#include "core/model/ids.h"
#include "core/sim/sim_clock.h"
#include "core/wire/schema.h"

namespace ottla::sim {

struct TraceLine {
  Instant at;
  std::string_view who;
  std::string_view what;
};
// Whether it tells what somebody said to somebody else. Most lines do.
bool is_message(const TraceLine& line);
// As it stands above.
std::string text_of(const TraceLine& line);
using PrintLine = std::function<void(const TraceLine& line)>;

class SimTrace {
 public:
  SimTrace(const SimClock& clock, PrintLine print) : clock_(clock), print_(std::move(print)) {}

  // Callers ask before they make a text.
  [[nodiscard]] bool on() const { return print_ != nullptr; }
  void tell(std::string_view who, std::string_view what) const;
  void tell(BrokerId node, std::string_view what) const { tell(name(node), what); }
  void tell(BrokerId from, BrokerId to, std::string_view what) const { tell(name(from) + " > " + name(to), what); }
  void asked(const std::string& client, BrokerId node, const wire::Message& message, const void* request,
             wire::Version version) const;
  void answered(const std::string& client, BrokerId node, const ClientResponse& answer) const;

  static std::string name(BrokerId node);

 private:
  const SimClock& clock_;
  const PrintLine print_;
};

}  // namespace ottla::sim
