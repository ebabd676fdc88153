#include "core/broker/connection/connection.h"

#include <algorithm>
#include <utility>

#include "core/broker/connection/connections.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/wire/frame.h"

namespace ottla {
namespace {

constexpr size_t kKeyAndVersion = sizeof(int16_t) + sizeof(wire::Version);

// These costs are in units of TurnBudget. Requests and responses are decoded and encoded in one piece, so their size is
// a measure of that work. The size of a Produce request is not charged here, because its handler charges for the
// records.
constexpr int64_t kCostOfRequest = 4;
constexpr int64_t kCostOfResponse = 3;
constexpr size_t kDecodedPerUnit = 64;
constexpr size_t kEncodedPerUnit = 256;
constexpr int16_t kProduceKey = 0;
// A connection may re-authenticate at most once in this interval.
constexpr Duration kReauthenticationInterval = Duration::from_s(1);

constexpr size_t kConnectionSize = 2 * limits::kKiB;
// This estimate for a TLS session includes a partly received TLS record.
constexpr size_t kTlsSessionSize = 32 * limits::kKiB;
// The host buffers up to this many encrypted bytes while the socket is full.
constexpr size_t kTlsWriteSize = 64 * limits::kKiB;

}  // namespace

// Clients that have not authenticated count as one user, because they can have any number of addresses.
Connection::Connection(Connections& all, ConnectionId id, ListenerId listener, std::string host, Principal principal,
                       bool requires_sasl, bool is_encrypted)
    : all_(all),
      id_(id),
      listener_(listener),
      host_(std::move(host)),
      principal_(std::move(principal)),
      authenticator_(requires_sasl ? std::make_shared<SaslAuthenticator>(host_) : nullptr),
      user_(&all.memory_.join(requires_sasl ? "unauthenticated" : principal_.account_name(host_))),
      memory_(&user_->memory),
      idle_memory_(&user_->idle),
      fixed_size_(kConnectionSize + (is_encrypted ? kTlsSessionSize : 0)),
      is_encrypted_(is_encrypted),
      authentication_(requires_sasl ? Authentication::pending : Authentication::not_required) {
  count_idle_memory();
}

Connection::~Connection() {
  memory_.set_parent(nullptr);
  idle_memory_.set_parent(nullptr);
  all_.memory_.leave(*user_);
}

// --- Receiving

// Receives into the rest of the present block if that is large enough. Otherwise the bytes of an unfinished frame move
// to a larger block.
std::span<uint8_t> Connection::free_space() {
  if (!open() || is_paused()) return {};
  constexpr size_t kFreeSizeMin = limits::kFrameCopiedMax;
  const size_t size = receive_.size();
  size_t frame_left = 0;
  if (size >= wire::kFramePrefixSize) {
    const auto frame = wire::frame_size(receive_.view(), frame_size_max());
    if (frame.ok() && frame->has_value() && **frame + wire::kFramePrefixSize > size) {
      frame_left = **frame + wire::kFramePrefixSize - size;
    }
  }
  const size_t whole = size + frame_left;
  const bool reads_ahead = all_.may_read_ahead();
  const bool has_space =
      receive_.free_size() >= kFreeSizeMin || (receive_.free_size() > 0 && receive_.free_size() >= frame_left);
  if (has_space && reads_ahead) return receive_.free_space();
  if (frame_left > 0 && whole > std::max(admitted_size_, limits::kReceiveBufferMin) && !admit_frame(whole)) return {};

  if (!has_space) {
    // The receive buffer doubles, but grows straight to the frame's size once it holds a quarter of a large frame. So
    // no step copies more than half of the frame.
    size_t capacity = std::max(limits::kReceiveBufferMin,
                               size > limits::kMiB && whole <= 4 * size ? std::max(whole, 2 * size) : 2 * size);
    if (reads_ahead || admitted_size_ > 0)
      capacity = std::max(capacity, std::min(last_frame_size_, limits::kReceiveBufferExpectedMax));
    if (frame_left > 0) capacity = std::min(capacity, std::max(whole, limits::kReceiveBufferMin));
    if (header_ == Header::first_unchecked) capacity = std::min(capacity, limits::kReceivedBeforeHeaderMax);
    OTTLA_ASSERT(capacity > size, capacity, size);
    receive_.move_to(capacity, all_.blocks_);
    // The memory of a large receive buffer is counted at once. A small one is counted at the end of the turn.
    if (capacity > limits::kReceiveBufferMin) count_memory();
  }
  if (reads_ahead) return receive_.free_space();
  // While memory is scarce, little is read beyond the current frame. If the next frame has to wait for memory, its
  // first bytes then fit into the smallest block.
  constexpr size_t kSmallRead = BlockPool::kSizes[0] - wire::kFramePrefixSize;
  return receive_.free_space().first(std::min(receive_.free_size(), std::max(frame_left, kSmallRead)));
}

bool Connection::admit_frame(size_t size) {
  const size_t block_size = BlockPool::capacity_for(size);
  // Unauthenticated clients never wait for memory, and are disconnected if they hold too much. So they cannot make
  // memory scarce or cause other connections to be evicted.
  if (authenticator_ != nullptr && user_->busy_size() + block_size > all_.memory_.size_max() / 8) {
    close_for_memory();
    return false;
  }
  if (authenticator_ != nullptr || all_.memory_.admit(*user_, id_, block_size, all_.now_)) {
    admitted_size_ = block_size;
    count_memory();
    return true;
  }
  report_limit(all_.sink_, Limit::request_memory, user_->name, all_.memory_.half());
  awaited_size_ = block_size;
  receive_.shrink(all_.blocks_);
  count_idle_memory();
  update_reading();
  touch();
  return false;
}

void Connection::received(size_t size) {
  receive_.received(size);
  all_.mark_active(*this);
  if (!open()) return;
  process();
}

void Connection::process() {
  if (processing_) return;
  processing_ = true;
  while (open() && begin_next()) {
  }
  processing_ = false;
  if (!open()) {
    receive_.clear();
    count_memory();
  }
  update_reading();
  touch();
}

// A bad frame is refused as early as possible: by its size after four bytes, by its API and version after eight, and by
// its header before more memory is spent on it.
bool Connection::check_header_so_far(BytesView frame) {
  if (header_ == Header::valid || frame.size() < kKeyAndVersion) return true;
  if (find_served(frame) == nullptr) return false;
  if (frame.size() + wire::kFramePrefixSize < limits::kReceivedBeforeHeaderMax) return true;
  wire::RequestHeader header;
  if (!wire::decode_request_header(frame, header).ok()) {
    reject(frame, "a malformed or oversized header");
    return false;
  }
  header_ = Header::valid;
  return true;
}

const SupportedApi* Connection::find_served(BytesView frame) {
  const auto key = load_be<int16_t>(frame.data());
  const SupportedApi* served = all_.requests_.find(key);
  if (served == nullptr) {
    reject(frame, "an API that is not served");
    return nullptr;
  }
  if (served->takes(load_be<wire::Version>(frame.data() + sizeof key))) return served;
  const wire::Versions versions = served->api().versions();
  reject(frame, "a version that is not served", {{"min_version", versions.first}, {"max_version", versions.last}});
  return nullptr;
}

bool Connection::begin_next() {
  if (authentication_ == Authentication::failed) {
    blocked_ = true;
    return false;
  }
  const auto size = wire::frame_size(receive_.view(), frame_size_max());
  if (!size.ok()) {
    reject_size();
    return false;
  }
  blocked_ = false;
  if (!size->has_value()) return false;
  const BytesView rest = receive_.view().from(wire::kFramePrefixSize);
  const BytesView so_far = rest.first(std::min(rest.size(), **size));
  if (authenticator_ != nullptr && authenticator_->takes_raw_tokens()) {
    blocked_ = in_flight() > 0 || authenticator_->waits();
    if (blocked_ || so_far.size() < **size) return false;
    blocked_ = !all_.admit(*this);
    if (blocked_) return false;
    all_.budget_.spend(kCostOfRequest + static_cast<int64_t>(**size / kDecodedPerUnit));
    take_raw_token(**size);
    return open();
  }
  if (so_far.size() < **size) {
    check_header_so_far(so_far);
    return false;
  }
  if (so_far.size() < kKeyAndVersion) {
    fail("a frame without a header");
    return false;
  }
  const SupportedApi* served = find_served(so_far);
  if (served == nullptr) return false;
  const int16_t key = served->key;
  const auto version = load_be<wire::Version>(so_far.data() + sizeof key);
  if (authenticator_ != nullptr && !SaslAuthenticator::is_allowed_api(key)) {
    reject(so_far, "a request before authentication");
    return false;
  }
  if (!may_begin(*served) || !all_.admit(*this)) {
    blocked_ = true;
    return false;
  }
  if (session_end_ != Instant::never() && !check_session(key, version)) return false;
  if (authenticator_ != nullptr && !authenticator_->count_request()) {
    reject(so_far, "too many requests before authentication");
    return false;
  }
  if (all_.memory_.is_locked_out(*user_)) {
    close_for_memory();
    return false;
  }

  RequestPool::Start start;
  start.frame = receive_.take(wire::kFramePrefixSize, **size, all_.blocks_);
  header_ = Header::unchecked;
  admitted_size_ = 0;
  last_frame_size_ = **size + wire::kFramePrefixSize;
  const auto body = wire::decode_request_header(start.frame, start.header);
  if (!body.ok()) {
    reject(start.frame, "a malformed header");
    return false;
  }
  start.owner = shared_from_this();
  start.api = &served->api();
  start.body = *body;
  start.received = all_.now_;
  start.sequence = first_sequence_ + in_flight();
  slots_.emplace_back(all_.take_slot())->request_size = last_frame_size_;
  in_flight_size_ += last_frame_size_;
  ++all_.in_flight_;
  all_.has_abandoned_ |= is_half_closed;
  last_api_key_ = key;
  order_in_flight_ = served->order;
  if (all_.metrics_ != nullptr) all_.metrics_->request(key, last_frame_size_);
  RequestContextPtr context = all_.request_pool_.take(std::move(start));
  if (all_.quotas_.has_quotas() && !charge_request(*context)) return false;
  all_.requests_.begin(*served, std::move(context));
  all_.budget_.spend(kCostOfRequest + static_cast<int64_t>(key == kProduceKey ? 0 : **size / kDecodedPerUnit));
  return true;
}

// As in Kafka, an idle connection stays open after its SASL session has expired, because the Java client
// re-authenticates only when it has a request to send.
bool Connection::check_session(int16_t key, wire::Version version) {
  constexpr int16_t kSaslHandshakeKey = 17;
  if (authenticator_ != nullptr) return true;
  if (key == kSaslHandshakeKey && version > 0) {
    // No quota covers the work of an authentication, so re-authentications have their own rate limit.
    blocked_ = all_.now_ < next_reauthentication_;
    if (blocked_) {
      throttle_until(next_reauthentication_);
      return false;
    }
    next_reauthentication_ = all_.now_ + kReauthenticationInterval;
    authenticator_ = std::make_shared<SaslAuthenticator>(host_, principal_.name);
    return true;
  }
  if (all_.now_ < session_end_) return true;
  if (all_.metrics_ != nullptr) all_.metrics_->closed_expired();
  all_.log_authentication_failure(*this, principal_.name, "its session has expired, and it has not re-authenticated");
  close(LogLevel::debug, "its session has expired");
  return false;
}

// A raw SASL token has only a length prefix and no Kafka header, and so does the response.
void Connection::take_raw_token(size_t size) {
  const Bytes message = receive_.take(wire::kFramePrefixSize, size, all_.blocks_);
  admitted_size_ = 0;
  authenticator_->evaluate(message.view().text(), [this](const SaslStep& step) {
    if (step.outcome != SaslStep::Outcome::refused) {
      const size_t begin = wire::begin_frame(out_);
      out_.append(BytesView::of(step.response));
      wire::end_frame(out_, begin, 0);
    }
    touch();
    if (step.outcome != SaslStep::Outcome::in_progress) end_authentication(step);
  });
}

// A user that changes its own password must still get the response.
void Connection::revoke_session() {
  constexpr int16_t kAlterUserScramCredentials = 51;
  authentication_ = Authentication::revoked;
  if (in_flight() == 0 || last_api_key_ != kAlterUserScramCredentials) close("its user's password has changed");
}

std::optional<std::string_view> Connection::sasl_user() const {
  if (authentication_ == Authentication::not_required) return std::nullopt;
  const bool is_claimed = authentication_ == Authentication::pending || authentication_ == Authentication::failed;
  return is_claimed && authenticator_ != nullptr ? authenticator_->user() : std::string_view(principal_.name);
}

size_t Connection::frame_size_max() const {
  const size_t most = all_.frame_size_max_;
  return authenticator_ == nullptr ? most : std::min(most, all_.options_.unauthenticated_frame_size_max);
}

void Connection::end_authentication(const SaslStep& step) {
  if (!open()) return;
  const std::shared_ptr<SaslAuthenticator> authenticator = authenticator_;
  all_.authentication_ended(*this, *authenticator, step);
  if (step.outcome == SaslStep::Outcome::done) {
    if (authentication_ == Authentication::authenticated && all_.metrics_ != nullptr) all_.metrics_->reauthenticated();
    fixed_size_ = fixed_size_ - principal_.groups.size() + step.groups.size();
    principal_ = {"User", std::string(authenticator->user()), step.groups};
    session_end_ = step.lifetime ? all_.now_ + *step.lifetime : Instant::never();
    authentication_ = Authentication::authenticated;
    authenticator_.reset();
    ConnectionMemory::User& user = all_.memory_.join(principal_.account_name(host_));
    memory_.set_parent(&user.memory);
    idle_memory_.set_parent(&user.idle);
    all_.memory_.leave(*std::exchange(user_, &user));
    count_idle_memory();
    touch();
  } else if (all_.options_.failed_authentication_delay == Duration()) {
    close(LogLevel::debug, "authentication failed");
  } else {
    // Until the delayed failure is sent, the connection still counts against the limit on unauthenticated connections.
    authentication_ = Authentication::failed;
    all_.failed_authentications_.emplace_back(
        all_.now_ + std::min(all_.options_.failed_authentication_delay, PendingAuthentications::kTimeout), id_);
  }
}

bool Connection::may_begin(const SupportedApi& api) const {
  const bool is_small_produce = api.key == kProduceKey && in_flight_size_ < limits::kProducesInFlightSizeMax;
  const size_t in_flight_max = is_small_produce ? limits::kProducesInFlightMax : limits::kRequestsInFlightMax;
  if (!all_.running_ || mute_count_ > 0 || in_flight() >= in_flight_max) return false;
  if (output_size() > limits::kOutputUnsentMax || authentication_ == Authentication::revoked) return false;
  if (in_flight() == 0) return true;
  if (authenticator_ != nullptr || order_in_flight_ != ApiOrder::pipelined || api.order != ApiOrder::pipelined)
    return false;
  return !all_.memory_.is_scarce() || admitted_size_ > 0 || all_.memory_.is_within_part(*user_, 0);
}

void Connection::unmute(RequestContext&) {
  OTTLA_ASSERT(mute_count_ > 0);
  --mute_count_;
  touch();
}

// --- Quotas

// A client has no user until it has authenticated, so its few requests before that are not charged to any quota.
ClientThrottle* Connection::throttle(const RequestContext& context) {
  if (!all_.quotas_.has_quotas() || authenticator_ != nullptr) return nullptr;
  if (throttle_ == nullptr) throttle_ = std::make_unique<ClientThrottle>(all_.quotas_, principal_.name);
  return throttle_->select(context.client_id()) ? throttle_.get() : nullptr;
}

bool Connection::charge_request(const RequestContext& context) {
  if (throttle(context) == nullptr) return true;
  if (!throttle_->charge_request(context)) {
    close_for(context.header(), "its client is too far above its producer_byte_rate");
    return false;
  }
  throttle_until(throttle_->until());
  return true;
}

OutgoingResponse Connection::charge_response(const RequestContext& context, const OutgoingResponse& response) {
  if (throttle(context) == nullptr) return response;
  const OutgoingResponse charged = throttle_->charge_response(context, response);
  throttle_until(throttle_->until());
  return charged;
}

void Connection::throttle_until(Instant end) {
  if (throttled_until_) {
    all_.throttled_.erase({*std::exchange(throttled_until_, std::nullopt), id_});
    --mute_count_;
  }
  if (end <= all_.now_) return;
  throttled_until_ = end;
  all_.throttled_.emplace(end, id_);
  ++mute_count_;
}

// --- Responding

void Connection::respond(RequestContext& context, const OutgoingResponse& response) {
  if (context.mutes_) context.unmute_connection();
  if (!open()) return;
  const uint64_t index = context.start_.sequence - first_sequence_;
  OTTLA_ASSERT(index < in_flight(), index, in_flight());
  Slot& slot = *slots_[first_slot_ + index];
  OTTLA_ASSERT(!slot.responded);
  const bool first = index == 0;
  if (!first && response.message != nullptr) slot.out = all_.blocks_.buffer(BlockPool::kSizes[0]);
  const OutgoingResponse charged = all_.quotas_.has_quotas() ? charge_response(context, response) : response;
  if (!encode(context, charged, first ? out_ : slot.out, first ? gaps_ : slot.gaps)) return;
  slot.responded = true;
  slot.size = slot.out.size();
  slot.memory_size = slot.out.capacity();
  for (const ResponseGap& gap : slot.gaps) {
    slot.size += gap.size();
    slot.memory_size += gap.memory_size();
  }
  waiting_size_ += slot.size;
  waiting_memory_ += slot.memory_size;
  if (first) release_completed();
  // One event can answer thousands of requests, so the memory of a large response is counted now and not at the end of
  // the turn.
  if (out_.capacity() + waiting_memory_ > BlockPool::kSizes[2]) {
    count_memory();
    if (all_.memory_.is_exceeded() && user_->memory.size() > all_.memory_.half()) return close_for_memory();
  }
  if (authentication_ == Authentication::revoked) revoke_session();
  if (context.closes_) {
    close_for(context.header(), authenticator_ != nullptr
                                    ? "a request in the middle of a SASL exchange"
                                    : "this broker may be cut off from the cluster, so its client should ask another");
  }
  touch();
}

bool Connection::encode(RequestContext& context, const OutgoingResponse& response, BytesBuffer& out,
                        std::vector<ResponseGap>& gaps) {
  if (out.capacity() == 0) out = all_.blocks_.buffer(out_expected_);
  const size_t size_before = out.size();
  const size_t gaps_before = gaps.size();
  if (!all_.encoder_.encode(context, response, out, gaps)) {
    report_limit(all_.sink_, Limit::response_size, user_->name, all_.encoder_.size_max());
    fail("a response that is too large, or that the request's version cannot express", &context.header());
    if (out_.empty()) out_ = BytesBuffer();
    return false;
  }
  size_t size = out.size() - size_before;
  all_.budget_.spend(kCostOfResponse + static_cast<int64_t>(size / kEncodedPerUnit));
  for (size_t i = gaps_before; i < gaps.size(); ++i) size += gaps[i].size();
  if (&out == &out_) gap_bytes_ += size - (out.size() - size_before);
  const std::span<const int16_t> errors = all_.encoder_.error_codes();
  if (!errors.empty() || response.body_may_have_errors) all_.requests_.on_errors(context, errors, response.body);
  if (all_.metrics_ == nullptr) return true;
  all_.metrics_->responded(context.header().api_key, context.received(), size);
  all_.metrics_->count_errors(context.header().api_key, errors);
  return true;
}

// The response to the oldest request is already in out_. This appends the responses to later requests that were
// completed before it.
void Connection::release_completed() {
  while (in_flight() > 0 && slots_[first_slot_]->responded) {
    Slot* slot = slots_[first_slot_];
    if (!slot->out.empty()) {
      const size_t begin = out_.size();
      if (out_.capacity() == 0) out_ = all_.blocks_.buffer(out_expected_);
      out_.append(slot->out.view());
      for (ResponseGap& gap : slot->gaps) {
        gap_bytes_ += gap.size();
        gap.position += begin;
        gaps_.push_back(std::move(gap));
      }
    }
    in_flight_size_ -= slot->request_size;
    waiting_size_ -= slot->size;
    waiting_memory_ -= slot->memory_size;
    all_.release_to_pool(slot);
    --all_.in_flight_;
    ++first_slot_;
    ++first_sequence_;
  }
  if (in_flight() == 0) {
    slots_.clear();
    first_slot_ = 0;
    order_in_flight_ = ApiOrder::pipelined;
  } else if (first_slot_ >= limits::kRequestsInFlightMax) {
    slots_.erase(slots_.begin(), slots_.begin() + static_cast<ptrdiff_t>(first_slot_));
    first_slot_ = 0;
  }
}

void Connection::flush(ConnectionEffects& effects) {
  if (out_.empty() && gaps_.empty()) return;
  out_expected_ = std::min(out_.size(), BlockPool::kSizes[2]);
  unsent_memory_.newer += out_.capacity();
  const Bytes bytes = out_.freeze();
  size_t at = 0;
  for (ResponseGap& gap : gaps_) {
    unsent_memory_.newer += gap.memory_size();
    if (gap.position > at) push(effects, {.connection = id_, .bytes = bytes.slice(at, gap.position - at), .slice = {}});
    push(effects, {.connection = id_, .bytes = std::move(gap.bytes), .slice = std::move(gap.slice)});
    at = gap.position;
  }
  if (at < bytes.size()) push(effects, {.connection = id_, .bytes = bytes.slice(at, bytes.size() - at), .slice = {}});
  gaps_.clear();
  if (gaps_.capacity() > kGapsRetainedMax) gaps_ = decltype(gaps_)();
  gap_bytes_ = 0;
}

void Connection::push(ConnectionEffects& effects, Output output) {
  unsent_ += output.size();
  all_.unsent_ += output.size();
  effects.outputs.push_back(std::move(output));
}

void Connection::UnsentMemory::sent(size_t size, size_t unsent) {
  older_left -= std::min(older_left, size);
  if (older_left == 0) *this = {.older = unsent == 0 ? 0 : newer, .older_left = unsent};
}

void Connection::sent(size_t size) {
  OTTLA_ASSERT(size <= unsent_, size, unsent_);
  unsent_ -= size;
  all_.unsent_ -= size;
  unsent_memory_.sent(size, unsent_);
  count_memory();
  all_.mark_active(*this);
  if (blocked_ || is_paused() || is_half_closed) touch();
}

// --- Stopping, resuming, closing

// The host reads everything while requests can begin at once. While a request is blocked, it reads at most half of a
// small buffer. It reads nothing while the broker itself is holding the request back, because a producer with acks=0
// may already have closed its socket. That producer's requests would be dropped if the host saw a reset, or if they
// waited too long after the end of the stream.
void Connection::update_reading() {
  if (!open()) return;
  const bool output_full = output_size() > limits::kOutputUnsentMax;
  const bool is_held_back = waits_for_budget_ || mute_count_ > 0 || (blocked_ && all_.memory_.is_scarce());
  const bool pauses = output_full || awaited_size_ > 0 ||
                      (blocked_ && (is_held_back || receive_.size() >= limits::kReceiveBufferMin / 2));
  if (pauses == is_paused()) return;
  if (pauses) {
    reading_ = reading_ == Reading::active ? Reading::pausing : Reading::paused;
  } else {
    reading_ = reading_ == Reading::paused ? Reading::resuming : Reading::active;
    // The broker had stopped reading the connection, so that time must not count towards the client's idle timeout.
    all_.mark_active(*this);
  }
}

void Connection::report_reading(ConnectionEffects& effects) {
  if (reading_ == Reading::pausing) {
    reading_ = Reading::paused;
    effects.reading.emplace_back(id_, ReadingChange::stop);
  } else if (reading_ == Reading::resuming) {
    reading_ = Reading::active;
    effects.reading.emplace_back(id_, ReadingChange::resume);
  }
}

// Marks the connection to be checked at the end of the turn. It may then have output to send, a request that can begin,
// or a reason to stop or resume reading.
void Connection::touch() {
  if (std::exchange(touched_, true)) return;
  all_.touched_.push_back(shared_from_this());
}

void Connection::count_memory() {
  all_.received_capacity_ = all_.received_capacity_ - counted_capacity_ + receive_.capacity();
  counted_capacity_ = receive_.capacity();
  const size_t encrypted_size = is_encrypted_ ? std::min(unsent_, kTlsWriteSize) : 0;
  const size_t size = !open() ? 0
                              : fixed_size_ + std::max(counted_capacity_, admitted_size_) + out_.capacity() +
                                    waiting_memory_ + unsent_memory_.size() + encrypted_size;
  memory_.charge(size - std::exchange(buffers_size_, size));
}

void Connection::count_idle_memory() {
  count_memory();
  idle_memory_.set(!open() ? 0 : fixed_size_ + (awaited_size_ > 0 ? receive_.capacity() : 0));
}

bool Connection::waits_for_client() const {
  const bool is_receiving = receive_.size() > 0 && !blocked_ && !is_paused();
  return (is_receiving || unsent_ > 0) && memory_.size() - idle_memory_.size() > limits::kReceiveBufferMin;
}

void Connection::stop_waiting_for_memory() {
  if (std::exchange(awaited_size_, 0) == 0) return;
  all_.memory_.stop_waiting(*user_, id_);
  count_idle_memory();
}

void Connection::close_for_memory() {
  report_limit(all_.sink_, Limit::connection_memory, user_->name, all_.memory_.size_max());
  out_ = BytesBuffer();
  gaps_.clear();
  close("its user holds too much memory");
}

void Connection::reject_size() {
  constexpr int32_t kTlsHandshakePrefix = 0x1603;
  const auto size = load_be<int32_t>(receive_.view().data());
  if (size > 0) report_limit(all_.sink_, Limit::request_size, principal_.account_name(host_), frame_size_max());
  if (!is_encrypted_ && header_ == Header::first_unchecked && size >> 16 == kTlsHandshakePrefix)
    return fail("a TLS handshake at a listener without TLS");
  fail("a frame of a size that is not allowed", nullptr, {{"size", size}, {"max_size", frame_size_max()}});
}

void Connection::reject(BytesView frame, std::string_view reason, std::initializer_list<LogField> details) {
  wire::RequestHeader header;
  if (!wire::decode_request_header(frame, header).ok()) {
    header = {.api_key = load_be<int16_t>(frame.data()),
              .api_version = load_be<wire::Version>(frame.data() + sizeof(int16_t))};
  }
  fail(reason, &header, details);
}

void Connection::fail(std::string_view reason, const wire::RequestHeader* request,
                      std::initializer_list<LogField> details) {
  if (all_.metrics_ != nullptr) all_.metrics_->frame_rejected();
  close(LogLevel::info, reason, request, details);
}

void Connection::close(LogLevel level, std::string_view reason, const wire::RequestHeader* request,
                       std::initializer_list<LogField> details) {
  if (!open()) return;
  const bool has_user = authentication_ != Authentication::pending && authentication_ != Authentication::failed;
  all_.log_close(level, reason, host_, has_user ? std::string_view(principal_.name) : "", request, details);
  touch();
  forget(State::closing);
}

void Connection::forget(State next) {
  if (!open()) return;
  state_ = next;
  throttle_until(all_.now_);
  if (is_half_closed) all_.half_closed_.erase({close_at_, id_});
  for (size_t i = first_slot_; i < slots_.size(); ++i) all_.release_to_pool(slots_[i]);
  all_.in_flight_ -= in_flight();
  all_.has_abandoned_ |= in_flight() > 0;
  stop_waiting_for_memory();
  waiting_size_ = in_flight_size_ = 0;
  slots_.clear();
  first_slot_ = 0;
  if (!processing_) receive_.clear();
  count_idle_memory();
  if (authenticator_ != nullptr) all_.pending_.erase(id_);
  // The authenticator may hold a request, which holds this connection. Resetting it breaks that cycle.
  authenticator_.reset();
  all_.unlink(*this);
}

}  // namespace ottla
