#include "core/sim/world/machine/sim_pipe.h"

#include <algorithm>

namespace ottla::sim {

size_t SimPipe::write(BytesView bytes) {
  const size_t size = std::min(bytes.size(), free_space());
  bytes_.append(bytes.first(size).text());
  if (on_write && size > 0) on_write(bytes.first(size));
  schedule_arrival();
  return size;
}

void SimPipe::end() {
  ended_ = true;
  schedule_arrival();
}

void SimPipe::schedule_arrival() {
  if (scheduled_ || (arrived_ == bytes_.size() && (!ended_ || eof_arrived_))) return;
  Duration delay = Duration::from_ns(prng_.between(options_.delay_min.ns(), options_.delay_max.ns()));
  if (options_.slow_one_in > 0 && prng_.chance(1, options_.slow_one_in)) delay = delay * 100;
  scheduled_ = true;
  arrival_ = clock_.after(delay, [this] { arrive(); });
}

void SimPipe::arrive() {
  scheduled_ = false;
  const size_t in_flight = bytes_.size() - arrived_;
  if (options_.split_one_in > 0 && in_flight > 0 && prng_.chance(1, options_.split_one_in)) {
    arrived_ += prng_.below(in_flight) + 1;
  } else {
    arrived_ = bytes_.size();
    eof_arrived_ = ended_;
  }
  schedule_arrival();
  if (on_arrival) on_arrival();
}

void SimPipe::consume(size_t size) {
  OTTLA_ASSERT(size <= arrived_ - read_, size, arrived_, read_);
  const bool was_full = free_space() == 0;
  read_ += size;
  if (read_ > bytes_.size() / 2) {
    bytes_.erase(0, read_);
    arrived_ -= read_;
    read_ = 0;
  }
  if (!was_full || size == 0) return;
  clock_.cancel(writable_event_);
  writable_event_ = clock_.after(options_.delay_min, [this] {
    if (on_writable) on_writable();
  });
}

}  // namespace ottla::sim
