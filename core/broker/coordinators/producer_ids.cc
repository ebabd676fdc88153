#include "core/broker/coordinators/producer_ids.h"

namespace ottla {

class ProducerIdManager::BlockRequest final : public Parked {
 public:
  BlockRequest(ProducerIdManager& ids, Services& services) : ids_(ids), services_(services) {}

  bool wake(Wake, LogNumber) override {
    ids_.end_request(services_, Wake::deadline);
    return true;
  }
  bool on_response(const ControllerResponse& response) override {
    const auto* block = std::get_if<ProducerIdBlock>(&response.what);
    const bool given = response.error == ErrorCode::none && block != nullptr && block->count > 0;
    if (given) ids_.blocks_.push_back(*block);
    ids_.end_request(services_, given ? Wake::advanced : Wake::deadline);
    return true;
  }

 private:
  ProducerIdManager& ids_;
  Services& services_;
};

std::optional<ProducerId> ProducerIdManager::take() {
  if (blocks_.empty()) return std::nullopt;
  ProducerIdBlock& block = blocks_.front();
  const ProducerId id = block.first;
  block.first = ProducerId(id.value() + 1);
  if (--block.count == 0) blocks_.pop_front();
  return id;
}

void ProducerIdManager::request_block(Services& services) {
  if (std::exchange(requesting_, true)) return;
  services.parking->send_to_controller(
      {.what = AllocateProducerIds{.id = services.self, .epoch = services.broker_epoch}},
      std::make_unique<BlockRequest>(*this, services), services.now + kProducerIdWaitMax);
}

void ProducerIdManager::end_request(Services& services, Parked::Wake why) {
  requesting_ = false;
  for (const ParkedId id : std::exchange(waiting_, {})) services.parking->wake(id, why);
}

}  // namespace ottla
