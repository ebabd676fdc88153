// A connection to another node, as a stream of Cap'n Proto's messages. What is written between two turns of the loop is
// sent with one system call, and one call reads all that has arrived.
//
// RPC makes three messages of each call: Call, Return and Finish. Nobody waits for the last two when the result is
// empty. Such acks are sent with the next urgent message, or after kAckDelay.
//
// Large batches are sent in place, and read into a buffer of the message's own. So they are not copied,
// unless they begin in the middle of a word.
//
// KJ has streams of its own, but they need an event loop that KJ sets up itself. And its reader of messages trusts
// what a header claims about sizes.
#pragma once

#include <capnp/message.h>
#include <capnp/serialize-async.h>
#include <kj/async.h>

#include <cstddef>
#include <memory>
#include <vector>

#include "cluster/net/stream_socket.h"
#include "cluster/rpc/message_buffers.h"
#include "core/base/bytes.h"
#include "core/base/time.h"

#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"  // kj::Own destroys objects behind KJ's interfaces without one

namespace ottla {

class PeerStream final : public capnp::MessageStream, public StreamSocket {
 public:
  enum class Side : uint8_t { caller, callee };
  // The peer is not authenticated yet, so size limits are low until raise_size_limits(). With `tls`, all that follows
  // the connection preface is encrypted.
  PeerStream(FileDescriptor socket, kj::UnixEventPort& port, Side side, std::unique_ptr<TlsSession> tls);

  // A handshake is costly, so the owner decides when it continues. No message is read or sent before the owner has seen
  // who is at the other end, and has called start_messages().
  [[nodiscard]] bool wants_handshake() const { return awaits_handshake_ && has_socket_event_; }
  Handshake advance_handshake();
  void start_messages();
  // Why the connection has ended, as an error message; empty if the other side has only closed it.
  [[nodiscard]] std::string failure() const;

  // Takes messages of up to `message_size_max` bytes from now on, however many come.
  void raise_size_limits(size_t message_size_max);
  // Sends what was written, as far as the system takes it.
  void flush(Instant now);
  [[nodiscard]] bool wants_flush() const {
    return !is_broken_ && !awaits_handshake_ &&
           (has_urgent_ || can_send() || (!written_.empty() && ack_flush_deadline_ == Instant::never()));
  }
  [[nodiscard]] Instant next_deadline() const { return ack_flush_deadline_; }
  // The next messages refer to these bytes, which are sent without copying them.
  void add_zero_copy_buffers(std::vector<Bytes> bytes);
  [[nodiscard]] const MessageBuffers& memory() const { return *memory_; }

  // --- capnp::MessageStream. No descriptors are passed.
  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> tryReadMessage(kj::ArrayPtr<kj::AutoCloseFd> fd_space,
                                                                    capnp::ReaderOptions options,
                                                                    kj::ArrayPtr<capnp::word> scratch) override;
  kj::Promise<void> writeMessage(kj::ArrayPtr<const int> fds,
                                 kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) override;
  kj::Promise<void> writeMessages(kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override;
  kj::Maybe<int> getSendBufferSize() override { return nullptr; }
  kj::Promise<void> end() override { return kj::READY_NOW; }  // its owner closes it

 private:
  static constexpr size_t kReadMin = size_t{16} * 1024;
  static constexpr size_t kRetainedBufferMax = size_t{256} * 1024;
  static constexpr size_t kSendMax = size_t{4} * 1024 * 1024;
  static constexpr uint32_t kSegmentsMax = 512;  // Cap'n Proto's own number in later versions
  static constexpr Duration kAckDelay = Duration::from_ms(5);

  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> read_next(capnp::ReaderOptions options);
  kj::Maybe<kj::Own<capnp::MessageReader>> take_message(capnp::ReaderOptions options);
  [[nodiscard]] size_t next_size() const;
  size_t next_read_size();
  bool send_zero_copy(kj::ArrayPtr<const kj::byte> segment);
  [[nodiscard]] BytesView unread() const { return input_.view().from(taken_); }
  void take(size_t size);
  Handshake exchange_preface();
  void compact_input();
  void became_ready() override;

  std::unique_ptr<TlsSession> next_tls_;  // until the connection preface is through
  bool awaits_handshake_;
  bool is_unauthenticated_;       // inbound, and not identified yet
  bool has_socket_event_ = true;  // the handshake may make progress
  size_t preface_remaining_;      // bytes of the caller's connection preface that are still to come
  size_t message_size_max_;
  size_t received_max_;  // in all, as long as the caller is unknown
  BytesBuffer input_;
  size_t taken_ = 0;  // bytes of the input that were used up
  const std::shared_ptr<MessageBuffers> memory_ = std::make_shared<MessageBuffers>();
  BytesBuffer written_;
  std::vector<Bytes> zero_copy_buffers_;  // in the order in which messages refer to them
  bool has_urgent_ = false;               // not only acks were written
  Instant ack_flush_deadline_ = Instant::never();
  bool is_broken_ = false;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> reader_;  // waits for more
};

}  // namespace ottla
