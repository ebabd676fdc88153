#include "cluster/transport/http/parser.h"

#include <llhttp.h>

#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/model/limits/http.h"

namespace ottla {

struct HttpParser::Callbacks {
  static HttpParser& of(llhttp_t* llhttp) { return *static_cast<HttpParser*>(llhttp->data); }

  static int on_url(llhttp_t* llhttp, const char* at, size_t size) {
    of(llhttp).message_.target.append(at, size);
    return HPE_OK;
  }
  static int on_header_field(llhttp_t* llhttp, const char* at, size_t size) {
    HttpParser& parser = of(llhttp);
    if (parser.state_ != State::in_head) return HPE_OK;
    std::vector<HttpField>& headers = parser.message_.headers;
    if (!std::exchange(parser.is_in_name_, true)) {
      if (headers.size() == limits::kHttpHeadersMax) {
        parser.fail(431, "there are more than " + std::to_string(limits::kHttpHeadersMax) + " headers");
        return HPE_USER;
      }
      headers.emplace_back();
    }
    headers.back().name += lower_case({at, size});
    return HPE_OK;
  }
  static int on_header_field_complete(llhttp_t* llhttp) {
    of(llhttp).is_in_name_ = false;
    return HPE_OK;
  }
  static int on_header_value(llhttp_t* llhttp, const char* at, size_t size) {
    HttpParser& parser = of(llhttp);
    std::vector<HttpField>& headers = parser.message_.headers;
    if (parser.state_ == State::in_head && !headers.empty()) headers.back().value.append(at, size);
    return HPE_OK;
  }
  static int on_headers_complete(llhttp_t* llhttp) {
    constexpr int kSkipBody = 1;
    HttpParser& parser = of(llhttp);
    if (!parser.check_head()) return -1;
    parser.state_ = State::in_body;
    const bool has_no_body = parser.kind_ == Kind::response_to_head ||
                             (parser.kind_ == Kind::response && (parser.status() == 204 || parser.status() == 304));
    return has_no_body ? kSkipBody : 0;
  }
  static int on_body(llhttp_t* llhttp, const char* at, size_t size) {
    HttpParser& parser = of(llhttp);
    if (!parser.check_lines(at)) return HPE_USER;
    parser.checked_ = at + size;
    if (size > parser.body_size_max_ - parser.message_.body.size()) {
      parser.fail_for_body_size();
      return HPE_USER;
    }
    parser.message_.body.append(at, size);
    return HPE_OK;
  }
  // The parser is reset before it goes on. So it never acts on an Upgrade header.
  static int on_message_complete(llhttp_t* llhttp) {
    of(llhttp).state_ = State::complete;
    return HPE_PAUSED;
  }

