#include "cluster/transport/net/output_queue.h"

#include <sys/uio.h>
#include <cstring>

#include <algorithm>
#include <cerrno>

#include "cluster/transport/net/socket_calls.h"

namespace ottla {
namespace {

constexpr size_t kGatheredMax = 64;
constexpr size_t kCopiedMax = TlsSession::kWriteSizeMax;  // at a time, also where the system cannot send from a file

// Each turn of a loop uses it for one connection after the other.
std::span<uint8_t> copy_buffer() {
  thread_local std::vector<uint8_t> buffer(kCopiedMax);
  return buffer;
}

}  // namespace

OutputQueue::Sent OutputQueue::send(int socket, size_t size_max) {
  size_t total = 0;
  size_t zero_copy_size = 0;
  while (!empty()) {
    if (total >= size_max) return {State::more, total, zero_copy_size};
    const bool slice = outputs_[first_].slice.file != nullptr;
    const int64_t sent = slice ? send_slice(socket, size_max - total, zero_copy_size) : send_bytes(socket);
    if (sent < 0) return {errno == EAGAIN ? State::blocked : State::broken, total, zero_copy_size};
    total += static_cast<size_t>(sent);
    consume(static_cast<size_t>(sent));
  }
  return {State::empty, total, zero_copy_size};
}

// Sends as many outputs from memory as one call takes. If a slice follows, the bytes wait for it.
int64_t OutputQueue::send_bytes(int socket) {
  iovec parts[kGatheredMax];
  size_t count = 0;
  size_t at = first_;
  for (; at < outputs_.size() && count < kGatheredMax && outputs_[at].slice.file == nullptr; ++at, ++count) {
    const BytesView bytes = outputs_[at].bytes.view().from(at == first_ ? skipped_ : 0);
    parts[count] = {const_cast<uint8_t*>(bytes.data()), bytes.size()};
  }
  return os::send_parts(socket, {parts, count}, at < outputs_.size());
}

int64_t OutputQueue::send_slice(int socket, size_t size_max, size_t& zero_copy_size) {
  const FileSlice rest = outputs_[first_].slice.from(static_cast<int64_t>(skipped_));
  const size_t wanted = std::min(static_cast<size_t>(rest.size), size_max);
  if (const BytesView memory = rest.file->bytes_in_memory();
      std::ssize(memory) >= rest.position + rest.size && wanted > kCopiedMax)
    return os::send_bytes(socket, memory.data() + rest.position, wanted);
  const int file = rest.file->descriptor();
  int64_t sent = file < 0 ? -1 : os::send_file(socket, file, rest.position, wanted);
  if (sent > 0) zero_copy_size += static_cast<size_t>(sent);
  if (file < 0 || (sent < 0 && errno == ENOSYS)) {
    const BytesView copy = next_bytes(copy_buffer().first(std::min(wanted, kCopiedMax)));
    sent = copy.empty() ? 0 : os::send_bytes(socket, copy.data(), copy.size());
  }
  if (sent == 0) {  // the file is shorter than the slice, or cannot be read
    errno = EIO;
    return -1;
  }
  return sent;
}

// The first bytes to send, as many as fit the buffer; none if they cannot be read.
BytesView OutputQueue::next_bytes(std::span<uint8_t> buffer) const {
  size_t size = 0;
  for (size_t at = first_; at < outputs_.size() && size < buffer.size(); ++at) {
    const Output& output = outputs_[at];
    const size_t skipped = at == first_ ? skipped_ : 0;
    const std::span<uint8_t> part = buffer.subspan(size, std::min(output.size() - skipped, buffer.size() - size));
    if (output.slice.file == nullptr) {
      const BytesView bytes = output.bytes.view().slice(skipped, part.size());
      if (size == 0 && (part.size() == buffer.size() || at + 1 == outputs_.size())) return bytes;
      std::memcpy(part.data(), bytes.data(), part.size());
    } else {
      const auto read = output.slice.file->read(output.slice.position + static_cast<int64_t>(skipped), part);
      if (!read.ok() || *read < part.size()) return {};
    }
    size += part.size();
  }
  return {buffer.data(), size};
}

// Small outputs share a record, and all records of a step share a system call.
OutputQueue::Sent OutputQueue::send(TlsSession& tls, size_t size_max) {
  size_t total = 0;
  while (!empty()) {
    if (total >= size_max) return {State::more, total};
    const BytesView bytes = next_bytes(copy_buffer());
    if (bytes.empty()) {
      errno = EIO;
      return Sent{State::broken, total};
    }
    const TlsSession::Transfer transfer = tls.write(bytes, bytes.size() < size_);
    if (TlsSession::is_blocked(transfer.outcome)) return {State::blocked, total};
    if (transfer.outcome != TlsSession::Outcome::done) {
      errno = EPIPE;
      return Sent{State::broken, total};
    }
    total += transfer.size;
    consume(transfer.size);
  }
  return {State::empty, total};
}

void OutputQueue::consume(size_t size) {
  size_ -= size;
  size += skipped_;
  while (first_ < outputs_.size() && size >= outputs_[first_].size()) {
    size -= outputs_[first_].size();
    outputs_[first_] = Output();
    ++first_;
  }
  skipped_ = size;
  if (empty()) {
    OTTLA_ASSERT(skipped_ == 0);
    outputs_.clear();
    first_ = 0;
  } else if (first_ >= kGatheredMax && first_ * 2 >= outputs_.size()) {
    outputs_.erase(outputs_.begin(), outputs_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
}

}  // namespace ottla
