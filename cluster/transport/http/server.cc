#include "cluster/transport/http/server.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cluster/transport/http/request_checks.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

constexpr size_t kHttpReadSize = 16 * limits::kKiB;
constexpr size_t kHttpSmallReadSize = limits::kKiB;
constexpr const char* kNoHttpMemory =
    "the request does not currently fit in this port's share of ottla.memory.budget.bytes";
constexpr Duration kSweepPauseMin = Duration::from_ms(100);  // a sweep visits every connection
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

std::string_view reason_phrase(int32_t status) {
  switch (status) {
    case 200: return "OK";
    case 204: return "No Content";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 422: return "Unprocessable Content";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 503: return "Service Unavailable";
    default: return "Error";
  }
}

}  // namespace

HttpServer::HttpServer(Options options, std::function<void()> request_turn)
    : options_(std::move(options)), request_turn_(std::move(request_turn)) {
  OTTLA_ASSERT(!options_.routes.empty());
  for (std::string& name : options_.host_names) name = lower_case(name);
}

HttpServer::Counts HttpServer::counts() const {
  Counts counts = counts_;
  counts.connections = connections_.size();
  counts.calls = calls_.size();
  counts.buffered_size = memory_.size() + abandoned_size_;
  counts.memory_size = counts.buffered_size + connections_.size() * options_.connection_size;
  return counts;
}

// --- Connections

HttpServer::Connection* HttpServer::find(ConnectionId id) {
  const auto at = connections_.find(id.value());
  return at == connections_.end() ? nullptr : &at->second;
}

void HttpServer::client_accepted(ConnectionId id, const ClientAddress& address) { add(id, address); }

void HttpServer::client_opened(ConnectionId id, ListenerId, const ClientAddress& address) {
  if (Connection* connection = find(id)) {
    connection->address = address;  // it has the certificate now
  } else if (std::ranges::find(effects_.close, id) == effects_.close.end()) {
    add(id, address);
  }
}

void HttpServer::client_closed(ConnectionId id) {
  if (Connection* connection = find(id)) forget(*connection);
}

void HttpServer::add(ConnectionId id, const ClientAddress& address) {
  buffer_.resize(kHttpReadSize);
  Connection& connection = connections_[id.value()];
  connection.id = id;
  connection.address = address;
  connection.memory.set_parent(&memory_);
  ++unauthenticated_[address.text];
  enter(connection, Stage::idle);
  if (connections_.size() > options_.connections_max) evict_one();
}

// Closes the oldest unauthenticated connection of the address that has the most. So a flood from one address displaces
// only itself. But the others give way until new ones have a quarter of the room, or nobody could come in: first the
// idle ones, and last those that wait for their routes.
void HttpServer::evict_one() {
  const auto rank = [](const Connection& each) {
    return std::tuple(each.stage == Stage::call, each.memory.size() > 0, each.since, each.id);
  };
  const auto most = std::ranges::max_element(unauthenticated_, {}, [](const auto& each) { return each.second; });
  size_t unauthenticated_count = 0;
  Connection* oldest = nullptr;
  Connection* longest_idle = nullptr;
  for (auto& [id, each] : connections_) {
    if (!each.is_authenticated) {
      ++unauthenticated_count;
      const bool is_older = oldest == nullptr || each.id < oldest->id;
      if (is_older && unauthenticated_.at(each.address.text) == most->second) oldest = &each;
    } else if (longest_idle == nullptr || rank(each) < rank(*longest_idle)) {
      longest_idle = &each;
    }
  }
  OTTLA_ASSERT(oldest != nullptr);  // the new connection is not authenticated
  ++counts_.evicted;
  discard(longest_idle != nullptr && unauthenticated_count <= options_.connections_max / 4 ? *longest_idle : *oldest);
}

void HttpServer::close(Connection& connection) {
  effects_.close.push_back(connection.id);
  forget(connection);
}

void HttpServer::discard(Connection& connection) {
  effects_.discard.push_back(connection.id);
  close(connection);
}

void HttpServer::discard_connections() {
  while (!connections_.empty()) discard(connections_.begin()->second);
  request_turn_();
}

// Its call stays until the route has answered, because the route holds the memory until then.
void HttpServer::forget(Connection& connection) {
  if (connection.call && connection.route->cancel) connection.route->cancel(*connection.call);
  count_authenticated(connection);
  abandoned_size_ += connection.call_size;
  connections_.erase(connection.id.value());
}

void HttpServer::count_authenticated(Connection& connection) {
  if (std::exchange(connection.is_authenticated, true)) return;
  const auto at = unauthenticated_.find(connection.address.text);
  if (--at->second == 0) unauthenticated_.erase(at);
}

