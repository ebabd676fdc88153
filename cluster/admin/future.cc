#include "cluster/admin/future.h"

namespace ottla::admin {

void FutureState::complete(FutureState& outcome) {
  OTTLA_ASSERT(!is_ready() && outcome.is_ready());
  value = std::move(outcome.value);
  error = std::move(outcome.error);
  if (consumer) std::exchange(consumer, nullptr)(*this);
}

void FutureState::on_ready(std::function<void(FutureState&)> call) {
  OTTLA_ASSERT(!consumer);
  if (is_ready()) return call(*this);
  consumer = std::move(call);
}

FutureState::Ptr FutureState::chain(std::function<Ptr(FutureState&)> step) {
  Ptr result = std::make_shared<FutureState>();
  on_ready([result, step = std::move(step)](FutureState& outcome) {
    Ptr next;
    try {
      next = step(outcome);
    } catch (const Error& thrown) {
      next = std::make_shared<FutureState>(FutureState{.error = thrown});
    }
    next->on_ready([result](FutureState& last) { result->complete(last); });
  });
  return result;
}

}  // namespace ottla::admin