  static const llhttp_settings_t* table() {
    static constexpr llhttp_settings_t kTable = [] {
      llhttp_settings_t all{};
      all.on_url = on_url;
      all.on_header_field = on_header_field;
      all.on_header_field_complete = on_header_field_complete;
      all.on_header_value = on_header_value;
      all.on_headers_complete = on_headers_complete;
      all.on_body = on_body;
      all.on_message_complete = on_message_complete;
      return all;
    }();
    return &kTable;
  }
};

HttpParser::HttpParser(Kind kind, size_t body_size_max)
    : kind_(kind), body_size_max_(body_size_max), llhttp_(std::make_unique<llhttp_t>()) {
  reset();
}

HttpParser::~HttpParser() = default;

void HttpParser::reset() {
  llhttp_init(llhttp_.get(), kind_ == Kind::request ? HTTP_REQUEST : HTTP_RESPONSE, Callbacks::table());
  llhttp_->data = this;
  state_ = State::empty;
  (void)std::exchange(message_, {});  // an assignment would keep the memory of its texts
  size_ = 0;
  last_checked_ = 0;
  is_in_name_ = keeps_alive_ = false;
}

size_t HttpParser::memory_size() const {
  if (state_ == State::empty) return 0;
  size_t size = message_.target.capacity() + message_.body.capacity() + message_.headers.capacity() * sizeof(HttpField);
  for (const HttpField& header : message_.headers) size += header.name.capacity() + header.value.capacity();
  return size;
}

int32_t HttpParser::status() const { return llhttp_->status_code; }
bool HttpParser::is_version_1_0() const { return llhttp_->http_minor == 0; }

HttpParser::State HttpParser::parse(std::string_view& input) {
  while (!input.empty() && state_ != State::complete && state_ != State::failed) {
    if (state_ == State::empty) state_ = State::in_head;
    // The sizes and extensions of chunks may take as much as the body.
    const auto size_max = [this] {
      return limits::kHttpHeadSizeMax + (state_ == State::in_head ? 0 : 2 * body_size_max_);
    };
    const std::string_view part = input.substr(0, size_max() - size_);
    checked_ = part.data();
    const llhttp_errno_t outcome = llhttp_execute(llhttp_.get(), part.data(), part.size());
    if (outcome != HPE_OK && state_ != State::complete) {
      const char* const reason = llhttp_get_error_reason(llhttp_.get());
      fail(400, std::string("the message is not HTTP/1.1: ") + (reason == nullptr ? "it is malformed" : reason));
      break;
    }
    const char* const end = outcome == HPE_OK ? part.data() + part.size() : llhttp_get_error_pos(llhttp_.get());
    if (!check_lines(end)) break;
    size_ += static_cast<size_t>(end - part.data());
    input.remove_prefix(static_cast<size_t>(end - part.data()));
    if (state_ == State::in_body && size_ == size_max()) fail_for_body_size();
    if (state_ == State::in_head && size_ == size_max()) {
      fail(431, "the first line and the headers have more than " + std::to_string(size_) + " bytes");
    }
  }
  return state_;
}

HttpParser::State HttpParser::finish() {
  if (state_ == State::in_body) (void)llhttp_finish(llhttp_.get());
  return state_;
}

// The first reason stays.
bool HttpParser::fail(int32_t status, std::string why) {
  if (state_ == State::failed) return false;
  state_ = State::failed;
  error_status_ = status;
  error_ = std::move(why);
  return false;
}

bool HttpParser::fail_for_body_size() {
  return fail(413, "the body has more than " + std::to_string(body_size_max_) + " bytes");
}

// Checks all bytes but those of the body. Before its version 9, llhttp takes some other ends of lines, and folded
// headers.
bool HttpParser::check_lines(const char* end) {
  for (; checked_ < end; ++checked_) {
    const char c = *checked_;
    const char before = std::exchange(last_checked_, c);
    if ((before == '\r') != (c == '\n')) return fail(400, "a line does not end in CR LF");
    if (before == '\n' && (c == ' ' || c == '\t')) return fail(400, "a line begins with a space");
  }
  return true;
}

bool HttpParser::check_head() {
  if (kind_ == Kind::request) message_.method = llhttp_method_name(static_cast<llhttp_method_t>(llhttp_->method));
  if (llhttp_->http_major != 1) return fail(505, "the HTTP version is neither 1.0 nor 1.1");
  if (message_.method == "CONNECT") return fail(501, "this server is not a proxy");
  size_t length_count = 0;
  for (HttpField& header : message_.headers) {
    header.value.erase(header.value.find_last_not_of(" \t") + 1);
    if (header.name.empty() || header.name.back() == ' ') return fail(400, "the name of a header is malformed");
    const bool is_encoding = header.name == "transfer-encoding";
    if (is_encoding || header.name == "content-length") ++length_count;
    if (is_encoding && (lower_case(header.value) != "chunked" || (llhttp_->flags & F_CHUNKED) == 0)) {
      return fail(400, "Transfer-Encoding is not \"chunked\"");
    }
    if (is_encoding && is_version_1_0()) return fail(400, "HTTP/1.0 has no Transfer-Encoding");
  }
  if (length_count > 1) return fail(400, "there is more than one Content-Length or Transfer-Encoding");
  if (kind_ != Kind::response_to_head && llhttp_->content_length > body_size_max_) return fail_for_body_size();
  // A server does not reserve, because a client could make it hold memory without sending anything.
  if (kind_ == Kind::response) message_.body.reserve(llhttp_->content_length);
  keeps_alive_ = llhttp_should_keep_alive(llhttp_.get()) != 0;
  return true;
}

}  // namespace ottla
