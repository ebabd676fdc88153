#include "core/broker/connection/connection.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/endian.h"
#include "core/broker/connection/connections.h"
#include "core/broker/metrics.h"
#include "core/model/limits.h"
#include "core/wire/frame.h"

namespace ottla {
namespace {

constexpr size_t kKeyAndVersion = sizeof(int16_t) + sizeof(wire::Version);

}  // namespace

// --- Receiving

// Receives into the rest of the present block if that is large enough. Otherwise the bytes of an unfinished frame move
// to a larger block.
std::span<uint8_t> Connection::room() {
  if (!open_ || stop_reading_) return {};
  constexpr size_t kRoomMin = limits::kFrameCopiedMax;
  const size_t size = receive_.size();
  size_t frame_left = 0;
  if (size >= wire::kFramePrefixSize) {
    const auto frame = wire::frame_size(receive_.view(), frame_size_max());
    if (frame.ok() && frame->has_value() && **frame + wire::kFramePrefixSize > size) {
      frame_left = **frame + wire::kFramePrefixSize - size;
    }
  }
  if (receive_.room_size() >= kRoomMin || (receive_.room_size() > 0 && receive_.room_size() >= frame_left)) {
    return receive_.room();
  }

  size_t capacity = std::max(limits::kReceiveBufferMin, 2 * size);
  if (proven_ && all_.received_capacity_ < limits::kReceiveBuffersExpectedMax) {
    capacity = std::max(capacity, std::min(last_frame_size_, limits::kReceiveBufferExpectedMax));
  }
  if (frame_left > 0 && size > 0) capacity = std::min(capacity, std::max(size + frame_left, limits::kReceiveBufferMin));
  if (!proven_ && !header_checked_) capacity = std::min(capacity, limits::kReceivedBeforeHeaderMax);
  OTTLA_ASSERT(capacity > size, capacity, size);
  receive_.move_to(capacity, all_.blocks_);
  count_receive_buffer();
  return receive_.room();
}

void Connection::received(size_t size) {
  receive_.received(size);
  all_.moved_now(*this);
  if (!open_) return;
  process();
}

void Connection::process() {
  if (processing_) return;
  processing_ = true;
  while (open_ && begin_next()) {
  }
  processing_ = false;
  if (!open_) receive_.clear();
  update_reading();
  touch();
}

// A bad frame is refused as early as possible: by its size after four bytes, by its API and version after eight, and by
// its header before more memory is spent on it.
bool Connection::check_header_so_far(BytesView frame) {
  if (header_checked_ || frame.size() < kKeyAndVersion) return true;
  const auto key = load_be<int16_t>(frame.data());
  const auto version = load_be<wire::Version>(frame.data() + sizeof key);
  const ServedApi* served = all_.requests_.find(key);
  if (served == nullptr || !served->takes(version)) {
    fail("an API or version that is not served");
    return false;
  }
  if (frame.size() + wire::kFramePrefixSize < limits::kReceivedBeforeHeaderMax) return true;
  wire::RequestHeader header;
  if (!wire::decode_request_header(frame, header).ok()) {
    fail("a malformed or too large header");
    return false;
  }
  header_checked_ = true;
  return true;
}

bool Connection::begin_next() {
  if (has_failed_login_) {
    blocked_ = true;
    return false;
  }
  const auto size = wire::frame_size(receive_.view(), frame_size_max());
  if (!size.ok()) {
    fail("a frame of a size that is not allowed");
    return false;
  }
  blocked_ = false;
  if (!size->has_value()) return false;
  const BytesView rest = receive_.view().from(wire::kFramePrefixSize);
  const BytesView so_far = rest.first(std::min(rest.size(), **size));
  if (login_ != nullptr && login_->takes_bare_messages()) {
    blocked_ = in_flight() > 0 || login_->waits();
    if (blocked_ || so_far.size() < **size) return false;
    take_bare_message(**size);
    return open_;
  }
  if (so_far.size() < **size) {
    check_header_so_far(so_far);
    return false;
  }
  if (so_far.size() < kKeyAndVersion) {
    fail("a frame without a header");
    return false;
  }
  const auto key = load_be<int16_t>(so_far.data());
  const ServedApi* served = all_.requests_.find(key);
  if (served == nullptr || !served->takes(load_be<wire::Version>(so_far.data() + sizeof key))) {
    fail("an API or version that is not served");
    return false;
  }
  if (login_ != nullptr && !SaslAuthenticator::may_ask(key)) {
    fail("a request before the login");
    return false;
  }
  if (!may_begin(*served)) {
    blocked_ = true;
    return false;
  }
  if (login_ != nullptr && !login_->count_request()) {
    fail("too many requests before the login");
    return false;
  }

  RequestPool::Start start;
  start.frame = receive_.take(wire::kFramePrefixSize, **size, all_.blocks_);
  header_checked_ = false;
  last_frame_size_ = **size + wire::kFramePrefixSize;
  const auto body = wire::decode_request_header(start.frame, start.header);
  if (!body.ok()) {
    fail("a malformed header");
    return false;
  }
  proven_ = true;
  start.owner = shared_from_this();
  start.api = &served->api();
  start.body = *body;
  start.received = all_.now_;
  start.place = first_place_ + in_flight();
  slots_.push_back(all_.take_slot());
  ++all_.in_flight_;
  last_api_key_ = key;
  alone_ = served->order == ApiOrder::alone;
  if (all_.metrics_ != nullptr) all_.metrics_->request(key, last_frame_size_);
  all_.requests_.begin(*served, all_.request_pool_.take(std::move(start)));
  return true;
}

// The answer has its size in front, as the message has.
void Connection::take_bare_message(size_t size) {
  const Bytes message = receive_.take(wire::kFramePrefixSize, size, all_.blocks_);
  login_->take(message.view().text(), [this](const SaslStep& step) {
    if (step.outcome != SaslStep::Outcome::refused) {
      const size_t begin = wire::begin_frame(out_);
      out_.append(BytesView::of(step.answer));
      wire::end_frame(out_, begin, 0);
    }
    touch();
    if (step.outcome != SaslStep::Outcome::goes_on) end_login(step);
  });
}

// A user that changes its own password must hear that this has worked.
void Connection::log_out() {
  constexpr int16_t kAlterUserScramCredentials = 51;
  is_logged_out_ = true;
  if (in_flight() == 0 || last_api_key_ != kAlterUserScramCredentials) close("its user's password has changed");
}

size_t Connection::frame_size_max() const {
  const size_t most = all_.options_.frame_size_max;
  return login_ == nullptr ? most : std::min(most, all_.options_.frame_size_before_login_max);
}

void Connection::end_login(const SaslStep& step) {
  if (!open_) return;
  const std::shared_ptr<SaslAuthenticator> login = login_;
  all_.login_ended(*this, *login, step);
  if (step.outcome == SaslStep::Outcome::done) {
    principal_ = {"User", std::string(login->user())};
    has_logged_in_ = true;
    login_.reset();
  } else if (all_.options_.failed_login_delay == Duration()) {
    close("a refused login");
  } else {
    // The connection stays in the lobby, so the limits for unknown clients hold for it meanwhile.
    has_failed_login_ = true;
    all_.failed_logins_.emplace_back(all_.now_ + std::min(all_.options_.failed_login_delay, Lobby::kStayMax), id_);
  }
}

bool Connection::may_begin(const ServedApi& api) const {
  if (!all_.running_ || held_ > 0 || in_flight() >= limits::kRequestsInFlightMax) return false;
  if (output_size() > limits::kOutputUnsentMax || is_logged_out_) return false;
  if (login_ != nullptr) return in_flight() == 0;
  return in_flight() == 0 || (!alone_ && api.order == ApiOrder::pipelined);
}

void Connection::let_go(RequestContext&) {
  OTTLA_ASSERT(held_ > 0);
  --held_;
  touch();
}

// --- Answering

void Connection::respond(RequestContext& context, const Answer& answer) {
  if (context.holding_) context.let_connection_go();
  if (!open_) return;
  const uint64_t place = context.start_.place - first_place_;
  OTTLA_ASSERT(place < in_flight(), place, in_flight());
  Slot& slot = *slots_[first_slot_ + place];
  OTTLA_ASSERT(!slot.answered);
  const bool first = place == 0;
  if (!first && answer.message != nullptr) slot.out = all_.blocks_.buffer(BlockPool::kSizes[0]);
  if (!encode(context, answer, first ? out_ : slot.out, first ? gaps_ : slot.gaps)) return;
  slot.answered = true;
  slot.size = slot.out.size();
  for (const AnswerGap& gap : slot.gaps) slot.size += gap.size();
  waiting_size_ += slot.size;
  if (first) give_out_answered();
  if (is_logged_out_) log_out();
  touch();
}

bool Connection::encode(RequestContext& context, const Answer& answer, BytesBuffer& out, std::vector<AnswerGap>& gaps) {
  if (out.capacity() == 0) out = all_.blocks_.buffer(out_expected_);
  const size_t size_before = out.size();
  const size_t gaps_before = gaps.size();
  if (!all_.encoder_.encode(context, answer, out, gaps)) {
    fail("an answer that the request's version cannot express");
    return false;
  }
  size_t size = out.size() - size_before;
  for (size_t i = gaps_before; i < gaps.size(); ++i) size += gaps[i].size();
  if (&out == &out_) gap_bytes_ += size - (out.size() - size_before);
  if (all_.metrics_ != nullptr) all_.metrics_->answered(context.header().api_key, context.received(), size);
  return true;
}

// The first request was answered into out_. The requests after it may have been answered before, and follow now.
void Connection::give_out_answered() {
  while (in_flight() > 0 && slots_[first_slot_]->answered) {
    Slot* slot = slots_[first_slot_];
    if (!slot->out.empty()) {
      const size_t begin = out_.size();
      if (out_.capacity() == 0) out_ = all_.blocks_.buffer(out_expected_);
      out_.append(slot->out.view());
      for (AnswerGap& gap : slot->gaps) {
        gap_bytes_ += gap.size();
        gap.position += begin;
        gaps_.push_back(std::move(gap));
      }
    }
    waiting_size_ -= slot->size;
    all_.give_back(slot);
    --all_.in_flight_;
    ++first_slot_;
    ++first_place_;
  }
  if (in_flight() == 0) {
    slots_.clear();
    first_slot_ = 0;
    alone_ = false;
  } else if (first_slot_ >= limits::kRequestsInFlightMax) {
    slots_.erase(slots_.begin(), slots_.begin() + static_cast<ptrdiff_t>(first_slot_));
    first_slot_ = 0;
  }
}

void Connection::flush(Effects& effects) {
  if (out_.empty() && gaps_.empty()) return;
  out_expected_ = std::min(out_.size(), BlockPool::kSizes[2]);
  const Bytes bytes = out_.freeze();
  size_t at = 0;
  for (AnswerGap& gap : gaps_) {
    if (gap.position > at) push(effects, {.connection = id_, .bytes = bytes.slice(at, gap.position - at), .slice = {}});
    push(effects, {.connection = id_, .bytes = std::move(gap.bytes), .slice = std::move(gap.slice)});
    at = gap.position;
  }
  if (at < bytes.size()) push(effects, {.connection = id_, .bytes = bytes.slice(at, bytes.size() - at), .slice = {}});
  gaps_.clear();
  gap_bytes_ = 0;
}

void Connection::push(Effects& effects, Output output) {
  unsent_ += output.size();
  all_.unsent_ += output.size();
  effects.outputs.push_back(std::move(output));
}

void Connection::sent(size_t size) {
  OTTLA_ASSERT(size <= unsent_, size, unsent_);
  unsent_ -= size;
  all_.unsent_ -= size;
  all_.moved_now(*this);
  if (blocked_ || stop_reading_) touch();
}

// --- Stopping, resuming, closing

// While requests can begin at once, everything is received. While a request is blocked, only half a small buffer is.
void Connection::update_reading() {
  if (!open_) return;
  const bool output_full = output_size() > limits::kOutputUnsentMax;
  stop_reading_ = output_full || (blocked_ && receive_.size() >= limits::kReceiveBufferMin / 2);
}

// Looks at the connection at the end of the turn: it may have output, a request that can begin, or a change of reading.
void Connection::touch() {
  if (std::exchange(touched_, true)) return;
  all_.touched_.push_back(shared_from_this());
}

void Connection::count_receive_buffer() {
  all_.received_capacity_ = all_.received_capacity_ - counted_capacity_ + receive_.capacity();
  counted_capacity_ = receive_.capacity();
}

void Connection::fail(std::string_view reason) {
  if (all_.metrics_ != nullptr) all_.metrics_->frame_refused();
  close(reason);
}

void Connection::close(std::string_view reason) {
  if (!open_) return;
  all_.sink_.debug("closed a connection", {{"client", host_}, {"reason", reason}});
  closing_ = true;
  touch();
  forget();
}

void Connection::forget() {
  if (!open_) return;
  open_ = false;
  for (size_t i = first_slot_; i < slots_.size(); ++i) all_.give_back(slots_[i]);
  all_.in_flight_ -= in_flight();
  waiting_size_ = 0;
  slots_.clear();
  first_slot_ = 0;
  if (!processing_) receive_.clear();
  count_receive_buffer();
  if (login_ != nullptr) all_.lobby_.leave(id_);
  login_.reset();  // it may hold a request, which holds this connection
  all_.unlink(*this);
}

}  // namespace ottla
