// Returns free memory to the system while the process is quiet.
//
// The program's heap keeps free blocks, because a page fault costs more than the work on the page (os::set_up_heap()).
// And malloc() returns none that lies below a block in use. So the memory of a burst would stay resident.
#pragma once

#include "cluster/transport/net/loop.h"

namespace ottla {

class HeapTrimmer final : public EventHandler {
 public:
  // `loop` outlives this object. A process needs only one.
  explicit HeapTrimmer(Loop& loop) : loop_(loop) { loop_.add_handler(*this); }
  ~HeapTrimmer() override { loop_.remove_handler(*this); }
  HeapTrimmer(const HeapTrimmer&) = delete;
  HeapTrimmer& operator=(const HeapTrimmer&) = delete;

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return next_check_; }

 private:
  Loop& loop_;
  Instant next_check_;
  // The CPU time that the process had used at the last check.
  Duration cpu_time_;
};

}  // namespace ottla
