// Requests of tests on their way to a coordinator, and the replies that bring the answers back.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "core/group/tests/group_testing.h"

namespace ottla::group_testing {

class TestReply final : public GroupReply {
 public:
  explicit TestReply(QuestionPtr question) : question_(std::move(question)) {}
  // A request goes back to the broker's pool with its reply. A coordinator that still looks at it reads something else.
  ~TestReply() override { std::fill(question_->frame.begin(), question_->frame.end(), uint8_t{'?'}); }
  TestReply(const TestReply&) = delete;
  TestReply& operator=(const TestReply&) = delete;
  [[nodiscard]] wire::Version version() const override { return question_->version; }
  wire::Arena& arena() override { return question_->of_request; }
  [[nodiscard]] bool is_topic_authorized(TopicUse, std::string_view) const override { return true; }
  using GroupReply::prepare;
  void prepare(const wire::Message& message, const void* response) override {
    BytesBuffer out;
    OTTLA_ASSERT(wire::encode(message, response, question_->version, out).ok());
    question_->body = out.freeze();
  }
  void send() override { ++question_->answers; }
  void refuse(ErrorCode error) override {
    ++question_->answers;
    question_->refused = error;
  }

 private:
  QuestionPtr question_;
};

// A request as the coordinator gets it: decoded, in the arena of its question.
template <wire::WireMessage M>
struct Asked {
  QuestionPtr question = std::make_shared<Question>();
  const M* request = nullptr;

  Asked(const M& made, wire::Version version) {
    question->version = version;
    BytesBuffer out;
    OTTLA_ASSERT(wire::encode(made, version, out).ok());
    const std::span<uint8_t> bytes = question->frame = question->of_request.array<uint8_t>(out.size());
    std::copy(out.data(), out.data() + out.size(), bytes.begin());
    M* decoded = question->of_request.make<M>();
    OTTLA_ASSERT(wire::decode(BytesView(bytes.data(), bytes.size()), version, question->of_request, *decoded).ok());
    request = decoded;
  }
  GroupReplyPtr reply() { return std::make_unique<TestReply>(question); }
};

inline wire::Nullable<wire::String> nullable(const std::optional<std::string>& text) {
  if (!text) return wire::null;
  return wire::String(std::string_view(*text));
}

}  // namespace ottla::group_testing
