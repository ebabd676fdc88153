// A TCP socket, connected or still connecting. It reads, sends, and tracks whether it is readable and writable. While
// it connects it is neither.
//
// KJ reports each change once, and only to a promise that waits for it. So the socket waits only after the system has
// reported that there is nothing (EAGAIN, or fewer bytes than asked for). Until then it assumes that there may be more.
// The promises do nothing but note the change, so they may be dropped at any time.
//
// A socket may be offloaded to a network thread between two turns (network_threads.h). Its owner need not know.
#pragma once

#include <kj/async-unix.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "cluster/transport/net/offloaded_socket.h"
#include "cluster/transport/net/output_queue.h"
#include "cluster/transport/net/tls.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

class StreamSocket {
 public:
  StreamSocket(FileDescriptor socket, kj::UnixEventPort& port);
  StreamSocket(const StreamSocket&) = delete;
  StreamSocket& operator=(const StreamSocket&) = delete;

  struct Read {
    size_t size;         // 0 when there is nothing yet, or the connection has ended
    bool ended;          // closed by the other side, or broken
    size_t cost = size;  // in bytes; TLS may take much more than it delivers
  };
  Read read(std::span<uint8_t> into);
  // After a read has found the end: whether the other side may still read what is sent. A side that has closed its socket
  // looks the same until something is sent to it.
  [[nodiscard]] bool is_half_closed() const {
    return is_offloaded() ? offloaded_->is_half_closed() : tls_ != nullptr ? tls_->is_half_closed() : error_ == 0;
  }
  // Reads, but leaves the bytes where they are. It does not decrypt them.
  Read peek(std::span<uint8_t> into);
  // Call it after a peek() that returned too little, and peek() again when the socket is readable. Returns false if no
  // more can come.
  bool wait_for_more(size_t seen_size);
  // True also before the first read.
  [[nodiscard]] bool readable() const { return is_offloaded() ? offloaded_->readable() : readable_; }

  [[nodiscard]] int descriptor() const { return socket_.number(); }  // -1 once it is offloaded
  OutputQueue& output() { return output_; }
  // Bytes that send() has not returned as sent yet.
  [[nodiscard]] size_t output_size() const { return output_.size() + (is_offloaded() ? offloaded_->unsent_size() : 0); }
  // Sends as much as the system takes, and then waits until the socket is writable.
  OutputQueue::Sent send(size_t size_max);
  [[nodiscard]] bool can_send() const {
    return is_offloaded() ? !output_.empty() || offloaded_->has_send_result() : !output_.empty() && writable_;
  }

  // From now on everything goes through TLS. The handshake comes first.
  void encrypt(std::unique_ptr<TlsSession> tls) { tls_ = std::move(tls); }
  enum class Handshake : uint8_t { done, waits, failed };
  Handshake continue_handshake();
  [[nodiscard]] const TlsSession* tls() const { return tls_.get(); }  // null: plain text, or offloaded

  // The number and the total size of the reads and sends that have moved bytes.
  struct Traffic {
    uint64_t size = 0;
    uint64_t count = 0;
  };
  [[nodiscard]] Traffic traffic() const { return traffic_; }
  // Hands over the descriptor, the session and the output. From now on, reads and sends go through `offloaded`.
  void offload(OffloadedSocket& offloaded);
  [[nodiscard]] bool is_offloaded() const { return offloaded_ != nullptr; }
  void apply(const NetworkReport& report);

  // The errno that broke the connection; 0 if it is not, or if the other side has closed it. An offloaded socket knows
  // only the errors of its sends.
  [[nodiscard]] int error() const { return error_; }
  // Hands over the socket. This object cannot be used afterwards.
  FileDescriptor release() { return std::move(socket_); }

 protected:
  // Shuts the connection down, so that the other side sees the end even if a forked child has a copy of the socket.
  ~StreamSocket();

  // The socket has become readable or writable.
  virtual void became_ready() = 0;

 private:
  Read receive(std::span<uint8_t> into, int flags);
  Read receive_encrypted(std::span<uint8_t> into);
  Read receive_plain(std::span<uint8_t> into);
  Read receive_offloaded(std::span<uint8_t> into);
  OutputQueue::Sent send_here(size_t size_max);
  void count(size_t size);
  [[nodiscard]] bool is_at_end() { return observer_->atEndHint().orDefault(false); }
  void wait_until_readable();
  void wait_until_writable();

  bool readable_ = true;
  bool writable_ = true;
  bool has_low_water_mark_ = false;
  int error_ = 0;
  Traffic traffic_;
  OffloadedSocket* offloaded_ = nullptr;
  OutputQueue output_;
  FileDescriptor socket_;            // declared before the observer, which must go first
  std::unique_ptr<TlsSession> tls_;  // null: plain text
  std::optional<kj::UnixEventPort::FdObserver> observer_;
  kj::Promise<void> became_readable_ = nullptr;
  kj::Promise<void> became_writable_ = nullptr;
};

}  // namespace ottla
