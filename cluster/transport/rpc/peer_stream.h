// A connection to another node, as a stream of Cap'n Proto's messages. What is written between two turns of the loop is
// sent with one system call, and one call reads all that has arrived.
//
// RPC makes three messages of each call: Call, Return and Finish. Nobody waits for the last two when the result is
// empty. Such acks are sent with the next urgent message, or after kAckDelay.
//
// One-way messages (peer.capnp) pass by the RPC and its promises. Their large batches are sent in place, and are slices
// of a pooled block at the other end. An idle stream holds no buffer.
//
// KJ has streams of its own, but they need an event loop that KJ sets up itself. And its reader of messages trusts
// what a header claims about sizes.
#pragma once

#include <capnp/message.h>
#include <capnp/serialize-async.h>
#include <kj/async.h>

#include <cstddef>
#include <memory>
#include <span>

#include "cluster/transport/net/stream_socket.h"
#include "core/broker/connection/block_pool.h"
#include "core/broker/connection/receive_buffer.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"

#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"  // kj::Own destroys objects behind KJ's interfaces without one

namespace ottla {

class PeerStream final : public capnp::MessageStream, public StreamSocket {
 public:
  enum class Side : uint8_t { caller, callee };
  class Observer {
   public:
    // has_work() may have become true.
    virtual void on_work() = 0;
    // What follows the size of a one-way message, aligned like a word.
    virtual void on_one_way_message(const Bytes& message) = 0;

   protected:
    ~Observer() = default;
  };
  // The peer is not authenticated yet, so size limits are low until raise_size_limits(). With `tls`, all that follows
  // the connection preface is encrypted.
  PeerStream(FileDescriptor socket, kj::UnixEventPort& port, Side side, std::unique_ptr<TlsSession> tls,
             BlockPool& blocks, Observer& observer);

  // A handshake is costly, so the owner decides when it continues. No message is read or sent before the owner has seen
  // who is at the other end, and has called start_messages().
  [[nodiscard]] bool wants_handshake() const { return awaits_handshake_ && has_socket_event_; }
  Handshake advance_handshake();
  void start_messages();
  // Why the connection has ended, as an error message; empty if the other side has only closed it.
  [[nodiscard]] std::string failure() const;

  // Whether the other machine has accepted this outbound connection. The preface can be sent only then.
  [[nodiscard]] bool is_accepted() const { return traffic().count != 0; }

  // Takes messages of up to `message_size_max` bytes from now on, however many come.
  void raise_size_limits(size_t message_size_max);
  // Sends what was written, as far as the system takes it.
  void flush(Instant now);
  [[nodiscard]] bool wants_flush() const {
    return !is_broken_ && !awaits_handshake_ &&
           (has_urgent_ || can_send() || (!written_.empty() && ack_flush_deadline_ == Instant::never()));
  }
  [[nodiscard]] Instant next_deadline() const { return ack_flush_deadline_; }
  // Reads what has arrived while the RPC waits for its next message.
  void read_input();
  [[nodiscard]] bool wants_input() const { return !awaits_handshake_ && readable() && reader_ != nullptr; }
  [[nodiscard]] bool wants_turn() const { return wants_input() || wants_flush() || wants_handshake(); }
  [[nodiscard]] bool has_work() const { return wants_turn() || ack_flush_deadline_ != Instant::never(); }
  void write_one_way(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments, std::span<const Bytes> batches);
  // Bytes that were written, and that the system has not taken yet.
  [[nodiscard]] size_t unsent_size() const { return output_size() + written_.size(); }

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
  static constexpr size_t kExpectedSizeMax = size_t{1024} * 1024;
  static constexpr size_t kWriteBufferMin = 512;
  static constexpr size_t kCopiedSizeMax = size_t{4} * 1024;  // larger batches are sent in place
  static constexpr size_t kSendMax = size_t{4} * 1024 * 1024;
  static constexpr uint32_t kSegmentsMax = 512;  // Cap'n Proto's own number in later versions
  static constexpr Duration kAckDelay = Duration::from_ms(5);

  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> read_next(capnp::ReaderOptions options);
  // Reads, and passes one-way messages on, until a message of the RPC is next. Returns its size; 0: none is here yet.
  size_t receive_messages();
  kj::Own<capnp::MessageReader> take_message(size_t size, capnp::ReaderOptions options);
  size_t next_size();
  void make_room(size_t next);
  void write_segments(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
  void push_output(Bytes bytes);
  Handshake exchange_preface();
  void became_ready() override;

  BlockPool& blocks_;
  Observer& observer_;

  std::unique_ptr<TlsSession> next_tls_;  // until the connection preface is through
  bool awaits_handshake_;
  bool is_unauthenticated_;       // inbound, and not identified yet
  bool has_socket_event_ = true;  // the handshake may make progress
  size_t preface_remaining_;      // bytes of the caller's connection preface that are still to come
  size_t message_size_max_;
  size_t received_max_;  // in all, as long as the caller is unknown
  ReceiveBuffer input_;
  // The size of the next message, as estimated from the last ones.
  size_t expected_size_ = 0;
  bool has_ended_ = false;  // nothing follows the input
  BytesBuffer written_;
  bool has_urgent_ = false;  // not only acks were written
  Instant ack_flush_deadline_ = Instant::never();
  bool is_broken_ = false;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> reader_;  // waits for more
};

}  // namespace ottla
