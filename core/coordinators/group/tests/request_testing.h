// Requests of tests to a coordinator, and the replies that bring the responses back.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "core/coordinators/group/tests/group_testing.h"

namespace ottla::group_testing {

inline std::string requesting_user;  // of all requests; empty: anonymous

class TestReply final : public GroupReply {
 public:
  explicit TestReply(ExchangePtr exchange) : exchange_(std::move(exchange)) {}
  // A request goes back to the broker's pool with its reply. A coordinator that still looks at it reads something else.
  ~TestReply() override { std::fill(exchange_->frame.begin(), exchange_->frame.end(), uint8_t{'?'}); }
  TestReply(const TestReply&) = delete;
  TestReply& operator=(const TestReply&) = delete;
  [[nodiscard]] wire::Version version() const override { return exchange_->version; }
  wire::Arena& arena() override { return exchange_->request_arena; }
  [[nodiscard]] std::string_view owner() const override { return owner_; }
  [[nodiscard]] bool is_topic_authorized(TopicUse, std::string_view topic) const override {
    return topic != exchange_->denied_topic;
  }
  using GroupReply::prepare;
  void prepare(const wire::Message& message, const void* response) override {
    BytesBuffer out;
    OTTLA_ASSERT(wire::encode(message, response, exchange_->version, out).ok());
    exchange_->body = out.freeze();
  }
  void send() override { ++exchange_->response_count; }
  void refuse(ErrorCode error) override {
    ++exchange_->response_count;
    exchange_->refused = error;
  }

 private:
  ExchangePtr exchange_;
  const std::string owner_ = requesting_user;
};

// A request as the coordinator gets it: decoded, in the arena of its exchange.
template <wire::WireMessage M>
struct DecodedRequest {
  ExchangePtr exchange = std::make_shared<Exchange>();
  const M* request = nullptr;

  DecodedRequest(const M& made, wire::Version version) {
    exchange->version = version;
    BytesBuffer out;
    OTTLA_ASSERT(wire::encode(made, version, out).ok());
    const std::span<uint8_t> bytes = exchange->frame = exchange->request_arena.array<uint8_t>(out.size());
    std::copy(out.data(), out.data() + out.size(), bytes.begin());
    M* decoded = exchange->request_arena.make<M>();
    OTTLA_ASSERT(wire::decode(BytesView(bytes.data(), bytes.size()), version, exchange->request_arena, *decoded).ok());
    request = decoded;
  }
  GroupReplyPtr reply() { return std::make_unique<TestReply>(exchange); }
};

inline wire::Nullable<wire::String> nullable(const std::optional<std::string>& text) {
  if (!text) return wire::null;
  return wire::String(std::string_view(*text));
}

}  // namespace ottla::group_testing
