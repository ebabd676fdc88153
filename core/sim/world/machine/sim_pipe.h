// One direction of a simulated connection. Bytes arrive some time after they were written, in order but in other
// pieces. Its capacity is limited, as that of socket buffers is: a slow reader makes the writer wait.
//
// on_arrival and on_writable are called from the clock's events, never from inside a call.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/prng.h"
#include "core/sim/sim_clock.h"

namespace ottla::sim {

class SimPipe {
 public:
  struct Options {
    Duration delay_min = Duration::from_us(20);
    Duration delay_max = Duration::from_us(500);
    uint32_t split_one_in = 6;   // one arrival in so many brings only a part; 0: none does
    uint32_t slow_one_in = 100;  // one arrival in so many takes a hundred times as long; 0: none does
    size_t capacity = size_t{128} * 1024;
  };

  SimPipe(SimClock& clock, uint64_t seed, const Options& options) : clock_(clock), prng_(seed), options_(options) {}
  ~SimPipe() {
    clock_.cancel(arrival_);
    clock_.cancel(writable_event_);
  }
  SimPipe(const SimPipe&) = delete;
  SimPipe& operator=(const SimPipe&) = delete;

  std::function<void()> on_arrival;   // bytes or the end have arrived
  std::function<void()> on_writable;  // a full pipe has space again

  // --- For observers
  std::function<void(BytesView bytes)> on_write;  // is called from inside write(), with the bytes that fit
  [[nodiscard]] size_t in_flight_size() const { return bytes_.size() - arrived_; }

  // --- The writing end
  // Takes what fits, and returns how many bytes that were.
  size_t write(BytesView bytes);
  [[nodiscard]] size_t free_space() const { return options_.capacity - bytes_.size() + read_; }
  // Nothing more will be written. The reader learns it when it has read everything.
  void end();

  // --- The reading end
  [[nodiscard]] BytesView readable() const {
    return {reinterpret_cast<const uint8_t*>(bytes_.data()) + read_, arrived_ - read_};
  }
  void consume(size_t size);
  [[nodiscard]] bool at_end() const { return ended_ && eof_arrived_ && read_ == bytes_.size(); }

 private:
  void schedule_arrival();
  void arrive();

  SimClock& clock_;
  Prng prng_;
  Options options_;
  std::string bytes_;
  size_t read_ = 0;
  size_t arrived_ = 0;
  bool ended_ = false;
  bool eof_arrived_ = false;
  EventId arrival_{};
  EventId writable_event_{};
  bool scheduled_ = false;
};

}  // namespace ottla::sim
