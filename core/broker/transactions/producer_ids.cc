#include "core/broker/transactions/producer_ids.h"

namespace ottla {

class ProducerIdManager::BlockRequest final : public DelayedOperation {
 public:
  explicit BlockRequest(ProducerIdManager& ids) : ids_(ids) {}

  bool wake(Wake, LogNumber) override {
    ids_.end_request(Wake::deadline);
    return true;
  }
  bool on_response(const ControllerResponse& response) override {
    const auto* block = std::get_if<ProducerIdBlock>(&response.what);
    const bool given = response.error == ErrorCode::none && block != nullptr && block->count > 0;
    if (given) ids_.blocks_.push_back(*block);
    ids_.end_request(given ? Wake::advanced : Wake::deadline);
    return true;
  }

 private:
  ProducerIdManager& ids_;
};

std::optional<ProducerId> ProducerIdManager::take() {
  if (blocks_.empty()) return std::nullopt;
  ProducerIdBlock& block = blocks_.front();
  const ProducerId id = block.first;
  block.first = ProducerId(id.value() + 1);
  if (--block.count == 0) blocks_.pop_front();
  return id;
}

void ProducerIdManager::request_block() {
  if (std::exchange(requesting_, true)) return;
  purgatory_.send_to_controller({.what = AllocateProducerIds{.id = broker_.self, .epoch = broker_.broker_epoch}},
                                std::make_unique<BlockRequest>(*this), broker_.now + kProducerIdWaitMax);
}

void ProducerIdManager::wait(std::unique_ptr<DelayedOperation> request, Instant received) {
  waiting_.push_back(purgatory_.park(std::move(request), received + kProducerIdWaitMax, {}));
  request_block();
}

void ProducerIdManager::end_request(DelayedOperation::Wake why) {
  requesting_ = false;
  for (const DelayedId id : std::exchange(waiting_, {})) purgatory_.wake(id, why);
}

}  // namespace ottla
