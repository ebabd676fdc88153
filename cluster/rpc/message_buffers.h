// The memory of messages that are being read. Large parts of them are not copied: they are slices of that memory, and
// keep it.
#pragma once

#include <capnp/serialize.h>
#include <kj/common.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "core/base/bytes.h"

namespace ottla {

class MessageBuffers {
 public:
  // Smaller parts are copied, so that they do not keep a whole message.
  static constexpr size_t kZeroCopySizeMin = size_t{4} * 1024;

  [[nodiscard]] Bytes keep(BytesView part) const {
    const auto has_it = [&](const Bytes* whole) {
      return part.begin() >= whole->view().begin() && part.end() <= whole->view().end();
    };
    const auto whole =
        part.size() < kZeroCopySizeMin ? messages_.end() : std::find_if(messages_.begin(), messages_.end(), has_it);
    return whole == messages_.end() ? Bytes::copy_of(part) : (*whole)->slice_of(part);
  }

 private:
  friend class RetainedMessage;
  std::vector<const Bytes*> messages_;
};

// Reads a message in place. Its buffer is registered in MessageBuffers for the lifetime of this reader.
class RetainedMessage final : public capnp::FlatArrayMessageReader {
 public:
  // `message` is a multiple of words, and aligned like one.
  RetainedMessage(Bytes message, std::shared_ptr<MessageBuffers> memory, capnp::ReaderOptions options)
      : FlatArrayMessageReader(words_of(message), options), bytes_(std::move(message)), memory_(std::move(memory)) {
    memory_->messages_.push_back(&bytes_);
  }
  ~RetainedMessage() noexcept(false) override { std::erase(memory_->messages_, &bytes_); }
  RetainedMessage(const RetainedMessage&) = delete;
  RetainedMessage& operator=(const RetainedMessage&) = delete;

 private:
  static kj::ArrayPtr<const capnp::word> words_of(const Bytes& bytes) {
    return {reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / sizeof(capnp::word)};
  }

  const Bytes bytes_;
  const std::shared_ptr<MessageBuffers> memory_;
};

}  // namespace ottla