// --- Time

void HttpServer::enter(Connection& connection, Stage stage) {
  connection.stage = stage;
  connection.since = now_;
  const Duration timeout = [&] {
    switch (stage) {
      case Stage::idle:
        return !connection.is_authenticated ? kHeadTimeout
               : connection.unsent_size > 0 ? kResponseTimeout
                                            : kIdleTimeout;
      case Stage::head: return kHeadTimeout;
      case Stage::body: return kBodyTimeout;
      case Stage::call: return kResponseTimeout;
      case Stage::failed_login: return options_.failed_login_delay;
      case Stage::lingering: break;
    }
    return kLingerTimeout;
  }();
  set_deadline(connection, now_ + timeout);
}

void HttpServer::set_deadline(Connection& connection, Instant deadline) {
  connection.deadline = deadline;
  next_sweep_ = std::min(next_sweep_, deadline);
}

void HttpServer::tick(Instant now, Timestamp) {
  now_ = now;
  if (now >= next_sweep_) sweep();
}

void HttpServer::sweep() {
  std::vector<Connection*> expired;
  Instant next = Instant::never();
  for (auto& [id, connection] : connections_) {
    if (connection.deadline <= now_) {
      expired.push_back(&connection);
    } else {
      next = std::min(next, connection.deadline);
    }
  }
  next_sweep_ = std::max(next, now_ + kSweepPauseMin);
  for (Connection* connection : expired) {
    if (connection->stage == Stage::head || connection->stage == Stage::body) {
      refuse_and_linger(*connection, 408, "the request took too long to arrive");
    } else {
      if (connection->stage == Stage::failed_login) write(*connection, connection->delayed);
      discard(*connection);
    }
  }
}

// --- Requests

std::span<uint8_t> HttpServer::receive_buffer(ConnectionId id) {
  const Connection* connection = find(id);
  if (connection == nullptr || !connection->waiting.empty()) return {};
  if (turn_read_size_ < limits::kHttpTurnReadSizeMax) return buffer_;
  return std::span(buffer_).first(connection->read_turn == turn_ ? 0 : kHttpSmallReadSize);
}

void HttpServer::client_received(ConnectionId id, size_t size) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  connection->read_turn = turn_;
  turn_read_size_ += size;
  std::string_view input = BytesView(buffer_.data(), size).text();
  if (!parse(*connection, input)) return;
  connection->waiting = input;
  update_reading(*connection);
  limit_memory();
}

bool HttpServer::takes_input(const Connection& connection) {
  return connection.stage != Stage::call && connection.stage != Stage::failed_login &&
         (connection.stage != Stage::idle || connection.outputs_size <= limits::kHttpUnsentSizeMax);
}

// Leaves in `input` what has to wait. Returns false if the connection is gone.
bool HttpServer::parse(Connection& connection, std::string_view& input) {
  using State = HttpParser::State;
  while (!input.empty() && takes_input(connection)) {
    if (connection.stage == Stage::lingering) {
      set_deadline(connection, std::min(now_ + kLingerTimeout, connection.since + kHeadTimeout));
      input = {};
      break;
    }
    const State state = connection.parser.parse(input);
    if (state == State::failed) {
      refuse_and_linger(connection, connection.parser.error_status(), connection.parser.error());
    } else if (state == State::complete) {
      if (!dispatch(connection)) return false;
      if (input.empty() || !takes_input(connection)) break;
      resumable_.push_back(connection.id);  // the server has refused it, and one turn must not refuse hundreds
      request_turn_();
      break;
    } else if (state == State::in_head && connection.stage == Stage::idle) {
      enter(connection, Stage::head);
    } else if (state == State::in_body && connection.stage != Stage::body) {
      enter(connection, Stage::body);
      const bool waits = lower_case(connection.parser.message().header("expect").value_or("")) == "100-continue";
      if (waits && !connection.parser.is_version_1_0()) send(connection, Bytes::of_static(BytesView::of(kContinue)));
    }
  }
  return true;
}

void HttpServer::resume(ConnectionId id) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  std::string waiting = std::exchange(connection->waiting, {});
  std::string_view input = waiting;
  if (!parse(*connection, input)) return;
  waiting.erase(0, waiting.size() - input.size());
  if (!waiting.empty()) connection->waiting = std::move(waiting);
  update_reading(*connection);
}

// A connection is read during its call, so that its end is noticed.
void HttpServer::update_reading(Connection& connection) {
  count_memory(connection);
  const bool is_reading = connection.waiting.empty();
  if (std::exchange(connection.is_reading, is_reading) == is_reading) return;
  effects_.reading.emplace_back(connection.id, is_reading ? ReadingChange::resume : ReadingChange::stop);
}

