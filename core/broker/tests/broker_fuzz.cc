// Hostile clients against a whole broker on a simulated disk. The input is a script of their actions: connections are
// opened and closed, get random bytes or requests of any API with a valid header, time passes, and jobs are late. The
// broker may refuse and close as it likes. It must not abort, keep memory for clients that have gone, or go on working
// for ever. Afterwards it still has to serve an honest client and to stop.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "core/broker/api/served.h"
#include "core/broker/tests/broker_testing.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"

namespace ottla {
namespace {

constexpr size_t kClients = 3;

class Script {
 public:
  explicit Script(BytesView bytes) : rest_(bytes) {}
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  uint8_t next() {
    if (rest_.empty()) return 0;
    const uint8_t byte = rest_.data()[0];
    rest_ = rest_.from(1);
    return byte;
  }
  BytesView take(size_t size) {
    const BytesView taken = rest_.first(std::min(size, rest_.size()));
    rest_ = rest_.from(taken.size());
    return taken;
  }

 private:
  BytesView rest_;
};

// A frame with a valid header and a body from the script.
std::string frame_of(int16_t key, int16_t version, BytesView body) {
  BytesBuffer frame;
  const size_t begin = wire::begin_frame(frame);
  OTTLA_ASSERT(wire::encode_request_header({key, version, 7, "fuzz"}, frame).ok());
  frame.append(body);
  wire::end_frame(frame, begin);
  return std::string(frame.view().text());
}

class FuzzHarness {
 public:
  void play(BytesView bytes) {
    host_.log().set_min_level(LogLevel::error);
    Script script(bytes);
    while (!script.at_end()) step(script);
    host_.jobs_run = true;
    host_.run_jobs();
    host_.settle();
    for (const ConnectionId id : clients_) {
      if (id != ConnectionId()) host_.disconnect(id);
    }
    host_.jump_clock(Duration::from_s(10));
    const ConnectionId client = host_.connect();
    const auto& response = host_.call<wire::DescribeClusterResponse>(client, wire::DescribeClusterRequest(), 0);
    OTTLA_ASSERT(response.error_code == 0, response.error_code);
    host_.stop();
  }

 private:
  void step(Script& script) {
    const uint8_t what = script.next();
    ConnectionId& client = clients_[what % kClients];
    if (client == ConnectionId()) client = host_.connect();
    switch (what / kClients % 8) {
      case 0:
        host_.disconnect(client);
        client = ConnectionId();
        return;
      case 1: return host_.send_raw(client, script.take(script.next()));
      case 2: return host_.jump_clock(Duration::from_ms(int64_t{1} << script.next() % 24));
      case 3:
        host_.jobs_run = !host_.jobs_run;
        host_.run_jobs();
        return host_.settle();
      default: {
        const auto served = supported_apis();
        const wire::ApiInfo& api = served[script.next() % served.size()].api();
        const auto versions = api.versions();
        const int count = versions.last - versions.first + 1;
        const auto version = static_cast<int16_t>(versions.first + script.next() % count);
        const size_t size = script.next();
        return host_.send_raw(client, BytesView::of(frame_of(api.key, version, script.take(size))));
      }
    }
  }

  BrokerHost host_;
  std::array<ConnectionId, kClients> clients_{};
};

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::FuzzHarness().play(ottla::BytesView(data, std::min<size_t>(size, 4096)));
  return 0;
}
