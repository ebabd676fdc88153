// The output that is still to be sent on one connection, in order. Bytes from memory are gathered into one system call,
// and slices of files are sent by the system itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "cluster/transport/net/tls.h"
#include "core/broker/runtime/output.h"
#include "core/foundation/base/assert.h"

namespace ottla {

class OutputQueue {
 public:
  enum class State : uint8_t {
    empty,    // everything is sent
    more,     // `size_max` is reached, and the system may take more
    blocked,  // the system takes no more for now
    broken,   // the connection is broken, or a file ends before its slice does
  };
  struct Sent {
    State state;
    size_t size;                // bytes that this call sent
    size_t zero_copy_size = 0;  // those of them that the system took straight from a file
  };

  void push(Output output) {
    size_ += output.size();
    if (output.size() != 0) outputs_.push_back(std::move(output));
  }
  [[nodiscard]] bool empty() const { return first_ == outputs_.size(); }
  [[nodiscard]] size_t size() const { return size_; }  // in bytes
  // Sends as much as the system takes, up to about `size_max` bytes.
  Sent send(int socket, size_t size_max);
  // Like the overload above, but sends through TLS. Slices of files have to be read into memory first.
  Sent send(TlsSession& tls, size_t size_max);
  // Passes each output to `take`, and leaves the queue empty. None of them may be sent in part.
  template <class Take>
  void take_all(Take take) {
    OTTLA_ASSERT(first_ == 0 && skipped_ == 0);
    for (Output& output : outputs_) take(std::move(output));
    outputs_.clear();
    size_ = 0;
  }

 private:
  int64_t send_bytes(int socket);
  int64_t send_slice(int socket, size_t size_max, size_t& zero_copy_size);
  BytesView next_bytes(std::span<uint8_t> buffer) const;
  void consume(size_t size);

  std::vector<Output> outputs_;
  size_t first_ = 0;    // the outputs before it are sent and released
  size_t skipped_ = 0;  // bytes of the first output that are sent
  size_t size_ = 0;
};

}  // namespace ottla
