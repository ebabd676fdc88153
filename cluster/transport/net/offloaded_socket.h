// The loop's end of a connection that a network thread serves, and the messages between the two (network_threads.h).
//
// The ends share only the buffer. The thread decrypts into it, and reports the new bytes. The loop copies them out, and
// says how many it has consumed. Only then does the thread overwrite them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <variant>
#include <vector>

#include "cluster/transport/net/output_queue.h"
#include "cluster/transport/net/tls.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

// From the loop to a thread.
struct NetworkCommand {
  struct Open {
    FileDescriptor socket;
    std::unique_ptr<TlsSession> tls;  // null: plain text
    OutputQueue output;               // the session may be in the middle of its first bytes
    std::span<uint8_t> buffer;
    bool is_link;  // to another node
  };
  struct Consumed {
    size_t size;
  };
  struct Close {};  // the thread sends what the system takes at once, and drops the rest

  uint64_t connection;
  std::variant<std::unique_ptr<Open>, Output, Consumed, Close> what;
};

// From a thread to the loop.
struct NetworkReport {
  uint64_t connection;
  BytesView received{};         // in the buffer
  size_t sent_size = 0;         // the thread has released the outputs that are sent in full
  size_t zero_copy_size = 0;    // the part of sent_size that came straight from files
  bool has_ended = false;       // nothing follows the received bytes
  bool is_half_closed = false;  // with has_ended, as in StreamSocket
  bool is_broken = false;       // nothing more can be sent
  int error = 0;                // with is_broken: the errno
  bool is_closed = false;       // the thread has released the descriptor, the buffer and all outputs
};

class OffloadedSocket {
 public:
  // The thread stops reading when this much is not consumed.
  static constexpr size_t kBufferSize = size_t{512} * 1024;
  // A buffer is emptied once in a turn of the loop, and a link carries the records of many clients. So its buffer holds
  // the default replication window.
  static constexpr size_t kLinkBufferSize = size_t{4} * 1024 * 1024;
  static size_t buffer_size(bool is_link) { return is_link ? kLinkBufferSize : kBufferSize; }

  // `commands` are those that the thread gets next. The vector must outlive this object.
  OffloadedSocket(uint64_t connection, bool is_link, std::vector<NetworkCommand>& commands)
      : connection_(connection), is_link_(is_link), commands_(commands), buffer_(new uint8_t[buffer_size(is_link)]) {}

  void open(FileDescriptor socket, std::unique_ptr<TlsSession> tls, OutputQueue output);
  // The object must stay until a report says that the connection is closed.
  void close() { commands_.push_back({connection_, NetworkCommand::Close()}); }
  void apply(const NetworkReport& report);

  [[nodiscard]] bool readable() const { return !received_.empty() || has_ended_; }
  [[nodiscard]] bool is_at_end() const { return received_.empty() && has_ended_; }
  [[nodiscard]] bool is_half_closed() const { return is_half_closed_; }
  size_t read(std::span<uint8_t> into);

  // Passes all of `output` to the thread, and returns what the thread has sent since the last call.
  OutputQueue::Sent send(OutputQueue& output);
  [[nodiscard]] bool has_send_result() const { return sent_size_ != 0 || is_broken_; }
  // Returns the number of bytes that were passed to the thread, and that send() has not yet reported as sent.
  [[nodiscard]] size_t unsent_size() const { return unsent_size_; }

 private:
  void report_consumed();

  const uint64_t connection_;
  const bool is_link_;
  std::vector<NetworkCommand>& commands_;
  const std::unique_ptr<uint8_t[]> buffer_;  // its pages take memory only when they are used
  std::vector<BytesView> received_;          // two parts if they wrap around the buffer's end
  size_t consumed_size_ = 0;                 // the thread does not know of these yet
  size_t unsent_size_ = 0;
  size_t sent_size_ = 0;
  size_t zero_copy_size_ = 0;
  bool has_ended_ = false;
  bool is_half_closed_ = false;
  bool is_broken_ = false;
};

}  // namespace ottla
