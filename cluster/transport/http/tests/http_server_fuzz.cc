// Sends the input to a server, at once and then in pieces. The server must find the same requests both times, answer in
// HTTP, and keep nothing afterwards. The input is also read as a response.
#include <algorithm>
#include <optional>

#include "cluster/transport/http/server.h"

namespace {

using namespace ottla;

// Returns the requests that reached the route.
std::string serve(std::string_view input, size_t piece_size) {
  std::string seen;
  bool wants_turn = false;
  std::optional<HttpServer> server;
  const auto handle = [&](HttpCallId id, const HttpRequest& request, const ClientAddress&) {
    seen += request.method + "\n" + request.target + "\n";
    for (const HttpField& header : request.headers) {
      OTTLA_ASSERT((header.name + header.value).find_first_of("\r\n") == std::string::npos);
      seen += header.name + ":" + header.value + "\n";
    }
    seen += request.body + "\n";
    server->respond(id, {.body = request.body});
  };
  server.emplace(HttpServer::Options{.routes = {{"", handle, plain_error}}}, [&] { wants_turn = true; });
  const ConnectionId id(1);
  server->client_opened(id, ListenerId(0), {});
  Effects effects;
  while (effects.close.empty() && (wants_turn || !input.empty())) {
    const std::span<uint8_t> buffer = server->receive_buffer(id);
    OTTLA_ASSERT(wants_turn || !buffer.empty());
    wants_turn = false;
    const size_t size = std::min({buffer.size(), piece_size, input.size()});
    std::copy_n(input.begin(), size, buffer.begin());
    input.remove_prefix(size);
    if (size != 0) server->client_received(id, size);
    server->take_effects(effects);
    for (const Output& output : effects.outputs) {
      OTTLA_ASSERT(output.bytes.view().text().starts_with("HTTP/1.1 "));
      if (effects.close.empty()) server->client_sent(id, output.size());
    }
  }
  if (effects.close.empty()) server->client_closed(id);
  const HttpServer::Counts left = server->counts();
  OTTLA_ASSERT(left.connections == 0 && left.calls == 0 && left.buffered_size == 0);
  return seen;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view input = BytesView(data, size).text();
  OTTLA_ASSERT(serve(input, size) == serve(input, 1 + size % 7));
  constexpr size_t kBodySizeMax = 100;
  HttpParser parser(HttpParser::Kind::response, kBodySizeMax);
  while (parser.parse(input) == HttpParser::State::complete) parser.reset();
  (void)parser.finish();
  OTTLA_ASSERT(parser.message().body.size() <= kBodySizeMax);
  return 0;
}
