#include "cluster/clients/admin/future.h"

namespace ottla::admin {

Untyped make_untyped(void* object, void (*destroy)(void*)) { return {object, destroy}; }

FutureState::Ptr FutureState::ready(Untyped value) {
  return std::make_shared<FutureState>(FutureState{.value = std::move(value)});
}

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

FutureState::Ptr FutureState::then(Untyped step, Ptr (*call)(void*, void*)) {
  return chain([step = std::move(step), call](FutureState& outcome) {
    if (outcome.error) throw Error(*outcome.error);
    return call(step.get(), outcome.value.get());
  });
}

FutureState::Ptr FutureState::recover(Untyped step, Ptr (*call)(void*, const Error&)) {
  return chain([step = std::move(step), call](FutureState& outcome) {
    return outcome.error ? call(step.get(), *outcome.error) : ready(outcome.value);
  });
}

}  // namespace ottla::admin
