// Counts the records that are in flight, so that a flush can wait for those that were sent before it. It must not wait
// for what other threads send meanwhile, or it might never end.
//
//   const uint64_t last = in_flight.close();     whatever is sent from now on belongs to the next generation
//   wait_until([&] { return in_flight.is_complete(last); });
#pragma once

#include <cstdint>
#include <deque>

namespace ottla::python {

class InFlight {
 public:
  // The generation of what is sent now.
  [[nodiscard]] uint64_t generation() const { return first_ + counts_.size() - 1; }
  void add(uint64_t generation, uint64_t count) { counts_[generation - first_] += count; }
  void remove(uint64_t generation, uint64_t count) {
    counts_[generation - first_] -= count;
    while (counts_.size() > 1 && counts_.front() == 0) counts_.pop_front(), ++first_;
  }
  uint64_t close() {
    const uint64_t closed = generation();
    counts_.push_back(0);
    remove(first_, 0);
    return closed;
  }
  // Whether nothing of this generation or an earlier one is in flight.
  [[nodiscard]] bool is_complete(uint64_t generation) const { return generation < first_; }

 private:
  std::deque<uint64_t> counts_{0};  // by generation, from first_ on
  uint64_t first_ = 0;
};

}  // namespace ottla::python
