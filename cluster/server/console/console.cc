#include "cluster/server/console/console.h"

#include <algorithm>
#include <utility>

#include "cluster/server/console/api.h"
#include "cluster/server/console/files.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

constexpr Duration kFaultTimeout = Duration::from_s(40);  // a page and the HTTP server wait longer
constexpr std::string_view kApiPath = "/api/v1";
constexpr std::string_view kBearer = "Bearer ";
constexpr Duration kSweepInterval = Duration::from_s(10);

// Nothing is loaded from elsewhere, and no text can become markup or code. Behind Jupyter's proxy, the notebook has the
// console's own origin.
std::string content_policy(bool may_be_framed) {
  return std::string(
             "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
             "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'; "
             "frame-ancestors ") +
         (may_be_framed ? "'self' http://localhost:* http://127.0.0.1:* https://localhost:* https://127.0.0.1:*"
                        : "'none'");
}

HttpResponse json_response(std::string body) { return {.content_type = "application/json", .body = std::move(body)}; }

HttpResponse refusal(int32_t status, std::string_view why) {
  return error_response(status, ErrorCode::invalid_request, why);
}

// What an operation is about, for the log. Other arguments may be secret, or large.
std::string subject_of(const JsonValue& arguments) {
  // This limit applies to each argument separately.
  constexpr size_t kSizeMax = 300;
  JsonValue named = JsonValue::object();
  for (const char* name : {"topic", "partition", "group", "to", "id", "subject", "user", "operation", "type", "kind",
                           "name", "deny", "nodes", "node", "api"}) {
    const JsonValue* value = arguments.find(name);
    if (value != nullptr) named.add(name, value->dump().size() <= kSizeMax ? *value : JsonValue::of_string("..."));
  }
  return named.dump();
}

JsonValue parse_arguments(const std::string& body, size_t value_count_max) {
  auto arguments = parse_json(body, {.value_count_max = value_count_max});
  if (!arguments.ok()) throw admin::Error(ErrorCode::invalid_request, "the body is not JSON: " + arguments.error());
  return std::move(*arguments);
}

}  // namespace

Result<std::unique_ptr<Console>, NetError> Console::open(Loop& loop, JobThreads& threads, LogSink& sink,
                                                         Options options) {
  const SocketOptions backlog{.backlog = static_cast<int>(limits::kConsoleConnectionsMax)};
  auto socket = listen_at(options.host, options.port.value_or(kDefaultPort), backlog);
  if (!socket.ok() && socket.error().code == ErrorCode::address_in_use && !options.port)
    socket = listen_at(options.host, 0, backlog);
  if (!socket.ok()) return Failure(std::move(socket).error());
  const bool is_wildcard = options.host.empty() || options.host == "0.0.0.0" || options.host == "::";
  const std::string host = is_wildcard ? options.advertised_host : options.host;
  options.host_names.push_back(host);

  std::unique_ptr<Console> made(new Console(loop, sink, std::move(options)));
  const Options& given = made->options_;
  made->origin_ = (given.tls != nullptr ? "https://" : "http://") + address_text(host, local_port(*socket));
  HttpServer::Options server{
      .routes = {{.path = std::string(kApiPath),
                  .handle = std::bind_front(&Console::serve_api, made.get()),
                  .error = refusal,
                  .cancel =
                      [self = made.get()](HttpCallId id) {
                        // A change may have several steps, and must not end between them.
                        const std::lock_guard lock(self->mutex_);
                        const auto found = self->requests_.find(id);
                        if (found != self->requests_.end() && !found->second->changes)
                          found->second->is_cancelled = true;
                      }},
                 {.path = "",
                  .handle = [self = made.get()](HttpCallId id, const HttpRequest& request,
                                                const ClientAddress&) { self->serve_file(id, request); },
                  .error = plain_error,
                  .shows_authentication = [](int32_t) { return false; }}},
      .host_names = given.host_names,
      .connections_max = given.connections_max,
      .memory_size_max = given.port_memory_size,
      .on_memory_limit = [self = made.get()](std::string_view client) { self->report_(Limit::http_memory, client); },
      .failed_login_delay = given.failed_login_delay};
  made->port_ = std::make_unique<HttpPort>(loop, threads, sink, std::move(server), std::move(*socket),
                                           ListenerSecurity{.tls = given.tls});
  return made;
}

