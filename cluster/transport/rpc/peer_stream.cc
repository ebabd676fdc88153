#include "cluster/transport/rpc/peer_stream.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include <algorithm>
#include <cstring>

#include "cluster/transport/net/peer_transport.h"
#include "core/foundation/model/limits/peers.h"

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

// Stands in the place of the number of segments.
constexpr uint32_t kOneWayMarker = UINT32_MAX;

// Reads a message in place, and keeps its bytes.
class RetainedMessage final : public capnp::FlatArrayMessageReader {
 public:
  RetainedMessage(Bytes message, capnp::ReaderOptions options)
      : FlatArrayMessageReader(
            kj::arrayPtr(reinterpret_cast<const capnp::word*>(message.data()), message.size() / sizeof(capnp::word)),
            options),
        bytes_(std::move(message)) {}

 private:
  const Bytes bytes_;
};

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

PeerStream::PeerStream(FileDescriptor socket, kj::UnixEventPort& port, Side side, std::unique_ptr<TlsSession> tls,
                       BlockPool& blocks, Observer& observer)
    : StreamSocket(std::move(socket), port),
      blocks_(blocks),
      observer_(observer),
      next_tls_(std::move(tls)),
      awaits_handshake_(next_tls_ != nullptr),
      is_unauthenticated_(side == Side::callee),
      preface_remaining_(side == Side::callee ? kConnectionPreface.size() : 0),
      message_size_max_(limits::kUnauthenticatedPeerSizeMax),
      received_max_(limits::kUnauthenticatedPeerSizeMax) {
  if (side == Side::caller) written_.append({kConnectionPreface.data(), kConnectionPreface.size()});
  if (awaits_handshake_) push_output(written_.freeze());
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
    push_output(written_.freeze());
    has_urgent_ = false;
    ack_flush_deadline_ = Instant::never();
  }
  if (!can_send()) return;
  is_broken_ = send(kSendMax).state == OutputQueue::State::broken;  // the reader will report it
}

void PeerStream::push_output(Bytes bytes) { output().push({{}, std::move(bytes), {}}); }

void PeerStream::write_segments(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  append_number(written_, segments.size() - 1);
  for (const auto& segment : segments) append_number(written_, segment.size());
  if (segments.size() % 2 == 0) append_number(written_, 0);
  for (const auto& segment : segments) written_.append({segment.asBytes().begin(), segment.asBytes().size()});
  observer_.on_work();
}

kj::Promise<void> PeerStream::writeMessage(kj::ArrayPtr<const int>,
                                           kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  has_urgent_ |= !is_rpc_ack(segments);
  written_.reserve(kWriteBufferMin);
  capnp::SegmentArrayMessageReader reader(segments);
  const auto message = reader.getRoot<capnp::rpc::Message>();
  const bool has_exception = message.isAbort() || (message.isReturn() && message.getReturn().isException());
  if (!has_exception) {
    write_segments(segments);
    return kj::READY_NOW;
  }
  // The text of an exception may have addresses and source paths, and no node reads it. Replacing it zeroes its bytes.
  capnp::MallocMessageBuilder copy;
  copy.setRoot(message);
  auto root = copy.getRoot<capnp::rpc::Message>();
  auto exception = root.isAbort() ? root.initAbort() : root.getReturn().initException();
  exception.setType((message.isAbort() ? message.getAbort() : message.getReturn().getException()).getType());
  exception.setReason("refused");
  write_segments(copy.getSegmentsForOutput());
  return kj::READY_NOW;
}

void PeerStream::write_one_way(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments,
                               std::span<const Bytes> batches) {
  static constexpr uint8_t kZeros[sizeof(capnp::word)] = {};
  size_t size = capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word);
  for (const Bytes& batch : batches) size += batch.size();
  const BytesView padding(kZeros, (sizeof(kZeros) - size % sizeof(kZeros)) % sizeof(kZeros));
  has_urgent_ = true;
  written_.reserve(kWriteBufferMin);
  append_number(written_, kOneWayMarker);
  append_number(written_, (size + padding.size()) / sizeof(capnp::word));
  write_segments(segments);
  for (const Bytes& batch : batches) {
    if (batch.size() <= kCopiedSizeMax) {
      written_.append(batch);
      continue;
    }
    push_output(written_.freeze());
    push_output(batch);
  }
  written_.empty() ? push_output(Bytes::of_static(padding)) : written_.append(padding);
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
  if (const size_t size = receive_messages(); size != 0) {
    return kj::Maybe<capnp::MessageReaderAndFds>(capnp::MessageReaderAndFds{take_message(size, options), nullptr});
  }
  if (has_ended_) {
    if (input_.size() == 0 && error() == 0) return kj::Maybe<capnp::MessageReaderAndFds>(nullptr);
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection broke", error()));
  }
  auto more = kj::newPromiseAndFulfiller<void>();
  reader_ = kj::mv(more.fulfiller);
  return more.promise.then([this, options] { return read_next(options); });
}

