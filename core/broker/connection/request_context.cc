#include "core/broker/connection/request_context.h"

#include <utility>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/wire.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/throttle_time.h"

namespace ottla {

void RequestContext::respond(const wire::Message& message, const void* response, std::span<const FileSlice> slices) {
  OTTLA_ASSERT(!responded_);
  responded_ = true;
  if (observer_ != nullptr) notify_observer({.message = &message, .response = response});
  start_.owner->respond(*this, {.message = &message, .response = response, .slices = slices});
}

void RequestContext::respond_with_body(std::span<const Bytes> pieces, bool may_have_errors) {
  OTTLA_ASSERT(!responded_);
  responded_ = true;
  if (observer_ != nullptr) notify_observer({.body = pieces});
  start_.owner->respond(*this, {.slices = {}, .body = pieces, .body_may_have_errors = may_have_errors});
}

void RequestContext::finish_without_response() {
  OTTLA_ASSERT(!responded_);
  responded_ = true;
  start_.owner->respond(*this, {});
}

void RequestContext::close_connection(std::string_view reason) {
  OTTLA_ASSERT(!responded_);
  responded_ = true;
  start_.owner->close_for(start_.header, reason);
}

[[gnu::noinline]] void RequestContext::notify_observer(const OutgoingResponse& response) {
  std::exchange(observer_, nullptr)->on_end(*this, response);
}

void RequestContext::mute_connection() {
  if (std::exchange(mutes_, true)) return;
  start_.owner->mute(*this);
}

void RequestContext::unmute_connection() {
  if (!std::exchange(mutes_, false)) return;
  start_.owner->unmute(*this);
}

void RequestDeleter::operator()(RequestContext* context) const { context->pool_->release_to_pool(context); }

RequestPool::~RequestPool() {
  OTTLA_ASSERT(out_ == 0, out_);
  for (RequestContext* context : free_) delete context;
}

RequestContextPtr RequestPool::take(Start start) {
  RequestContext* context = nullptr;
  if (free_.empty()) {
    context = new RequestContext;
    context->pool_ = this;
  } else {
    context = free_.back();
    free_.pop_back();
    free_size_ -= context->arena_.capacity();
  }
  ++out_;
  context->response_version_ = start.header.api_version;
  context->responded_ = false;
  context->mutes_ = context->closes_ = false;
  context->may_retry_ = true;
  context->memory_.charge(sizeof(RequestContext) + start.frame.block_size());
  context->memory_.set_parent(start.owner->memory());
  context->start_ = std::move(start);
  return RequestContextPtr(context);
}

RequestContextPtr RequestPool::take(std::shared_ptr<RequestOwner> owner, Bytes frame, Instant received) {
  Start start;
  start.owner = std::move(owner);
  start.frame = std::move(frame);
  start.received = received;
  const auto body = wire::decode_request_header(start.frame, start.header);
  if (!body.ok()) return nullptr;
  start.api = wire::find_api(start.header.api_key);
  if (start.api == nullptr) return nullptr;
  start.body = *body;
  return take(std::move(start));
}

void RequestPool::release_to_pool(RequestContext* context) {
  OTTLA_ASSERT(context->responded_ || !context->open(), context->start_.header.api_key);
  if (context->observer_ != nullptr) context->notify_observer({});
  --out_;
  context->memory_.set_parent(nullptr);
  context->start_ = {};
  context->arena_.reset();
  context->memory_.release(context->memory_.size() - context->arena_.capacity());
  if (free_.size() < limits::kPooledRequestsMax && free_size_ < limits::kPooledRequestsSizeMax) {
    free_size_ += context->arena_.capacity();
    free_.push_back(context);
  } else {
    delete context;
  }
}

bool ResponseEncoder::encode(const RequestContext& context, const OutgoingResponse& response, BytesBuffer& out,
                             std::vector<ResponseGap>& gaps) {
  if (response.throttle_time_ms > 0) return encode_throttled(context, response, out, gaps);
  const int32_t correlation_id = context.header().correlation_id;
  const int16_t key = context.header().api_key;
  const wire::Version version = context.response_version();
  error_codes_.clear();
  if (!response.body.empty()) {
    const size_t begin = wire::begin_frame(out);
    wire::encode_response_header(key, version, correlation_id, out);
    size_t gap_size = 0;
    for (const Bytes& piece : response.body) {
      if (piece.size() < limits::kSliceSizeMin) {
        out.append(piece);
        continue;
      }
      gaps.push_back({.position = out.size(), .bytes = piece, .slice = {}});
      gap_size += piece.size();
    }
    wire::end_frame(out, begin, gap_size);
    return true;
  }
  if (response.message == nullptr) return true;
  OTTLA_ASSERT(response.message->key == key, response.message->key, key);
  if (response.slices.empty()) {
    return wire::encode_response(*response.message, response.response, version, correlation_id, out, nullptr,
                                 &error_codes_, size_max_)
        .ok();
  }

  left_out_.clear();
  if (!wire::encode_response(*response.message, response.response, version, correlation_id, out, &left_out_,
                             &error_codes_, size_max_)
           .ok()) {
    return false;
  }
  size_t used = 0;
  for (const wire::Gap& gap : left_out_) {
    if (gap.records.is_external()) {
      const FileSlice& slice = response.slices[used++];
      OTTLA_ASSERT(gap.records.size() == static_cast<size_t>(slice.size), gap.records.size(), slice.size);
      gaps.push_back({.position = gap.position, .bytes = {}, .slice = slice});
    } else {
      // The bytes must be copied, because the request's arena is reused before the response is sent.
      gaps.push_back({.position = gap.position, .bytes = Bytes::copy_of(gap.records.view()), .slice = {}});
    }
  }
  OTTLA_ASSERT(used == response.slices.size(), used, response.slices.size());
  return true;
}

// The handler's response is const, and its pieces may be shared. So the throttle time is written into a shallow copy.
bool ResponseEncoder::encode_throttled(const RequestContext& context, OutgoingResponse response, BytesBuffer& out,
                                       std::vector<ResponseGap>& gaps) {
  const int32_t time_ms = std::exchange(response.throttle_time_ms, 0);
  const wire::Message& message = context.api().response();
  const wire::Field* field = wire::throttle_time_field(message, context.response_version());
  if (field != nullptr && response.message != nullptr) {
    scratch_.reset();
    void* copy = std::memcpy(scratch_.allocate(message.schema->size), response.response, message.schema->size);
    wire::set_value(field->in(copy), time_ms);
    response.response = copy;
  }
  const auto position = wire::throttle_time_position(message, context.response_version());
  std::vector<Bytes> pieces(response.body.begin(), response.body.end());
  if (position && !pieces.empty() && pieces[0].size() >= *position + sizeof time_ms) {
    BytesBuffer first;
    first.append(pieces[0]);
    store_be(first.data() + *position, time_ms);
    pieces[0] = first.freeze();
    response.body = pieces;
  }
  return encode(context, response, out, gaps);
}

}  // namespace ottla