void HttpServer::count_memory(Connection& connection) {
  connection.memory.set(connection.parser.memory_size() + connection.call_size + connection.outputs_size +
                        (connection.waiting.empty() ? 0 : connection.waiting.capacity()));
}

// Ends the largest holders, first the unauthenticated ones that are still sending. Small requests still pass then. One
// oversized response does not count, or a node with a small budget could never send its metrics.
void HttpServer::limit_memory() {
  const auto is_sending = [](const Connection& each) { return each.stage == Stage::head || each.stage == Stage::body; };
  const auto uncounted = [this](const Connection* each) {
    return each != nullptr && each->id == oversized_ ? each->outputs_size : 0;
  };
  const auto rank = [&](const auto& entry) {
    const Connection& each = entry.second;
    const size_t size = each.memory.size() - uncounted(&each);
    return std::pair(!each.is_authenticated && is_sending(each) && size > kHttpReadSize, size);
  };
  while (counts().memory_size - abandoned_size_ - uncounted(find(oversized_)) > options_.memory_size_max) {
    Connection& largest = std::ranges::max_element(connections_, {}, rank)->second;
    report_memory_limit(largest);
    is_sending(largest) ? refuse_and_linger(largest, 503, kNoHttpMemory) : discard(largest);
  }
}

void HttpServer::report_memory_limit(const Connection& connection) const {
  if (options_.on_memory_limit)
    options_.on_memory_limit(connection.user.empty() ? connection.address.text : connection.user);
}

const HttpRoute* HttpServer::route_of(std::string_view target) const {
  for (const HttpRoute& route : options_.routes) {
    if (!target.starts_with(route.path)) continue;
    const std::string_view rest = target.substr(route.path.size());
    if (rest.empty() || rest.front() == '/' || rest.front() == '?') return &route;
  }
  return nullptr;
}

// Returns false if the connection is gone.
bool HttpServer::dispatch(Connection& connection) {
  const size_t size = connection.parser.memory_size();
  HttpRequest request = std::move(connection.parser.message());
  connection.has_credentials = request.header("authorization").has_value();
  connection.is_head = request.method == "HEAD";
  if (connection.is_head) request.method = "GET";
  connection.is_version_1_0 = connection.parser.is_version_1_0();
  connection.keeps_alive = connection.parser.keeps_alive();
  connection.route = route_of(request.target);
  connection.parser.reset();

  const std::string any_host[] = {"*"};
  const bool takes_any_host = connection.route != nullptr && connection.route->takes_any_host;
  auto refusal =
      check_request(request, !connection.is_version_1_0,
                    takes_any_host ? std::span(any_host) : std::span<const std::string>(options_.host_names));
  if (!refusal && connection.route == nullptr) {
    refusal = HttpRefusal{404, "the only paths are"};
    for (const HttpRoute& route : options_.routes) refusal->why += " " + route.path;
  }
  // Clients that leave without their responses could make any number of calls.
  const bool is_full = calls_.size() >= 2 * options_.connections_max ||
                       (size > kHttpReadSize / 4 && abandoned_size_ > options_.memory_size_max / 2);
  if (!refusal && is_full) refusal = HttpRefusal{503, "the node has too many requests in progress; try again"};
  if (refusal) {
    ++counts_.refused;
    const HttpRoute& route = connection.route != nullptr ? *connection.route : options_.routes.back();
    return finish_request(connection, route.error(refusal->status, refusal->why));
  }
  ++counts_.requests;
  const HttpCallId id(next_call_++);
  calls_.emplace(id.value(), Call{connection.id, size});
  connection.call_size = size;
  connection.call = id;
  enter(connection, Stage::call);
  connection.route->handle(id, std::move(request), connection.address);
  return true;
}

// Nobody can tell where the next request would begin, so this response is the last.
void HttpServer::refuse_and_linger(Connection& connection, int32_t status, const std::string& why) {
  ++counts_.refused;
  const HttpRoute* route = route_of(connection.parser.message().target);
  connection.is_head = connection.parser.message().method == "HEAD";
  connection.keeps_alive = false;
  write(connection, (route != nullptr ? *route : options_.routes.back()).error(status, why));
  connection.parser.reset();
  count_memory(connection);
  enter(connection, Stage::lingering);
}

// --- Responses

void HttpServer::respond(HttpCallId call, HttpResponse response) {
  if (Connection* connection = find(call)) connection->call.reset();
  responses_.emplace_back(call, std::move(response));
  request_turn_();
}