size_t PeerStream::receive_messages() {
  while (!awaits_handshake_) {
    const size_t size = next_size();
    if (size != 0 && size <= input_.size()) {
      if (number_at(input_.view(), 0) != kOneWayMarker) return size;
      expected_size_ = std::min(std::max(size, expected_size_ - expected_size_ / 8), kExpectedSizeMax);
      observer_.on_one_way_message(input_.take(sizeof(capnp::word), size - sizeof(capnp::word), blocks_));
      continue;
    }
    if (has_ended_ || !readable()) break;
    make_room(size);
    const Read got = read(input_.free_space());
    has_ended_ = got.ended;
    KJ_REQUIRE(got.cost <= received_max_, "an unauthenticated client sent too much data");
    if (received_max_ != SIZE_MAX) received_max_ -= got.cost;
    if (got.size != 0) input_.received(got.size);
  }
  input_.release_if_empty();
  return 0;
}

// This runs in a promise of the socket, which a read would replace. So the owner reads in its turn.
void PeerStream::became_ready() {
  has_socket_event_ = true;
  if (has_work()) observer_.on_work();
}

// The reader of the RPC is woken only for what concerns it.
void PeerStream::read_input() {
  if (!wants_input()) return;
  KJ_IF_MAYBE (reader, reader_) {
    size_t size = 0;
    auto failure = kj::runCatchingExceptions([&] { size = receive_messages(); });
    KJ_IF_MAYBE (exception, failure) {
      (*reader)->reject(kj::mv(*exception));
    } else if (size != 0 || has_ended_) {
      (*reader)->fulfill();
    } else {
      return;
    }
    reader_ = nullptr;
  }
}

// A message of a known node gets a block that it fits into. For unauthenticated clients the block grows with what has
// come, never with the size that a header claims.
void PeerStream::make_room(size_t next) {
  const size_t size = input_.size();
  const bool is_known = next != 0 && received_max_ == SIZE_MAX;
  if (input_.free_size() >= (is_known ? next - size : kReadMin / 4)) return;
  input_.move_to(std::max({kReadMin, expected_size_ + 1, is_known ? next : 2 * size}), blocks_);
}

// The size of the message that comes next. 0: too little of it is here to know.
size_t PeerStream::next_size() {
  if (preface_remaining_ != 0) {
    if (input_.size() < preface_remaining_) return 0;
    const Bytes preface = input_.take(0, std::exchange(preface_remaining_, 0), blocks_);
    KJ_REQUIRE(preface.view() == BytesView(kConnectionPreface.data(), kConnectionPreface.size()));
  }
  const BytesView bytes = input_.view();
  if (bytes.size() < sizeof(capnp::word)) return 0;
  const bool is_one_way = number_at(bytes, 0) == kOneWayMarker && !is_unauthenticated_;
  KJ_REQUIRE(is_one_way || number_at(bytes, 0) < kSegmentsMax, "a message has too many segments");
  const size_t segment_count = is_one_way ? 1 : size_t{number_at(bytes, 0)} + 1;
  const size_t table = table_size(segment_count);
  if (bytes.size() < table) return 0;
  size_t size = table;
  for (size_t i = 1; i <= segment_count; ++i) size += size_t{number_at(bytes, i)} * sizeof(capnp::word);
  KJ_REQUIRE(size <= message_size_max_, "a message is too large", size);
  return size;
}

kj::Own<capnp::MessageReader> PeerStream::take_message(size_t size, capnp::ReaderOptions options) {
  // A reader counts what it follows, so that a small message cannot name the same bytes again and again.
  options.traversalLimitInWords = 4 * size / sizeof(capnp::word) + kSegmentsMax;
  kj::Own<capnp::MessageReader> reader = kj::heap<RetainedMessage>(input_.take(0, size, blocks_), options);
  KJ_REQUIRE(!is_unauthenticated_ || is_allowed_unauthenticated(reader->getRoot<capnp::rpc::Message>()),
             "not allowed before authentication");
  return reader;
}

}  // namespace ottla
