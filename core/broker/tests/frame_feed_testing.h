// Feeds frames to a broker as a host's sockets would, and drops its outputs at once. It allocates and decodes nothing
// itself, so a test or a benchmark measures the broker alone.
//
//   FrameDriver feed(host);
//   feed.give(feed.client(0), frame);
//   feed.turn();          // feed.outputs() went up
//   feed.run_jobs();      // those that the turn began
#pragma once

#include <string>
#include <vector>

#include "core/broker/tests/broker_testing.h"

namespace ottla {

// The frame of a request, with its size prefix.
template <wire::WireMessage M>
std::string request_frame(const M& request, wire::Version version) {
  BytesBuffer out;
  const wire::RequestHeader header{.api_key = 0, .api_version = version, .correlation_id = 1, .client_id = "feed"};
  OTTLA_ASSERT(wire::encode_request(request, header, out).ok());
  return std::string(out.view().text());
}

class FrameDriver {
 public:
  explicit FrameDriver(BrokerHost& host, size_t client_count = 1);

  [[nodiscard]] ConnectionId client(size_t index) const { return clients_[index]; }
  // Begins a turn, in which any number of frames may be given.
  void begin();
  void write_frame(ConnectionId client, BytesView frame);
  // Ends the turn and takes the outputs as sent.
  void end();
  void run_jobs();
  // Gives one frame in a turn of its own.
  void feed(BytesView frame) {
    begin();
    write_frame(clients_[0], frame);
    end();
  }

  [[nodiscard]] size_t outputs() const { return outputs_; }
  [[nodiscard]] uint64_t bytes_out() const { return bytes_out_; }
  [[nodiscard]] size_t jobs_run() const { return jobs_run_; }

 private:
  BrokerHost& host_;
  std::vector<ConnectionId> clients_;
  Instant now_;
  Effects effects_;
  std::vector<std::pair<JobId, std::unique_ptr<Job>>> jobs_;  // begun and not run
  size_t outputs_ = 0;
  uint64_t bytes_out_ = 0;
  size_t jobs_run_ = 0;
};

}  // namespace ottla
