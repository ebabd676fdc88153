// The web console: an HTTP port with the pages of web/, and the JSON API that they use (docs/reference/console-api.md).
//
// The console is a Kafka client. Each user has a client of their own (session.h), so the brokers authorize every request.
// The loop only reads requests and writes responses. Operations run on threads that exist while a page is open.
// Users take turns there. An operation has a budget (budget.h), and is cancelled when its connection closes.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/server/console/logins.h"
#include "cluster/server/console/options.h"
#include "cluster/server/console/workers.h"
#include "cluster/transport/http/port.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/base/log_rate_limiter.h"

namespace ottla::console {

struct ApiOperation;

// What a user has done in the console. The views are valid during the call that gets it.
struct Activity {
  std::string_view operation;  // "login", or one that changes something
  std::string_view user;       // empty if the listener has no SASL
  // The network address of the browser.
  std::string_view address;
  std::string_view subject;  // a JSON object, or empty
  int32_t status = 0;
};

class Console final : private EventHandler {
 public:
  // The arguments outlive the console, which belongs to the loop's thread.
  static Result<std::unique_ptr<Console>, NetError> open(Loop& loop, JobThreads& threads, LogSink& sink,
                                                         Options options);
  ~Console() override;  // it waits for the operations that run, which give up soon

  // The address of a page, with the token if the link needs one. `page` is "/" or "/simulation?seed=7".
  [[nodiscard]] std::string url(const std::string& page = "/") const;
  // From now on the API has faults, and the pages have buttons for some. `faults` outlives the console.
  void offer(Faults& faults) { faults_ = &faults; }
  // `report` is called on the loop when a user has reached a limit.
  void on_limit(std::function<void(Limit, std::string_view user)> report) { report_ = std::move(report); }
  // `record` is called on the loop when a change or a login has ended.
  void on_activity(std::function<void(const Activity&)> record) { record_ = std::move(record); }
  // Accepts no more connections, and makes its operations give up. It does not block.
  void close();

  struct Counts {
    size_t sessions = 0;
    size_t port_memory_size = 0;
    uint64_t requests = 0;  // to the API
    uint64_t changes = 0;   // that have succeeded
    uint64_t failed_logins = 0;
  };
  [[nodiscard]] Counts counts() const;

 private:
  struct Request {
    HttpCallId id;
    // The network address of the browser.
    std::string address;
    std::string operation{};
    std::string body{};  // a tree of JSON is far larger, so only an operation that runs has one
    std::string token{};
    SessionPtr session{};
    std::string owner{};  // whose turn it takes
    std::atomic<bool> is_cancelled = false;
    // Its thread sets these:
    bool changes = false;  // under mutex_
    // What the change is about, for the log.
    std::string subject{};
    std::optional<Limit> limit{};
  };
  using RequestPtr = std::shared_ptr<Request>;

  Console(Loop& loop, LogSink& sink, Options options);
  void serve_file(HttpCallId id, const HttpRequest& request);
  void serve_api(HttpCallId id, HttpRequest http, const ClientAddress& address);
  void dispatch(const RequestPtr& request, bool is_get);
  void dispatch_fault(const RequestPtr& request, const std::string& name, bool is_get);
  // Runs `work` for a request on another thread, unless it is a change and the console is read-only.
  void start(const RequestPtr& request, const ApiOperation& operation,
             std::function<std::string(const Request&, const JsonValue& arguments)> work);
  void log_in(const RequestPtr& request);
  [[nodiscard]] HttpResponse describe_session(const Request& request) const;
  [[nodiscard]] HttpResponse login_needed(std::string_view why) const;
  // Runs `work` on another thread, and then `done` with its response on the loop.
  void run(const RequestPtr& request, std::function<std::string()> work, std::function<void(HttpResponse)> done);
  void finish(const Request& request, HttpResponse response);
  void respond(HttpCallId id, HttpResponse response);

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return has_results_; }
  [[nodiscard]] Instant next_deadline() const override { return next_sweep_; }

  Loop& loop_;
  LogSink& sink_;
  const Options options_;
  std::string origin_;  // "http://127.0.0.1:9080"
  Faults* faults_ = nullptr;
  Counts counts_;
  LogRateLimiter failure_log_;
  Instant next_sweep_ = Instant::never();
  bool is_closed_ = false;
  std::function<void(Limit, std::string_view)> report_ = [](Limit, std::string_view) {};
  std::function<void(const Activity&)> record_ = [](const Activity&) {};
  std::map<HttpCallId, RequestPtr> requests_;  // that the workers have
  std::unique_ptr<HttpPort> port_;
  Logins logins_;
  std::mutex mutex_;  // guards results_
  std::vector<std::function<void()>> results_;
  std::atomic<bool> has_results_ = false;
  Workers workers_;  // its threads use all of the above
};

}  // namespace ottla::console