Console::Console(Loop& loop, LogSink& sink, Options options)
    : loop_(loop),
      sink_(sink),
      options_(std::move(options)),
      logins_(options_),
      workers_(options_.budget.threads_max, options_.budget.threads_max / (options_.mechanisms.empty() ? 1 : 2)) {
  loop_.add_handler(*this);
}

Console::~Console() {
  close();
  loop_.remove_handler(*this);
}

void Console::close() {
  is_closed_ = true;
  if (port_ != nullptr) port_->host.stop_listening();
  for (const auto& [id, request] : requests_) request->is_cancelled = true;
}

// The token is in the fragment, which a browser sends to no server and no proxy.
std::string Console::url(const std::string& page) const {
  if (options_.link == Options::Link::open) return origin_ + (page == "/" ? "" : "/#" + page);
  return origin_ + "/#" + page + (page.find('?') == page.npos ? "?" : "&") + "link=" + logins_.link_token();
}

Console::Counts Console::counts() const {
  Counts counts = counts_;
  counts.sessions = logins_.count();
  counts.port_memory_size = port_->server.counts().memory_size;
  return counts;
}

void Console::respond(HttpCallId id, HttpResponse response) {
  requests_.erase(id);
  response.headers.push_back({"Content-Security-Policy", content_policy(options_.link == Options::Link::framed)});
  response.headers.push_back({"Referrer-Policy", "no-referrer"});
  response.headers.push_back({"Cache-Control", "no-store"});
  port_->server.respond(id, std::move(response));
}

void Console::serve_file(HttpCallId id, const HttpRequest& request) {
  if (request.method != "GET") return respond(id, plain_error(405, "only GET and HEAD"));
  respond(id, file_response(request.target, options_.files));
}

void Console::serve_api(HttpCallId id, HttpRequest http, const ClientAddress& address) {
  ++counts_.requests;
  const auto target = HttpTarget::parse(http.target);
  const bool is_get = http.method == "GET";
  if (is_closed_) return respond(id, error_response(503, ErrorCode::closed, "the console is closing"));
  if (!is_get && http.method != "POST") return respond(id, refusal(405, "only GET and POST"));
  const bool is_fault = target && target->path.size() == 4 && target->path[2] == "fault";
  if (!target || (target->path.size() != 3 && !is_fault) || !target->query.empty())
    return respond(id, refusal(404, "expects /api/v1/OPERATION, with the arguments in the body"));
  const RequestPtr shared(new Request{.id = id, .address = address.text, .operation = target->path[2]});
  Request& request = *shared;
  if (const auto header = http.header("authorization"); header && header->starts_with(kBearer))
    request.token = header->substr(kBearer.size());
  request.session = logins_.find(request.token, monotonic_now());
  next_sweep_ = std::min(next_sweep_, monotonic_now() + kSweepInterval);
  const bool is_login = request.operation == "login";
  if (request.session == nullptr && !is_login) return respond(id, login_needed("this request needs a login"));
  // Whoever has not logged in gets little of the loop's time.
  if (is_login && http.body.size() > limits::kHttpHeadSizeMax)
    return respond(id, refusal(413, "the login is too large"));
  request.body = http.body.empty() || is_get ? "{}" : std::move(http.body);
  request.owner = is_login ? "login" : options_.mechanisms.empty() ? address.text : "User:" + request.session->user();
  if (!is_login) port_->server.name_user(id, request.owner);
  try {
    is_fault ? dispatch_fault(shared, target->path[3], is_get) : dispatch(shared, is_get);
  } catch (const admin::Error& error) {
    respond(id, error_response(error));
  }
}

// Throws an admin::Error only before it has responded or started anything.
void Console::dispatch(const RequestPtr& request, bool is_get) {
  const std::string& name = request->operation;
  const ApiOperation operation = find_operation(name);
  if (is_get && (operation.changes || name == "login" || name == "logout"))
    return respond(request->id, refusal(405, name + " needs POST"));
  if (name == "login") return log_in(request);
  if (name == "session") return respond(request->id, describe_session(*request));
  if (name == "logout") {
    request->session = nullptr;
    workers_.release(logins_.remove(request->token));
    return respond(request->id, json_response("{}"));
  }
  start(request, operation, [this, operation](const Request& given, const JsonValue& arguments) {
    if (operation.name != "simulate")
      return run_operation(operation, *given.session, arguments, given.changes, given.is_cancelled);
    if (options_.simulate == nullptr)
      throw admin::Error(ErrorCode::invalid_state,
                         "this console cannot simulate; ottla.Simulation().console() in Python can");
    return options_.simulate(arguments, [&given] { return given.is_cancelled.load(); });
  });
}

