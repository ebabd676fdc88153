// Scenarios: requests of clients and the responses to them, in a text file that runs on every host.
//
//   # A topic is usable as soon as its creation is acknowledged.
//   > CreateTopics 7 topics:[{name:orders numPartitions:2 replicationFactor:1}]
//   < topics:[{name:orders topicId:#1 numPartitions:2 replicationFactor:1 configs:[...]}]
//   > Produce 9 acks:-1 timeoutMs:1000 topicData:[{name:orders partitionData:[{records:[a=1 b=2]}]}]
//   < responses:[...]
//   ! restart
//
//   >      sends a request: its name, version and fields (scenario_text_testing.h)
//   <      takes the next response, which must be the one in the file
//   2>     and 2< do the same on another connection; a connection opens when it is first used
//   < closed     expects that the connection was closed instead
//   ! restart    stops the process and starts it again; ! kill kills and starts it. All connections end
//   ! close 2    closes the client's connection
//
// Requests may be sent before earlier responses were taken. The runner returns the file with the responses that really
// came, and the masked responses as bytes. A scenario passes if that file equals the original; two hosts agree if their
// bytes are equal. To write a scenario, leave the lines after `<` empty and copy the responses from the result.
#pragma once

#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"

namespace ottla::sim {

// Connects a scenario to a broker. The scenario numbers its connections, from 1 on.
class ScenarioHost {
 public:
  virtual ~ScenarioHost() = default;
  virtual bool connect(int connection) = 0;
  // Returns false if the connection has ended.
  virtual bool send(int connection, BytesView bytes) = 0;
  // Waits for some bytes. Returns none if the connection was closed or nothing came in time.
  virtual std::string receive(int connection) = 0;
  virtual void close(int connection) = 0;
  enum class Restart : uint8_t { stop, kill };
  // Returns when the process takes connections again, or false if it does not start.
  virtual bool restart(Restart how) = 0;
};

struct ScenarioResult {
  std::string transcript;
  std::string responses;  // as bytes, masked
  std::string error;      // what was wrong with the file or the host, if anything; the rest was not run then
};

ScenarioResult run_scenario(std::string_view file, ScenarioHost& host);

}  // namespace ottla::sim
