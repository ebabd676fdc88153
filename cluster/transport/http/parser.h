// Cuts the bytes of a connection into HTTP/1 messages, with llhttp. It refuses all that two programs could read in
// different ways: a line that does not end in CR LF, a folded header, two lengths, and any encoding but "chunked".
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/foundation/http/message.h"

struct llhttp__internal_s;  // NOLINT(readability-identifier-naming): llhttp's name

namespace ottla {

class HttpParser {
 public:
  enum class Kind : uint8_t { request, response, response_to_head };
  enum class State : uint8_t { empty, in_head, in_body, complete, failed };

  HttpParser(Kind kind, size_t body_size_max);
  ~HttpParser();
  HttpParser(const HttpParser&) = delete;
  HttpParser& operator=(const HttpParser&) = delete;

  // Removes from `input` what belongs to the current message.
  State parse(std::string_view& input);
  // The connection has ended. That completes a response without a length.
  State finish();
  // Forgets the message, and expects the next one.
  void reset();

  [[nodiscard]] State state() const { return state_; }
  // As much as has come. A response has only headers and a body here. Trailers are dropped.
  [[nodiscard]] HttpRequest& message() { return message_; }
  [[nodiscard]] const HttpRequest& message() const { return message_; }
  // What the message holds on the heap.
  [[nodiscard]] size_t memory_size() const;
  // These three are known once the head is complete.
  [[nodiscard]] int32_t status() const;
  [[nodiscard]] bool is_version_1_0() const;
  [[nodiscard]] bool keeps_alive() const { return keeps_alive_; }
  // After a failure: the status that a server answers with, and the reason.
  [[nodiscard]] int32_t error_status() const { return error_status_; }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  struct Callbacks;
  bool fail(int32_t status, std::string why);
  bool fail_for_body_size();
  bool check_lines(const char* end);
  bool check_head();

  const Kind kind_;
  const size_t body_size_max_;
  const std::unique_ptr<llhttp__internal_s> llhttp_;
  State state_ = State::empty;
  HttpRequest message_;
  // The size on the wire of the part of the message that was parsed so far.
  size_t size_ = 0;
  const char* checked_ = nullptr;  // check_lines() has seen the input up to here
  char last_checked_ = 0;
  bool is_in_name_ = false;
  bool keeps_alive_ = false;
  int32_t error_status_ = 0;
  std::string error_;
};

}  // namespace ottla
