#include "cluster/transport/net/stream_socket.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "cluster/transport/net/socket_calls.h"
#include "core/foundation/os/os_error.h"

namespace ottla {

StreamSocket::StreamSocket(FileDescriptor socket, kj::UnixEventPort& port)
    : socket_(std::move(socket)),
      observer_(std::in_place, port, socket_.number(), kj::UnixEventPort::FdObserver::OBSERVE_READ_WRITE) {}

StreamSocket::~StreamSocket() {
  tls_.reset();  // sends close_notify
  if (socket_.is_open()) ::shutdown(socket_.number(), SHUT_RDWR);
}

StreamSocket::Handshake StreamSocket::continue_handshake() {
  using Outcome = TlsSession::Outcome;
  const Outcome outcome = tls_->continue_handshake();
  if (outcome == Outcome::done) return Handshake::done;
  if (!TlsSession::is_blocked(outcome)) return Handshake::failed;
  outcome == Outcome::wants_read ? wait_until_readable() : wait_until_writable();
  return Handshake::waits;
}

// Decrypted bytes may wait inside the session, so it is read until it is drained or wants more from the socket.
StreamSocket::Read StreamSocket::receive_encrypted(std::span<uint8_t> into) {
  using Outcome = TlsSession::Outcome;
  const TlsSession::Transfer transfer = tls_->read(into);
  if (tls_->is_drained() && !is_at_end()) wait_until_readable();
  if (transfer.outcome == Outcome::done) return {transfer.size, false, std::max(transfer.size, tls_->last_read_cost())};
  if (transfer.outcome == Outcome::wants_read) wait_until_readable();
  if (transfer.outcome == Outcome::wants_write) {
    readable_ = false;
    wait_until_writable();
  }
  return {0, !TlsSession::is_blocked(transfer.outcome), tls_->last_read_cost()};
}

StreamSocket::Read StreamSocket::receive(std::span<uint8_t> into, int flags) {
  const int64_t size = retry_interrupted([&] { return ::recv(socket_.number(), into.data(), into.size(), flags); });
  if (size == 0) return {0, true};
  if (size < 0 && errno != EAGAIN) {
    error_ = errno;
    return {0, true};
  }
  if (size < 0) {
    wait_until_readable();
    return {0, false};
  }
  return {static_cast<size_t>(size), false};
}

StreamSocket::Read StreamSocket::read(std::span<uint8_t> into) {
  const Read got = is_offloaded()    ? receive_offloaded(into)
                   : tls_ != nullptr ? receive_encrypted(into)
                                     : receive_plain(into);
  count(got.size);
  return got;
}

StreamSocket::Read StreamSocket::receive_offloaded(std::span<uint8_t> into) {
  if (offloaded_->is_at_end()) return {0, true};
  return {offloaded_->read(into), false};
}

StreamSocket::Read StreamSocket::receive_plain(std::span<uint8_t> into) {
  const Read got = receive(into, 0);
  // KJ does not report an end that it has already seen, so read on instead of waiting for it.
  if (got.size != 0 && got.size < into.size() && !is_at_end()) wait_until_readable();
  return got;
}

StreamSocket::Read StreamSocket::peek(std::span<uint8_t> into) {
  if (std::exchange(has_low_water_mark_, false)) os::set_socket_option(descriptor(), SOL_SOCKET, SO_RCVLOWAT, 1);
  return receive(into, MSG_PEEK);
}

bool StreamSocket::wait_for_more(size_t seen_size) {
  if (is_at_end()) return false;
  // Where KJ uses poll(), the bytes that were seen would end every wait at once.
  os::set_socket_option(descriptor(), SOL_SOCKET, SO_RCVLOWAT, static_cast<int>(seen_size) + 1);
  has_low_water_mark_ = true;
  wait_until_readable();
  return true;
}

OutputQueue::Sent StreamSocket::send(size_t size_max) {
  const OutputQueue::Sent sent = is_offloaded() ? offloaded_->send(output_) : send_here(size_max);
  count(sent.size);
  return sent;
}

OutputQueue::Sent StreamSocket::send_here(size_t size_max) {
  const OutputQueue::Sent sent =
      tls_ == nullptr ? output_.send(socket_.number(), size_max) : output_.send(*tls_, size_max);
  if (sent.state == OutputQueue::State::blocked) wait_until_writable();
  if (sent.state == OutputQueue::State::broken) error_ = errno;
  return sent;
}

void StreamSocket::count(size_t size) {
  traffic_.size += size;
  traffic_.count += size != 0 ? 1 : 0;
}

void StreamSocket::offload(OffloadedSocket& offloaded) {
  became_readable_ = nullptr;
  became_writable_ = nullptr;
  observer_.reset();
  offloaded_ = &offloaded;
  offloaded.open(std::move(socket_), std::move(tls_), std::exchange(output_, {}));
}

void StreamSocket::apply(const NetworkReport& report) {
  offloaded_->apply(report);
  if (report.is_broken) error_ = report.error;
  became_ready();
}

void StreamSocket::wait_until_readable() {
  readable_ = false;
  became_readable_ = observer_->whenBecomesReadable()
                         .then([this] {
                           readable_ = true;
                           became_ready();
                         })
                         .eagerlyEvaluate(nullptr);
}

void StreamSocket::wait_until_writable() {
  writable_ = false;
  became_writable_ = observer_->whenBecomesWritable()
                         .then([this] {
                           writable_ = true;
                           readable_ |= tls_ != nullptr;  // a session may have to write before it reads on
                           became_ready();
                         })
                         .eagerlyEvaluate(nullptr);
}

}  // namespace ottla