// The request log shows what every user has sent. So an operation that changes nothing needs the permission, too.
void Console::dispatch_fault(const RequestPtr& request, const std::string& name, bool is_get) {
  if (faults_ == nullptr) {
    return respond(request->id, error_response(403, ErrorCode::policy_violation,
                                               "faults require `ottla node --dev` or an embedded cluster"));
  }
  const bool changes = faults_->changes(name);
  request->operation += "/" + name;
  if (is_get && changes) return respond(request->id, refusal(405, request->operation + " needs POST"));
  start(request, {.name = "fault", .changes = changes}, [this, name](const Request& given, const JsonValue& arguments) {
    if (!options_.mechanisms.empty()) given.session->check_fault_permission(given.is_cancelled);
    if (!given.session->may_inject_faults())
      throw admin::Error(ErrorCode::cluster_authorization_failed, "faults need an alter ACL on the cluster");
    return faults_->run(name, arguments, kFaultTimeout);
  });
}

void Console::start(const RequestPtr& request, const ApiOperation& operation,
                    std::function<std::string(const Request&, const JsonValue&)> work) {
  const auto count =
      std::ranges::count_if(requests_, [&](const auto& each) { return each.second->owner == request->owner; });
  if (static_cast<size_t>(count) >= limits::kConsoleUserRequestsMax) {
    report_(Limit::job_work, request->owner);
    throw admin::Error(ErrorCode::out_of_resources,
                       "this user has " + std::to_string(count) + " requests in progress; try again");
  }
  const auto parse_and_work = [this, &given = *request, operation, faults = faults_, work = std::move(work)] {
    if (faults != nullptr) given.session->set_added_nodes(faults->added_nodes());
    const JsonValue arguments = parse_arguments(std::exchange(given.body, {}), limits::kRegistryBodyValuesMax);
    const JsonValue* dry_run = arguments.find("dryRun");
    {
      const std::lock_guard lock(mutex_);
      given.changes = operation.changes && !(operation.has_dry_run() && dry_run != nullptr && dry_run->is_true());
    }
    if (given.changes && options_.is_read_only) return std::string();  // finish() refuses it
    if (given.changes) given.subject = subject_of(arguments);
    std::string result = work(given, arguments);
    if (!given.changes && result.size() > options_.budget.result_size_max)
      throw LimitError("the results", options_.budget.result_size_max);
    return result;
  };
  run(request, parse_and_work, [this, request](HttpResponse response) {
    finish(*request, std::move(response));
    workers_.release(std::move(request->session));
  });
}

void Console::run(const RequestPtr& request, std::function<std::string()> work,
                  std::function<void(HttpResponse)> done) {
  workers_.post(request->owner, [this, request, work = std::move(work), done = std::move(done)]() mutable {
    HttpResponse response;
    try {
      if (request->is_cancelled) throw admin::Error(ErrorCode::closed, "the request was cancelled");
      response = json_response(work());
    } catch (const LimitError& error) {
      request->limit = error.limit;
      response = error_response(error);
    } catch (const admin::Error& error) {
      response = error_response(error);
    } catch (const std::exception& error) {  // a page must not end the node
      response = error_response(500, ErrorCode::unknown_server_error, error.what());
    }
    {
      const std::lock_guard lock(mutex_);
      results_.emplace_back(
          [done = std::move(done), response = std::move(response)]() mutable { done(std::move(response)); });
      has_results_ = true;
    }
    loop_.wake();
  });
  requests_.emplace(request->id, request);
}

void Console::finish(const Request& request, HttpResponse response) {
  if (request.changes) {
    record_({request.operation, request.session->user(), request.address, request.subject,
             options_.is_read_only ? 403 : response.status});
  }
  if (request.changes && options_.is_read_only)
    return respond(request.id, error_response(403, ErrorCode::policy_violation, "this console is read-only"));
  if (request.limit) report_(*request.limit, request.owner);
  if (request.changes) {
    counts_.changes += response.status == 200 ? 1 : 0;
    sink_.info("a change was requested in the console", {{"user", request.session->user()},
                                                         {"address", request.address},
                                                         {"operation", request.operation},
                                                         {"about", request.subject},
                                                         {"status", response.status}});
  }
  if (response.status == 401 && !options_.mechanisms.empty()) {
    workers_.release(logins_.remove(request.token));
    response = login_needed("the cluster no longer accepts the credentials of this session");
  }
  // The console's own credentials were refused, which no login can help.
  if (response.status == 401 && options_.mechanisms.empty()) response.status = 503;
  respond(request.id, std::move(response));
}

