#include "cluster/transport/net/offloaded_socket.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace ottla {

void OffloadedSocket::open(FileDescriptor socket, std::unique_ptr<TlsSession> tls, OutputQueue output) {
  unsent_size_ = output.size();
  const std::span<uint8_t> buffer(buffer_.get(), buffer_size(is_link_));
  NetworkCommand::Open open{std::move(socket), std::move(tls), std::move(output), buffer, is_link_};
  commands_.push_back({connection_, std::make_unique<NetworkCommand::Open>(std::move(open))});
}

void OffloadedSocket::apply(const NetworkReport& report) {
  if (!received_.empty() && received_.back().end() == report.received.begin()) {
    received_.back() = {received_.back().data(), received_.back().size() + report.received.size()};
  } else if (!report.received.empty()) {
    received_.push_back(report.received);
  }
  sent_size_ += report.sent_size;
  zero_copy_size_ += report.zero_copy_size;
  has_ended_ |= report.has_ended;
  is_half_closed_ |= report.is_half_closed;
  is_broken_ |= report.is_broken;
}

size_t OffloadedSocket::read(std::span<uint8_t> into) {
  if (received_.empty()) return 0;
  BytesView& first = received_.front();
  const size_t size = std::min(into.size(), first.size());
  std::memcpy(into.data(), first.data(), size);
  first = first.from(size);
  if (first.empty()) received_.erase(received_.begin());
  consumed_size_ += size;
  if (consumed_size_ >= kBufferSize / 4) report_consumed();  // less is not worth waking the thread
  return size;
}

void OffloadedSocket::report_consumed() {
  if (consumed_size_ != 0)
    commands_.push_back({connection_, NetworkCommand::Consumed{std::exchange(consumed_size_, 0)}});
}

OutputQueue::Sent OffloadedSocket::send(OutputQueue& output) {
  if (!output.empty()) report_consumed();
  unsent_size_ += output.size();
  output.take_all([this](Output each) { commands_.push_back({connection_, std::move(each)}); });
  unsent_size_ -= sent_size_;
  using State = OutputQueue::State;
  const State state = is_broken_ ? State::broken : unsent_size_ == 0 ? State::empty : State::blocked;
  return {state, std::exchange(sent_size_, 0), std::exchange(zero_copy_size_, 0)};
}

}  // namespace ottla
