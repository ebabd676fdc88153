#include "cluster/rpc/peer_stream.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include <algorithm>
#include <cstring>

#include "cluster/net/peer_transport.h"
#include "core/model/limits.h"

namespace ottla {

namespace {

// Cap'n Proto's numbers are little-endian.
uint32_t number_at(BytesView bytes, size_t index) {
  uint32_t number = 0;
  std::memcpy(&number, bytes.slice(index * sizeof(number), sizeof(number)).data(), sizeof(number));
  return number;
}
void append_number(BytesBuffer& to, size_t number) {
  const auto value = static_cast<uint32_t>(number);
  std::memcpy(to.extend(sizeof(value)), &value, sizeof(value));
}
// The numbers before the segments: how many follow the first one, the size of each, and none to fill a word.
constexpr size_t table_size(size_t segment_count) { return (segment_count / 2 + 1) * sizeof(capnp::word); }

// An empty Return, or a Finish.
bool is_rpc_ack(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  constexpr size_t kWordsMax = 16;
  if (segments.size() != 1 || segments[0].size() > kWordsMax) return false;
  capnp::SegmentArrayMessageReader reader(segments);
  const auto message = reader.getRoot<capnp::rpc::Message>();
  if (message.isFinish()) return true;
  return message.isReturn() && message.getReturn().isResults() &&
         message.getReturn().getResults().getContent().targetSize().wordCount == 0;
}

// An unauthenticated client gets no more of the RPC protocol than it needs to call PeerService. With promises that
// resolve to themselves, for instance, it could make the library keep memory for ever.
bool is_allowed_unauthenticated(capnp::rpc::Message::Reader message) {
  if (!message.isCall()) return message.isBootstrap() || message.isFinish() || message.isRelease();
  const auto receivers = message.getCall().getParams().getCapTable();
  return message.getCall().getSendResultsTo().isCaller() &&
         (receivers.size() == 0 || (receivers.size() == 1 && receivers[0].isSenderHosted()));
}

}  // namespace

PeerStream::PeerStream(FileDescriptor socket, kj::UnixEventPort& port, Side side, std::unique_ptr<TlsSession> tls)
    : StreamSocket(std::move(socket), port),
      next_tls_(std::move(tls)),
      awaits_handshake_(next_tls_ != nullptr),
      is_unauthenticated_(side == Side::callee),
      preface_remaining_(side == Side::callee ? kConnectionPreface.size() : 0),
      message_size_max_(limits::kUnauthenticatedPeerSizeMax),
      received_max_(limits::kUnauthenticatedPeerSizeMax) {
  if (side == Side::caller) written_.append({kConnectionPreface.data(), kConnectionPreface.size()});
  if (awaits_handshake_ && !written_.empty()) output().push({{}, written_.freeze(), {}});
}

// --- TLS

// The callee's host has seen the whole connection preface before it gave the connection away.
PeerStream::Handshake PeerStream::exchange_preface() {
  if (std::exchange(preface_remaining_, 0) != 0) {
    std::array<uint8_t, kConnectionPreface.size()> first{};
    return read(first).size == first.size() && first == kConnectionPreface ? Handshake::done : Handshake::failed;
  }
  const OutputQueue::State state = send(kSendMax).state;
  if (state == OutputQueue::State::broken) return Handshake::failed;
  return state == OutputQueue::State::empty ? Handshake::done : Handshake::waits;
}

PeerStream::Handshake PeerStream::advance_handshake() {
  has_socket_event_ = false;
  if (next_tls_ != nullptr) {
    if (const Handshake preface = exchange_preface(); preface != Handshake::done) return preface;
    encrypt(std::move(next_tls_));
  }
  return continue_handshake();
}

void PeerStream::start_messages() {
  awaits_handshake_ = false;
  became_ready();
}

std::string PeerStream::failure() const {
  if (tls() != nullptr && !tls()->error().empty()) return "TLS: " + tls()->error();
  return error() == 0 ? "" : std::strerror(error());
}

void PeerStream::raise_size_limits(size_t message_size_max) {
  // Cap'n Proto adds an envelope to each message. This leaves room for it.
  message_size_max_ = message_size_max + limits::kUnauthenticatedPeerSizeMax;
  received_max_ = SIZE_MAX;
  is_unauthenticated_ = false;
}

// --- Writing

void PeerStream::flush(Instant now) {
  if (awaits_handshake_) return;
  if (!written_.empty() && !has_urgent_ && ack_flush_deadline_ == Instant::never()) {
    ack_flush_deadline_ = now + kAckDelay;
  }
  if (has_urgent_ || now >= ack_flush_deadline_) {
    if (!written_.empty()) output().push({{}, written_.freeze(), {}});
    has_urgent_ = false;
    ack_flush_deadline_ = Instant::never();
  }
  if (can_send()) is_broken_ = send(kSendMax).state == OutputQueue::State::broken;  // the reader will report it
}

kj::Promise<void> PeerStream::writeMessage(kj::ArrayPtr<const int>,
                                           kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  has_urgent_ |= !is_rpc_ack(segments);
  append_number(written_, segments.size() - 1);
  for (const auto& segment : segments) append_number(written_, segment.size());
  if (segments.size() % 2 == 0) append_number(written_, 0);
  for (const auto& segment : segments) {
    const auto bytes = segment.asBytes();
    if (!send_zero_copy(bytes)) written_.append({bytes.begin(), bytes.size()});
  }
  return kj::READY_NOW;
}

void PeerStream::add_zero_copy_buffers(std::vector<Bytes> bytes) {
  for (Bytes& one : bytes) zero_copy_buffers_.push_back(std::move(one));
}

// Whether the segment is one of the zero-copy buffers. Those before it belonged to messages that were never written.
bool PeerStream::send_zero_copy(kj::ArrayPtr<const kj::byte> segment) {
  const auto found = std::ranges::find(zero_copy_buffers_, segment.begin(), &Bytes::data);
  if (found == zero_copy_buffers_.end()) return false;
  const size_t size = found->size();
  if (!written_.empty()) output().push({{}, written_.freeze(), {}});
  output().push({{}, std::move(*found), {}});
  zero_copy_buffers_.erase(zero_copy_buffers_.begin(), found + 1);
  std::fill_n(written_.extend(segment.size() - size), segment.size() - size, uint8_t{0});  // up to the next word
  return true;
}

kj::Promise<void> PeerStream::writeMessages(
    kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
  for (const auto& segments : messages) (void)writeMessage(nullptr, segments);
  return kj::READY_NOW;
}

// --- Reading

kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> PeerStream::tryReadMessage(kj::ArrayPtr<kj::AutoCloseFd>,
                                                                              capnp::ReaderOptions options,
                                                                              kj::ArrayPtr<capnp::word>) {
  return read_next(options);
}

kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> PeerStream::read_next(capnp::ReaderOptions options) {
  while (true) {
    KJ_IF_MAYBE (message, take_message(options)) {
      return kj::Maybe<capnp::MessageReaderAndFds>(capnp::MessageReaderAndFds{kj::mv(*message), nullptr});
    }
    if (awaits_handshake_ || !readable()) {
      auto more = kj::newPromiseAndFulfiller<void>();
      reader_ = kj::mv(more.fulfiller);
      return more.promise.then([this, options] { return read_next(options); });
    }
    compact_input();
    const size_t size = input_.size();
    const size_t space = next_read_size();
    const Read got = read({input_.extend(space), space});
    input_.resize(size + got.size);
    if (got.ended) {
      if (unread().empty() && error() == 0) return kj::Maybe<capnp::MessageReaderAndFds>(nullptr);
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection broke", error()));
    }
    if (got.size > received_max_)
      kj::throwFatalException(KJ_EXCEPTION(FAILED, "an unauthenticated client sends too much"));
    if (received_max_ != SIZE_MAX) received_max_ -= got.size;
  }
}

void PeerStream::became_ready() {
  has_socket_event_ = true;
  if (awaits_handshake_ || !readable()) return;
  KJ_IF_MAYBE (reader, reader_) {
    (*reader)->fulfill();
    reader_ = nullptr;
  }
}

void PeerStream::take(size_t size) {
  taken_ += size;
  if (taken_ < input_.size()) return;
  taken_ = 0;
  input_.clear();
  if (input_.capacity() > kRetainedBufferMax) input_ = BytesBuffer();
}

// A message of a known node gets a buffer that it fills exactly, if it is large. For unauthenticated clients the buffer
// grows with what has come, never with the size that a header claims.
size_t PeerStream::next_read_size() {
  const size_t size = input_.size();
  const size_t next = received_max_ == SIZE_MAX ? next_size() : 0;
  if (next <= kReadMin) return std::max(kReadMin, size);
  input_.reserve(next);
  return next - size;
}

// What was used up goes before the buffer grows.
void PeerStream::compact_input() {
  if (taken_ == 0) return;
  const BytesView rest = unread();
  std::memmove(input_.data(), rest.data(), rest.size());
  input_.resize(rest.size());
  taken_ = 0;
}

// The size of the message that comes next. 0: too little of it is here to know.
size_t PeerStream::next_size() const {
  const BytesView bytes = unread();
  if (bytes.size() < sizeof(capnp::word)) return 0;
  KJ_REQUIRE(number_at(bytes, 0) < kSegmentsMax, "a message has too many segments");
  const size_t segment_count = size_t{number_at(bytes, 0)} + 1;
  const size_t table = table_size(segment_count);
  if (bytes.size() < table) return 0;
  size_t size = table;
  for (size_t i = 1; i <= segment_count; ++i) size += size_t{number_at(bytes, i)} * sizeof(capnp::word);
  KJ_REQUIRE(size <= message_size_max_, "a message is too large", size);
  return size;
}

kj::Maybe<kj::Own<capnp::MessageReader>> PeerStream::take_message(capnp::ReaderOptions options) {
  if (preface_remaining_ != 0) {
    if (unread().size() < preface_remaining_) return nullptr;
    KJ_REQUIRE(unread().first(preface_remaining_) == BytesView(kConnectionPreface.data(), kConnectionPreface.size()));
    take(preface_remaining_);
    preface_remaining_ = 0;
  }
  const size_t size = next_size();
  if (size == 0 || unread().size() < size) return nullptr;
  const bool is_alone = size > kReadMin && taken_ == 0 && input_.size() == size;
  Bytes message = is_alone ? input_.freeze() : Bytes::copy_of(unread().first(size));
  if (!is_alone) take(size);
  // A reader counts what it follows, so that a small message cannot name the same bytes again and again.
  options.traversalLimitInWords = 4 * size / sizeof(capnp::word) + kSegmentsMax;
  kj::Own<capnp::MessageReader> reader = kj::heap<RetainedMessage>(std::move(message), memory_, options);
  KJ_REQUIRE(!is_unauthenticated_ || is_allowed_unauthenticated(reader->getRoot<capnp::rpc::Message>()),
             "not allowed before authentication");
  return reader;
}

}  // namespace ottla