void HttpServer::name_user(HttpCallId call, const std::string& name) {
  if (Connection* connection = find(call)) connection->user = name;
}

void HttpServer::fail_login(HttpCallId call) {
  if (Connection* connection = find(call)) connection->has_failed_login = true;
}

void HttpServer::take_effects(Effects& effects) {
  for (auto& [id, response] : std::exchange(responses_, {})) finish_call(id, std::move(response));
  for (const ConnectionId id : std::exchange(resumable_, {})) resume(id);
  limit_memory();
  ++turn_;
  turn_read_size_ = 0;
  effects.clear();
  std::swap(effects, effects_);
}

void HttpServer::finish_call(HttpCallId id, HttpResponse response) {
  const auto call = calls_.extract(id.value());
  OTTLA_ASSERT(!call.empty(), id.value());
  Connection* connection = find(call.mapped().connection);
  if (connection == nullptr) {
    abandoned_size_ -= call.mapped().size;
    return;
  }
  connection->call_size = 0;
  if (connection->has_failed_login || (response.status == 401 && connection->has_credentials)) {
    connection->keeps_alive = false;
    connection->delayed = std::move(response);
    count_memory(*connection);
    return enter(*connection, Stage::failed_login);
  }
  if (connection->route->shows_authentication(response.status)) count_authenticated(*connection);
  if (response.body.size() > options_.memory_size_max / 2) oversized_ = connection->id;
  if (finish_request(*connection, response) && !connection->waiting.empty()) resumable_.push_back(connection->id);
}

// Returns false if the connection is gone.
bool HttpServer::finish_request(Connection& connection, const HttpResponse& response) {
  // An unauthenticated client gets too few responses to fill its socket. So its socket can always be closed at once.
  ++connection.request_count;
  if (!connection.is_authenticated && connection.request_count >= limits::kHttpUnauthenticatedRequestsMax)
    connection.keeps_alive = false;
  write(connection, response);
  // The host gives a closed connection little time, and nobody counts its bytes. So client_sent() closes one with many.
  if (!connection.keeps_alive && connection.outputs_size <= limits::kHttpUnsentSizeMax) {
    close(connection);
    return false;
  }
  enter(connection, Stage::idle);
  return true;
}

void HttpServer::write(Connection& connection, const HttpResponse& response) {
  constexpr size_t kUsualHeadSize = 256;
  BytesBuffer out(kUsualHeadSize + response.body.size());
  const auto append = [&out](std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts) out.append(BytesView::of(part));
  };
  const bool has_body = response.status != 204 && response.status != 304;
  append({"HTTP/1.1 ", std::to_string(response.status), " ", reason_phrase(response.status), "\r\n"});
  if (!response.content_type.empty()) append({"Content-Type: ", response.content_type, "\r\n"});
  if (has_body) append({"Content-Length: ", std::to_string(response.body.size()), "\r\n"});
  for (const HttpField& header : response.headers) {
    OTTLA_ASSERT(header.value.find_first_of("\r\n") == std::string::npos, header.name);
    append({header.name, ": ", header.value, "\r\n"});
  }
  if (!connection.keeps_alive) append({"Connection: close\r\n"});
  if (connection.keeps_alive && connection.is_version_1_0) append({"Connection: keep-alive\r\n"});
  append({"X-Content-Type-Options: nosniff\r\n\r\n"});
  if (has_body && !connection.is_head) append({response.body});
  send(connection, out.freeze());
}

void HttpServer::send(Connection& connection, Bytes bytes) {
  connection.unsent_size += bytes.size();
  connection.outputs_size += connection.output_sizes.emplace_back(bytes.size());
  count_memory(connection);
  effects_.outputs.push_back({connection.id, std::move(bytes), {}});
}

void HttpServer::client_sent(ConnectionId id, size_t size) {
  Connection* connection = find(id);
  if (connection == nullptr) return;
  const bool was_blocked = !takes_input(*connection);
  connection->unsent_size -= size;
  std::vector<size_t>& sizes = connection->output_sizes;
  auto sent_end = sizes.begin();
  while (sent_end != sizes.end() && connection->outputs_size - *sent_end >= connection->unsent_size)
    connection->outputs_size -= *sent_end++;
  sizes.erase(sizes.begin(), sent_end);
  count_memory(*connection);
  if (connection->stage == Stage::idle) enter(*connection, Stage::idle);
  if (!was_blocked || !takes_input(*connection)) return;
  if (!connection->keeps_alive) {
    close(*connection);
    return request_turn_();
  }
  if (connection->waiting.empty()) return;
  resumable_.push_back(id);
  request_turn_();
}

}  // namespace ottla