void Console::turn(Instant now) {
  std::vector<std::function<void()>> results;
  {
    const std::lock_guard lock(mutex_);
    results.swap(results_);
    has_results_ = false;
  }
  for (const auto& result : results) result();
  for (auto& unused : logins_.limit_clients()) workers_.release(std::move(unused));
  if (now < next_sweep_) return;
  for (auto& unused : logins_.sweep(now)) workers_.release(std::move(unused));
  next_sweep_ = logins_.is_idle() ? Instant::never() : now + kSweepInterval;
}

// --- Sessions

HttpResponse Console::login_needed(std::string_view why) const {
  JsonArray needs;
  if (options_.link != Options::Link::open) needs.add("link");
  if (!password_mechanism(options_).empty()) needs.add("password");
  if (takes_tokens(options_)) needs.add("token");
  HttpResponse response = json_response(
      to_json(Fields{{"error", why}, {"code", error_name(ErrorCode::sasl_authentication_failed)}, {"needs", needs}}));
  response.status = 401;
  response.headers.push_back({"WWW-Authenticate", "Bearer"});
  return response;
}

void Console::log_in(const RequestPtr& request) {
  constexpr size_t kLoginValuesMax = 16;
  constexpr size_t kLoggedUserSizeMax = 256;
  const JsonValue arguments = parse_arguments(request->body, kLoginValuesMax);
  const admin::Arguments given(arguments, {"link", "user", "password", "token"});
  const Credentials credentials{given.text("user", ""), given.text("password", ""), given.text("token", "")};
  const std::string link = given.text("link", "");
  const auto fail = [this, id = request->id, address = request->address](const std::string& user,
                                                                         HttpResponse response) {
    ++counts_.failed_logins;
    if (failure_log_.try_acquire(monotonic_now())) {
      sink_.info("a console login failed", {{"user", std::string_view(user).substr(0, kLoggedUserSizeMax)},
                                            {"address", address},
                                            {"suppressed", failure_log_.take_suppressed_count()}});
    }
    record_({"login", user, address, "", response.status});
    port_->server.fail_login(id);
    respond(id, std::move(response));
  };
  const auto admit = [this, id = request->id, address = request->address](SessionPtr session) {
    logins_.forgive(address);
    record_({"login", session->user(), address, "", 200});
    std::string token;
    workers_.release(logins_.add(std::move(session), monotonic_now(), token));
    if (options_.link == Options::Link::one_time) options_.on_new_link(url());
    respond(id, json_response(R"({"session":")" + token + "\"}"));
  };
  if (!logins_.count_attempt(request->address, monotonic_now())) {
    port_->server.fail_login(request->id);
    return respond(request->id, refusal(429, "too many logins from this address have failed; try again in a minute"));
  }
  if (!logins_.accepts_link(link)) return fail("", login_needed("the link's token is wrong, or has already been used"));
  if (options_.mechanisms.empty()) return admit(logins_.common_session());

  const auto session =
      std::make_shared<Session>(client_settings_for(options_, credentials), credentials.name(), options_.budget);
  const auto work = [request, session, credentials, faults = faults_] {
    if (faults != nullptr) session->set_added_nodes(faults->added_nodes());
    session->authenticate(request->is_cancelled,
                          faults != nullptr && faults->is_admin(credentials.user, credentials.password));
    if (faults != nullptr) session->check_fault_permission(request->is_cancelled);
    return std::string();
  };
  run(request, work, [this, session, fail, admit](HttpResponse response) {
    if (response.status == 200) return admit(session);
    fail(session->user(),
         response.status == 401 ? login_needed("the user or the password is wrong") : std::move(response));
    workers_.release(session->disconnect());
  });
}

HttpResponse Console::describe_session(const Request& request) const {
  return json_response(to_json(Fields{{"version", OTTLA_VERSION},
                                      {"user", admin::null_if(options_.mechanisms.empty(), request.session->user())},
                                      {"readOnly", options_.is_read_only},
                                      {"cluster", options_.cluster.has_value()},
                                      {"faults", faults_ != nullptr && request.session->may_inject_faults()},
                                      {"simulation", options_.simulate != nullptr},
                                      {"commandOptions", options_.command_options}}));
}

}  // namespace ottla::console
