// Ottla's C++17 API: header-only classes that own the handles of ottla.h and throw its errors as exceptions.
//
//   ottla::Cluster cluster({{"num.partitions", "3"}});
//   ottla::Client client({{"bootstrap.servers", cluster.bootstrap_servers()}});
//
// ottla.h describes what each call does. Its conventions apply here too, especially threads (6), stability (10), fork
// (12) and aborts (13). Classes and methods marked "Provisional" may change in a minor release.
#ifndef OTTLA_OTTLA_HPP
#define OTTLA_OTTLA_HPP

#include <ottla/ottla.h>

#include <exception>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ottla {
// Every part of a program compiles its own copy of these inline functions. The namespace gives each minor version its
// own class names, so parts built against different versions can coexist in one program.
static_assert(OTTLA_VERSION_MAJOR == 0 && OTTLA_VERSION_MINOR == 1, "the namespace below has the version's name");
inline namespace v0_1 {

// The exception that a failed call throws.
class Error : public std::exception {
 public:
  // Takes ownership of the error, which must not be null.
  explicit Error(ottla_error* error) : error_(error, ottla_error_destroy) {}

  [[nodiscard]] int32_t code() const noexcept { return ottla_error_code(error_.get()); }
  // Kafka's name for the code, such as "OFFSET_OUT_OF_RANGE".
  [[nodiscard]] std::string_view name() const noexcept { return ottla_error_name(error_.get()); }
  [[nodiscard]] std::string_view message() const noexcept { return ottla_error_message(error_.get()); }
  [[nodiscard]] const char* what() const noexcept override { return ottla_error_message(error_.get()); }
  [[nodiscard]] bool is_retriable() const noexcept { return ottla_error_is_retriable(error_.get()); }
  [[nodiscard]] bool is_fatal() const noexcept { return ottla_error_is_fatal(error_.get()); }
  [[nodiscard]] bool is_abortable() const noexcept { return ottla_error_is_abortable(error_.get()); }

 private:
  std::shared_ptr<ottla_error> error_;  // shared because exceptions must be copyable
};

inline void throw_if(ottla_error* error) {
  if (error != nullptr) throw Error(error);
}

inline std::string_view version() noexcept { return ottla_version(); }

// The level of a log line.
enum class LogLevel : int32_t {
  debug = OTTLA_LOG_DEBUG,
  info = OTTLA_LOG_INFO,
  warn = OTTLA_LOG_WARN,
  error = OTTLA_LOG_ERROR
};

// Whether a scope, such as "node" or "producer", has a setting of this name.
inline bool setting_exists(const std::string& scope, const std::string& name) noexcept {
  return ottla_setting_exists(scope.c_str(), name.c_str());
}
inline bool setting_is_list(const std::string& scope, const std::string& name) noexcept {
  return ottla_setting_is_list(scope.c_str(), name.c_str());
}

class Queue;

// The settings, log callback and node count used to open a cluster or a client. Copies share their state, so a change
// to one copy affects all of them.
class Options {
 public:
  using Log = std::function<void(LogLevel level, std::string_view line)>;

  Options() : shared_(std::make_shared<Shared>()) {}
  Options(const Options&) = default;  // no move constructor, because a move would leave `shared_` null
  Options& operator=(const Options&) = default;
  Options(std::initializer_list<std::pair<std::string_view, std::string_view>> settings) : Options() {
    for (const auto& [name, value] : settings) set(name, value);
  }

  Options& set(std::string_view name, std::string_view value) {
    for (const std::string_view text : {name, value}) {
      if (text.find('\0') != text.npos) throw std::invalid_argument("a setting's name or value contains a null byte");
    }
    throw_if(ottla_options_set(shared_->handle.get(), std::string(name).c_str(), std::string(value).c_str()));
    return *this;
  }
  // Sets the number of nodes in the cluster.
  Options& set_node_count(int32_t count) {
    throw_if(ottla_options_set_node_count(shared_->handle.get(), count));
    return *this;
  }
  // `log` runs on one of the library's threads, and must follow the rules of ottla_log_callback. Any exception that it
  // throws is ignored.
  Options& set_log(Log log) {
    auto kept = log ? std::make_shared<Log>(std::move(log)) : nullptr;
    throw_if(ottla_options_set_log(shared_->handle.get(), kept ? &call : nullptr, kept.get()));
    shared_->log = std::move(kept);
    return *this;
  }
  // Sends the log to a queue instead of a callback (ottla_options_set_log_queue).
  Options& set_log_queue(const Queue& queue);

  [[nodiscard]] const ottla_options* handle() const noexcept { return shared_->handle.get(); }
  [[nodiscard]] const std::shared_ptr<Log>& log() const noexcept { return shared_->log; }

 private:
  static void call(void* context, int32_t level, const char* line) noexcept {
    try {
      (*static_cast<Log*>(context))(static_cast<LogLevel>(level), line);
    } catch (...) {
    }
  }

  struct Shared {
    std::unique_ptr<ottla_options, void (*)(ottla_options*)> handle{ottla_options_create(), ottla_options_destroy};
    std::shared_ptr<Log> log;  // the callback that `handle` points to
  };
  std::shared_ptr<Shared> shared_;
};

// A cluster in this process. It runs until close() is called or the object is destroyed.
class Cluster {
 public:
  Cluster() : Cluster(Options()) {}
  explicit Cluster(const Options& options) : log_(options.log()) {
    ottla_cluster* opened = nullptr;
    throw_if(ottla_cluster_open(options.handle(), &opened));
    handle_.reset(opened);
  }
  Cluster(std::initializer_list<std::pair<std::string_view, std::string_view>> settings) : Cluster(Options(settings)) {}

  Cluster(Cluster&&) noexcept = default;
  // Closes the old cluster before releasing its log callback, which the cluster may call until it is closed.
  Cluster& operator=(Cluster&& other) noexcept {
    handle_ = std::move(other.handle_);
    log_ = std::move(other.log_);
    return *this;
  }

  // Both throw if the cluster is closed, or if another process opened it.
  [[nodiscard]] std::string bootstrap_servers() const {
    const char* servers = nullptr;
    throw_if(ottla_cluster_bootstrap_servers(handle_.get(), &servers));
    return servers;
  }
  [[nodiscard]] std::string data_directory() const {
    const char* directory = nullptr;
    throw_if(ottla_cluster_data_directory(handle_.get(), &directory));
    return directory;
  }
  // The bootstrap servers of a listener (ottla_cluster_listener_servers). Provisional.
  [[nodiscard]] std::string listener_servers(const std::string& listener) const {
    const char* servers = nullptr;
    throw_if(ottla_cluster_listener_servers(handle_.get(), listener.c_str(), &servers));
    return servers;
  }
  // The first call opens the registry's port.
  [[nodiscard]] std::string schema_registry_url() const {
    const char* url = nullptr;
    throw_if(ottla_cluster_schema_registry_url(handle_.get(), &url));
    return url;
  }
  // The first call opens the web console's port (ottla_cluster_console_url). Provisional.
  [[nodiscard]] std::string console_url() const {
    const char* url = nullptr;
    throw_if(ottla_cluster_console_url(handle_.get(), &url));
    return url;
  }

  // These act on one node. Node numbers start at 1 (ottla_cluster_kill_node, ottla_cluster_start_node).
  void kill_node(int32_t number) const { throw_if(ottla_cluster_kill_node(handle_.get(), number)); }
  void stop_node(int32_t number) const { throw_if(ottla_cluster_stop_node(handle_.get(), number)); }
  void start_node(int32_t number) const { throw_if(ottla_cluster_start_node(handle_.get(), number)); }
  void pause_node(int32_t number) const { throw_if(ottla_cluster_pause_node(handle_.get(), number)); }
  void resume_node(int32_t number) const { throw_if(ottla_cluster_resume_node(handle_.get(), number)); }
  // Returns one of OTTLA_NODE_...
  [[nodiscard]] int32_t node_state(int32_t number) const {
    int32_t state = 0;
    throw_if(ottla_cluster_node_state(handle_.get(), number, &state));
    return state;
  }

  // Both return a node's number (ottla_cluster_add_node, ottla_cluster_controller).
  int32_t add_node(int64_t wait_ms = 60'000) const {
    int32_t number = 0;
    throw_if(ottla_cluster_add_node(handle_.get(), wait_ms, &number));
    return number;
  }
  [[nodiscard]] int32_t controller(int64_t wait_ms = 60'000) const {
    int32_t number = 0;
    throw_if(ottla_cluster_controller(handle_.get(), wait_ms, &number));
    return number;
  }
  // Stops and restarts each node in turn (ottla_cluster_rolling_restart).
  void rolling_restart(int64_t wait_ms = 60'000) const {
    throw_if(ottla_cluster_rolling_restart(handle_.get(), wait_ms));
  }

  // These cut and restore the link between two nodes.
  void cut_link(int32_t one, int32_t other) const { throw_if(ottla_cluster_cut_link(handle_.get(), one, other)); }
  void heal_link(int32_t one, int32_t other) const { throw_if(ottla_cluster_heal_link(handle_.get(), one, other)); }

  // Injects, lists or ends faults. The arguments and the result are JSON (ottla_cluster_fault). Provisional.
  std::string fault(const std::string& operation, const std::string& arguments = "{}", int64_t wait_ms = 60'000) const;

  // Waits until all replicas of all partitions are in sync. A `wait_ms` of -1 waits forever.
  void wait(int64_t wait_ms) const { throw_if(ottla_cluster_wait(handle_.get(), wait_ms)); }

  // The destructor closes the cluster too, but ignores errors.
  void close() { throw_if(ottla_cluster_close(handle_.get())); }

  [[nodiscard]] ottla_cluster* handle() const noexcept { return handle_.get(); }

 private:
  struct Destroy {
    void operator()(ottla_cluster* cluster) const noexcept { ottla_cluster_destroy(cluster); }
  };
  std::shared_ptr<Options::Log> log_;  // declared first, so that it outlives the cluster that calls it
  std::unique_ptr<ottla_cluster, Destroy> handle_;
};

// --- Clients

namespace detail {
template <auto kDestroy>
struct Destroy {
  template <class T>
  void operator()(T* handle) const noexcept {
    kDestroy(handle);
  }
};
template <class T, auto kDestroy>
using Owned = std::unique_ptr<T, Destroy<kDestroy>>;
inline std::vector<const char*> names_of(const std::vector<std::string>& topics) {
  std::vector<const char*> names;
  for (const std::string& topic : topics) names.push_back(topic.c_str());
  return names;
}

}  // namespace detail

// The results polled from a queue (ottla_events).
class Events {
 public:
  Events() = default;
  explicit Events(ottla_events* polled) : handle_(polled) {}

  [[nodiscard]] size_t size() const noexcept { return ottla_events_count(handle_.get()); }
  [[nodiscard]] uint64_t tag(size_t index) const noexcept { return ottla_events_tags(handle_.get())[index]; }
  [[nodiscard]] int32_t code(size_t index) const noexcept { return ottla_events_codes(handle_.get())[index]; }
  [[nodiscard]] int32_t partition(size_t index) const noexcept { return ottla_events_partitions(handle_.get())[index]; }
  [[nodiscard]] int64_t offset(size_t index) const noexcept { return ottla_events_offsets(handle_.get())[index]; }
  [[nodiscard]] std::string_view text(size_t index) const noexcept { return ottla_events_text(handle_.get(), index); }
  [[nodiscard]] bool may_be_stored(size_t index) const noexcept {
    return ottla_events_may_be_stored(handle_.get(), index);
  }
  [[nodiscard]] ottla_events* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owned<ottla_events, ottla_events_destroy> handle_;
};

// A completion queue. It must outlive every operation that was started with it.
class Queue {
 public:
  explicit Queue(size_t limit) {
    ottla_queue* opened = nullptr;
    throw_if(ottla_queue_open(limit, &opened));
    handle_.reset(opened);
  }
  // Takes all results from the queue. The result is empty if none arrives in time.
  [[nodiscard]] Events poll(int64_t wait_ms) const {
    ottla_events* events = nullptr;
    throw_if(ottla_queue_poll(handle_.get(), wait_ms, &events));
    return Events(events);
  }
  [[nodiscard]] int32_t fd() const {
    int32_t fd = -1;
    throw_if(ottla_queue_fd(handle_.get(), &fd));
    return fd;
  }
  // How many log lines were dropped because the queue was full.
  [[nodiscard]] size_t dropped_count() const {
    size_t count = 0;
    throw_if(ottla_queue_dropped_count(handle_.get(), &count));
    return count;
  }
  [[nodiscard]] ottla_queue* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owned<ottla_queue, ottla_queue_destroy> handle_;
};

inline Options& Options::set_log_queue(const Queue& queue) {
  throw_if(ottla_options_set_log_queue(shared_->handle.get(), queue.handle()));
  shared_->log = nullptr;
  return *this;
}

// A connection to a cluster: ottla::Client client({{"bootstrap.servers", "127.0.0.1:9092"}});
class Client {
 public:
  explicit Client(const Options& options) : log_(options.log()) {
    ottla_client* opened = nullptr;
    throw_if(ottla_client_open(options.handle(), &opened));
    handle_.reset(opened);
  }
  Client(std::initializer_list<std::pair<std::string_view, std::string_view>> settings) : Client(Options(settings)) {}

  void connect(int64_t wait_ms) const { throw_if(ottla_client_connect(handle_.get(), wait_ms)); }
  // Adds an event to the queue once the client is connected (ottla_client_notify_connected).
  void notify_connected(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_client_notify_connected(handle_.get(), queue.handle(), tag));
  }
  // Runs an admin operation and waits for its result. The arguments and the result are JSON (ottla_client_admin).
  [[nodiscard]] std::string admin(const std::string& operation, const std::string& arguments = "{}",
                                  int64_t timeout_ms = 30'000) const {
    const Queue queue(1);
    admin(operation, arguments, timeout_ms, queue, 0);
    return response_of(queue.poll(-1));
  }
  void admin(const std::string& operation, const std::string& arguments, int64_t timeout_ms, const Queue& queue,
             uint64_t tag) const {
    throw_if(ottla_client_admin(handle_.get(), operation.c_str(), arguments.c_str(), timeout_ms, queue.handle(), tag));
  }
  // Sends any Kafka request and waits for the response. Both are JSON (ottla_client_request).
  [[nodiscard]] std::string request(const std::string& api, const std::string& body, const std::string& to = {},
                                    int64_t timeout_ms = 30'000) const {
    const Queue queue(1);
    request(api, body, to, timeout_ms, queue, 0);
    return response_of(queue.poll(-1));
  }
  void request(const std::string& api, const std::string& body, const std::string& to, int64_t timeout_ms,
               const Queue& queue, uint64_t tag) const {
    throw_if(
        ottla_client_request(handle_.get(), api.c_str(), body.c_str(), to.c_str(), timeout_ms, queue.handle(), tag));
  }
  // Returns the text of a single event that holds the response to a request. Throws if the event has an error.
  [[nodiscard]] static std::string response_of(const Events& events) {
    if (events.code(0) == OTTLA_ERROR_NONE) return std::string(events.text(0));
    const std::string_view more = events.text(0);
    throw std::runtime_error(std::string(ottla_code_name(events.code(0))) + ": " +
                             (more.empty() ? ottla_code_description(events.code(0)) : std::string(more)));
  }
  [[nodiscard]] ottla_client* handle() const noexcept { return handle_.get(); }
  [[nodiscard]] const std::shared_ptr<Options::Log>& log() const noexcept { return log_; }

 private:
  std::shared_ptr<Options::Log> log_;
  detail::Owned<ottla_client, ottla_client_destroy> handle_;
};

class Schema;

// A table whose rows become records (ottla_table). It takes ownership of the stream. Provisional.
class Table {
 public:
  explicit Table(ArrowArrayStream* stream, const std::string& key = {}, const std::string& timestamp = {}) {
    ottla_table* opened = nullptr;
    throw_if(ottla_table_open(stream, key.empty() ? nullptr : key.c_str(),
                              timestamp.empty() ? nullptr : timestamp.c_str(), &opened));
    handle_.reset(opened);
  }
  // Opens a table whose rows are encoded with the schema, or as JSON if it is null (ottla_table_open_typed).
  [[nodiscard]] static Table typed(ArrowArrayStream* stream, const Schema* schema, const std::string& message = {},
                                   const std::string& key = {}, const std::string& timestamp = {});
  // Opens a table whose columns are the parts of a record (ottla_table_open_records). If a schema is given, it encodes
  // a column of JSON text.
  [[nodiscard]] static Table of_records(ArrowArrayStream* stream, const Schema* key = nullptr,
                                        const Schema* value = nullptr, const std::string& key_message = {},
                                        const std::string& value_message = {});
  [[nodiscard]] ottla_table* handle() const noexcept { return handle_.get(); }

 private:
  Table() = default;

  detail::Owned<ottla_table, ottla_table_destroy> handle_;
};

// Sends records (ottla_producer_send). A key or value that is not given is null.
class Producer {
 public:
  using Text = std::optional<std::string_view>;
  struct Record {
    Text key = {};
    Text value = {};
    int32_t partition = -1;
    int64_t timestamp = -1;
    std::vector<std::pair<std::string, Text>> headers = {};
  };

  Producer(const Client& client, const Queue& queue) {
    ottla_producer* opened = nullptr;
    throw_if(ottla_producer_open(client.handle(), queue.handle(), &opened));
    handle_.reset(opened);
  }
  // Creates a transactional producer (ottla_producer_open_transactional).
  Producer(const Client& client, const Queue& queue, const std::string& transactional_id, uint64_t tag) {
    ottla_producer* opened = nullptr;
    throw_if(
        ottla_producer_open_transactional(client.handle(), queue.handle(), transactional_id.c_str(), tag, &opened));
    handle_.reset(opened);
  }
  void begin_transaction() const { throw_if(ottla_producer_begin_transaction(handle_.get())); }
  // Adds an offset for a group that has no members (ottla_producer_send_group_offset_to_transaction).
  void send_group_offset_to_transaction(const std::string& group, const std::string& topic, int32_t partition,
                                        int64_t next_offset) const {
    throw_if(ottla_producer_send_group_offset_to_transaction(handle_.get(), group.c_str(), topic.c_str(), partition,
                                                             next_offset));
  }
  void commit_transaction() const { throw_if(ottla_producer_commit_transaction(handle_.get())); }
  void abort_transaction() const { throw_if(ottla_producer_abort_transaction(handle_.get())); }
  // Non-blocking variants. An event with the tag reports the result.
  void commit_transaction_async(uint64_t tag) const {
    throw_if(ottla_producer_commit_transaction_async(handle_.get(), tag));
  }
  void abort_transaction_async(uint64_t tag) const {
    throw_if(ottla_producer_abort_transaction_async(handle_.get(), tag));
  }
  void send(const std::string& topic, const Record& record, uint64_t tag, int64_t wait_ms = -1) const {
    std::vector<const char*> names;
    std::vector<const void*> values;
    std::vector<size_t> sizes;
    for (const auto& [name, value] : record.headers) {
      names.push_back(name.c_str());
      values.push_back(data_of(value));
      sizes.push_back(value ? value->size() : 0);
    }
    throw_if(ottla_producer_send_with_headers(handle_.get(), topic.c_str(), record.partition, record.timestamp,
                                              data_of(record.key), record.key ? record.key->size() : 0,
                                              data_of(record.value), record.value ? record.value->size() : 0,
                                              names.size(), names.data(), values.data(), sizes.data(), wait_ms, tag));
  }
  // Sends several values without keys in one call (ottla_producer_send_many).
  void send_many(const std::string& topic, const std::vector<std::string_view>& values, uint64_t first_tag,
                 int64_t wait_ms = -1) const {
    std::vector<const void*> data;
    std::vector<size_t> sizes;
    for (const std::string_view value : values) {
      data.push_back(data_of(value));
      sizes.push_back(value.size());
    }
    size_t sent = 0;
    throw_if(ottla_producer_send_many(handle_.get(), topic.c_str(), -1, values.size(), nullptr, nullptr, data.data(),
                                      sizes.data(), wait_ms, first_tag, &sent));
  }
  // Sends the next rows of a table and returns how many, or 0 at the end (ottla_producer_send_table). Provisional.
  size_t send(const std::string& topic, const Table& table, uint64_t first_tag, int64_t wait_ms = -1) const {
    size_t sent = 0;
    throw_if(ottla_producer_send_table(handle_.get(), topic.c_str(), table.handle(), wait_ms, first_tag, &sent));
    return sent;
  }
  // Adds an event to the queue once a send that found the buffer full should be retried
  // (ottla_producer_notify_writable).
  void notify_writable(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_producer_notify_writable(handle_.get(), queue.handle(), tag));
  }
  // Waits until each record is stored or has failed. Its event says which (ottla_producer_flush).
  void flush(int64_t wait_ms = -1) const { throw_if(ottla_producer_flush(handle_.get(), wait_ms)); }
  void start_flush() const { throw_if(ottla_producer_start_flush(handle_.get())); }
  // Says why records of the topic, or of any topic, are still waiting. Empty if none has met an error.
  [[nodiscard]] std::string last_error(const std::string& topic = {}) const {
    ottla_error* error = ottla_producer_last_error(handle_.get(), topic.c_str());
    return error == nullptr ? std::string() : std::string(Error(error).message());
  }
  [[nodiscard]] ottla_producer* handle() const noexcept { return handle_.get(); }

 private:
  // An empty string_view may have a null data(), which the C API would read as a null key or value.
  static const void* data_of(const Text& text) {
    return text && text->data() == nullptr ? "" : text ? text->data() : nullptr;
  }

  detail::Owned<ottla_producer, ottla_producer_destroy> handle_;
};

// Records from one partition (ottla_batch).
class Batch {
 public:
  Batch() = default;
  explicit Batch(ottla_batch* polled) : handle_(polled) {}

  [[nodiscard]] size_t size() const noexcept { return ottla_batch_count(handle_.get()); }
  [[nodiscard]] std::string_view topic() const noexcept { return ottla_batch_topic(handle_.get()); }
  [[nodiscard]] int32_t partition() const noexcept { return ottla_batch_partition(handle_.get()); }
  [[nodiscard]] int64_t offset(size_t index) const noexcept { return ottla_batch_offsets(handle_.get())[index]; }
  [[nodiscard]] int64_t timestamp(size_t index) const noexcept { return ottla_batch_timestamps(handle_.get())[index]; }
  // The job's delivery count, starting at 1. Valid only for a Worker's batches. Provisional.
  [[nodiscard]] int32_t attempt(size_t index) const noexcept { return ottla_batch_attempts(handle_.get())[index]; }
  [[nodiscard]] std::optional<std::string_view> key(size_t index) const { return cell(ottla_batch_keys, index); }
  [[nodiscard]] std::optional<std::string_view> value(size_t index) const { return cell(ottla_batch_values, index); }
  [[nodiscard]] std::vector<std::pair<std::string_view, std::optional<std::string_view>>> headers(size_t index) const {
    std::vector<std::pair<std::string_view, std::optional<std::string_view>>> found;
    const int64_t* bounds = ottla_batch_header_bounds(handle_.get());
    for (int64_t at = bounds[index]; at < bounds[index + 1]; ++at) {
      const auto place = static_cast<size_t>(at);
      found.emplace_back(*cell(ottla_batch_header_names, place), cell(ottla_batch_header_values, place));
    }
    return found;
  }
  [[nodiscard]] ottla_batch* handle() const noexcept { return handle_.get(); }

 private:
  template <class Column>
  [[nodiscard]] std::optional<std::string_view> cell(Column column, size_t index) const {
    const int64_t* bounds = nullptr;
    const uint8_t* bytes = nullptr;
    const uint8_t* is_set = nullptr;
    column(handle_.get(), &bounds, &bytes, &is_set);
    if (is_set[index] == 0) return std::nullopt;
    return std::string_view(reinterpret_cast<const char*>(bytes) + bounds[index],
                            static_cast<size_t>(bounds[index + 1] - bounds[index]));
  }

  detail::Owned<ottla_batch, ottla_batch_destroy> handle_;
};

class Decoder;

// The records that one poll read from all partitions (ottla_batches). Provisional.
class Batches {
 public:
  struct Partition {
    const char* topic = nullptr;
    int32_t partition = 0;
    size_t record_count = 0;
    int64_t start_offset = 0;
    int64_t next_offset = 0;
    int64_t end_offset = 0;
  };

  explicit Batches(ottla_batches* polled) : handle_(polled) {}

  [[nodiscard]] std::vector<Partition> partitions() const {
    std::vector<Partition> all(ottla_batches_partition_count(handle_.get()));
    for (size_t at = 0; at < all.size(); ++at) {
      Partition& partition = all[at];
      throw_if(ottla_batches_partition(handle_.get(), at, &partition.topic, &partition.partition,
                                       &partition.record_count, &partition.start_offset, &partition.next_offset,
                                       &partition.end_offset));
    }
    return all;
  }
  // Exports the records of one topic as a stream, which the caller must release (ottla_batches_export).
  [[nodiscard]] ArrowArrayStream table(const std::string& topic) const {
    ArrowArrayStream stream{};
    throw_if(ottla_batches_export(handle_.get(), topic.c_str(), &stream));
    return stream;
  }
  // Decodes the records of one topic into typed columns (ottla_batches_decode). A decoder may be null.
  [[nodiscard]] Batches decode(const std::string& topic, const Decoder* keys, const Decoder* values,
                               int64_t wait_ms) const;
  [[nodiscard]] ottla_batches* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owned<ottla_batches, ottla_batches_destroy> handle_;
};

// Reads offset ranges of partitions (ottla_reader).
class Reader {
 public:
  explicit Reader(const Client& client, bool follow = false) {
    ottla_reader* opened = nullptr;
    throw_if(ottla_reader_open(client.handle(), follow, &opened));
    handle_.reset(opened);
  }
  void add(const std::string& topic, int32_t partition, int64_t start, int64_t end) const {
    throw_if(ottla_reader_add(handle_.get(), topic.c_str(), partition, start, end));
  }
  // Returns the next records. The batch is empty on a timeout, or when everything has been read and at_end() is true.
  [[nodiscard]] Batch poll(int64_t wait_ms) {
    ottla_batch* batch = nullptr;
    throw_if(ottla_reader_poll(handle_.get(), wait_ms, &batch, &at_end_));
    return Batch(batch);
  }
  [[nodiscard]] bool at_end() const noexcept { return at_end_; }
  // Adds an event to the queue once the reader should be polled again (ottla_reader_notify_readable).
  void notify_readable(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_reader_notify_readable(handle_.get(), queue.handle(), tag));
  }
  // Moves this reader into an Arrow C stream (ottla_reader_export). Provisional.
  void export_to(ArrowArrayStream* stream, bool text_keys, bool text_values) && {
    throw_if(ottla_reader_export(handle_.get(), text_keys, text_values, stream));
    (void)handle_.release();
  }
  // The same with typed columns (ottla_reader_export_typed). A decoder may be null. Provisional.
  void export_typed_to(ArrowArrayStream* stream, bool text_keys, bool text_values, const Decoder* keys,
                       const Decoder* values, bool bad_as_null, int64_t wait_ms) &&;

 private:
  detail::Owned<ottla_reader, ottla_reader_destroy> handle_;
  bool at_end_ = false;
};

// Reads topics as a member of a consumer group (ottla_consumer).
class Consumer {
 public:
  Consumer(const Client& client, const std::string& group, const std::vector<std::string>& topics, bool follow = true)
      : log_(client.log()) {
    const std::vector<const char*> names = detail::names_of(topics);
    ottla_consumer* opened = nullptr;
    throw_if(ottla_consumer_open(client.handle(), group.c_str(), names.size(), names.data(), follow, &opened));
    handle_.reset(opened);
  }
  // Creates a Kafka-style consumer, for use with subscribe() or assign() (ottla_consumer_create).
  [[nodiscard]] static Consumer create(const Client& client, const std::optional<std::string>& group,
                                       bool auto_commit) {
    ottla_consumer* created = nullptr;
    throw_if(ottla_consumer_create(client.handle(), group ? group->c_str() : nullptr, auto_commit, &created));
    return Consumer(client, created);
  }
  Consumer(Consumer&&) noexcept = default;
  // Destroys the old consumer before releasing its log callback, which the consumer may call until then.
  Consumer& operator=(Consumer&& other) noexcept {
    handle_ = std::move(other.handle_);
    log_ = std::move(other.log_);
    at_end_ = other.at_end_;
    return *this;
  }

  // Returns the next records. The batch is empty on a timeout, or when everything has been read and at_end() is true.
  [[nodiscard]] Batch poll(int64_t wait_ms, size_t record_count_max = SIZE_MAX) {
    ottla_batch* batch = nullptr;
    throw_if(ottla_consumer_poll(handle_.get(), record_count_max, wait_ms, &batch, &at_end_));
    return Batch(batch);
  }
  [[nodiscard]] bool at_end() const noexcept { return at_end_; }
  struct End {
    std::string topic;
    int32_t partition = 0;
    int64_t offset = 0;
  };
  // Returns the next records from all partitions, up to the given ends, and updates at_end()
  // (ottla_consumer_poll_batches). Provisional.
  [[nodiscard]] Batches poll_batches(size_t record_count_max, int64_t wait_ms, const std::vector<End>& ends = {}) {
    std::vector<const char*> topics;
    std::vector<int32_t> partitions;
    std::vector<int64_t> offsets;
    for (const End& end : ends) {
      topics.push_back(end.topic.c_str());
      partitions.push_back(end.partition);
      offsets.push_back(end.offset);
    }
    ottla_batches* batches = nullptr;
    throw_if(ottla_consumer_poll_batches(handle_.get(), record_count_max, ends.size(), topics.data(), partitions.data(),
                                         offsets.data(), wait_ms, &batches, &at_end_));
    return Batches(batches);
  }
  // Whether the records of the last poll are still assigned to this member (ottla_consumer_is_assignment_valid).
  [[nodiscard]] bool is_assignment_valid() const {
    bool is_valid = false;
    throw_if(ottla_consumer_is_assignment_valid(handle_.get(), &is_valid));
    return is_valid;
  }
  // Acknowledges all records in the partition below `next_offset`.
  void store_offset(const std::string& topic, int32_t partition, int64_t next_offset) const {
    throw_if(ottla_consumer_store_offset(handle_.get(), topic.c_str(), partition, next_offset));
  }
  // Acknowledges a single record, regardless of the records before it.
  void ack(const std::string& topic, int32_t partition, int64_t offset) const {
    throw_if(ottla_consumer_ack(handle_.get(), topic.c_str(), partition, offset));
  }
  // Marks the polled records as processed (ottla_consumer_advance).
  void advance() const { throw_if(ottla_consumer_advance(handle_.get())); }
  [[nodiscard]] bool has_processed() const {
    bool has_any = false;
    throw_if(ottla_consumer_has_processed(handle_.get(), &has_any));
    return has_any;
  }
  void ack_processed() const { throw_if(ottla_consumer_ack_processed(handle_.get())); }
  // Makes the next polls return unacknowledged records again (ottla_consumer_rewind).
  void rewind(bool processed_too) const { throw_if(ottla_consumer_rewind(handle_.get(), processed_too)); }
  // Call this after the transaction has committed the offsets from send_offsets_to_transaction().
  void mark_committed() const { throw_if(ottla_consumer_mark_committed(handle_.get())); }
  void commit_acked(int64_t wait_ms) const { throw_if(ottla_consumer_commit_acked(handle_.get(), wait_ms)); }
  void close() const { throw_if(ottla_consumer_close(handle_.get())); }
  // Non-blocking variants. An event with the tag reports the result.
  void notify_readable(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_consumer_notify_readable(handle_.get(), queue.handle(), tag));
  }
  void commit_acked_async(int64_t timeout_ms, const Queue& queue, uint64_t tag) const {
    throw_if(ottla_consumer_commit_acked_async(handle_.get(), timeout_ms, queue.handle(), tag));
  }
  void close_async(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_consumer_close_async(handle_.get(), queue.handle(), tag));
  }
  void subscribe(const std::vector<std::string>& topics) const {
    const std::vector<const char*> names = detail::names_of(topics);
    throw_if(ottla_consumer_subscribe(handle_.get(), names.size(), names.data()));
  }
  void subscribe_pattern(const std::string& pattern) const {
    throw_if(ottla_consumer_subscribe_pattern(handle_.get(), pattern.c_str()));
  }
  void assign(const std::vector<std::pair<std::string, int32_t>>& partitions) const {
    std::vector<const char*> topics;
    std::vector<int32_t> numbers;
    for (const auto& [topic, number] : partitions) {
      topics.push_back(topic.c_str());
      numbers.push_back(number);
    }
    throw_if(ottla_consumer_assign(handle_.get(), topics.size(), topics.data(), numbers.data()));
  }
  // Returns the assignment changes. Each event's tag is one of OTTLA_PARTITION_..., and its text is the topic.
  [[nodiscard]] Events poll_rebalance() const {
    ottla_events* changes = nullptr;
    throw_if(ottla_consumer_poll_rebalance(handle_.get(), &changes));
    return Events(changes);
  }
  void seek(const std::string& topic, int32_t partition, int64_t offset) const {
    throw_if(ottla_consumer_seek(handle_.get(), topic.c_str(), partition, offset));
  }
  void seek_to_timestamp(const std::string& topic, int32_t partition, int64_t timestamp) const {
    throw_if(ottla_consumer_seek_to_timestamp(handle_.get(), topic.c_str(), partition, timestamp));
  }
  void pause(const std::string& topic, int32_t partition) const {
    throw_if(ottla_consumer_pause(handle_.get(), topic.c_str(), partition));
  }
  void resume(const std::string& topic, int32_t partition) const {
    throw_if(ottla_consumer_resume(handle_.get(), topic.c_str(), partition));
  }
  void position_async(const std::string& topic, int32_t partition, const Queue& queue, uint64_t tag) const {
    throw_if(ottla_consumer_position_async(handle_.get(), topic.c_str(), partition, queue.handle(), tag));
  }
  void commit_offset_async(const std::string& topic, int32_t partition, int64_t next_offset, const Queue& queue,
                           uint64_t tag) const {
    throw_if(
        ottla_consumer_commit_offset_async(handle_.get(), topic.c_str(), partition, next_offset, queue.handle(), tag));
  }
  [[nodiscard]] ottla_consumer* handle() const noexcept { return handle_.get(); }

 private:
  Consumer(const Client& client, ottla_consumer* created) : log_(client.log()), handle_(created) {}

  std::shared_ptr<Options::Log> log_;  // declared first, so that it outlives the consumer that calls it
  detail::Owned<ottla_consumer, ottla_consumer_destroy> handle_;
  bool at_end_ = false;
};

// Provisional.
enum class JobOutcome : int32_t {
  done = OTTLA_JOB_DONE,
  retry = OTTLA_JOB_RETRY,
  reject = OTTLA_JOB_REJECT,
  unstarted = OTTLA_JOB_UNSTARTED
};

// A queue worker (ottla_worker). Only one thread at a time may take jobs, but any thread may finish them. Provisional.
class Worker {
 public:
  Worker(const Client& client, const std::string& group, const std::vector<std::string>& topics, bool follow = true) {
    const std::vector<const char*> names = detail::names_of(topics);
    ottla_worker* opened = nullptr;
    throw_if(ottla_worker_open(client.handle(), group.c_str(), names.size(), names.data(), follow, &opened));
    handle_ = {opened, Destroy{client.log()}};
  }

  // Returns the next jobs. The batch is empty on a timeout, or when no jobs are left and at_end() is true.
  [[nodiscard]] Batch take(size_t held_count_max, int64_t wait_ms) {
    ottla_batch* batch = nullptr;
    throw_if(ottla_worker_take(handle_.get(), held_count_max, wait_ms, &batch, &at_end_));
    return Batch(batch);
  }
  [[nodiscard]] bool at_end() const noexcept { return at_end_; }
  void finish(const std::string& topic, int32_t partition, int64_t offset, JobOutcome outcome) const {
    throw_if(ottla_worker_finish(handle_.get(), topic.c_str(), partition, offset, static_cast<int32_t>(outcome)));
  }
  void finish(const Batch& jobs, size_t index, JobOutcome outcome) const {
    throw_if(ottla_worker_finish(handle_.get(), ottla_batch_topic(jobs.handle()), jobs.partition(), jobs.offset(index),
                                 static_cast<int32_t>(outcome)));
  }
  void retry(const std::string& topic, int32_t partition, int64_t offset, const std::string& reason) const {
    throw_if(ottla_worker_retry(handle_.get(), topic.c_str(), partition, offset, reason.c_str()));
  }
  void reject(const std::string& topic, int32_t partition, int64_t offset, const std::string& reason) const {
    throw_if(ottla_worker_reject(handle_.get(), topic.c_str(), partition, offset, reason.c_str()));
  }
  [[nodiscard]] bool holds(const std::string& topic, int32_t partition, int64_t offset) const {
    bool is_held = false;
    throw_if(ottla_worker_holds(handle_.get(), topic.c_str(), partition, offset, &is_held));
    return is_held;
  }
  void commit(int64_t wait_ms) const { throw_if(ottla_worker_commit(handle_.get(), wait_ms)); }
  void close() const { throw_if(ottla_worker_close(handle_.get())); }
  // Non-blocking variants. An event with the tag reports the result.
  void notify_readable(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_worker_notify_readable(handle_.get(), queue.handle(), tag));
  }
  void commit_async(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_worker_commit_async(handle_.get(), queue.handle(), tag));
  }
  void close_async(const Queue& queue, uint64_t tag) const {
    throw_if(ottla_worker_close_async(handle_.get(), queue.handle(), tag));
  }
  [[nodiscard]] ottla_worker* handle() const noexcept { return handle_.get(); }

 private:
  struct Destroy {
    std::shared_ptr<Options::Log> log;  // must outlive the worker that calls it
    void operator()(ottla_worker* worker) const noexcept { ottla_worker_destroy(worker); }
  };

  std::unique_ptr<ottla_worker, Destroy> handle_;
  bool at_end_ = false;
};

// Adds the offsets that follow the consumer's unacknowledged records to the producer's transaction
// (ottla_producer_send_offsets_to_transaction).
inline void send_offsets_to_transaction(const Producer& producer, const Consumer& consumer) {
  throw_if(ottla_producer_send_offsets_to_transaction(producer.handle(), consumer.handle()));
}

// --- Schemas

namespace detail {
inline std::string take_text(ottla_buffer* made) {
  const Owned<ottla_buffer, ottla_buffer_destroy> buffer(made);
  return {ottla_buffer_data(made), ottla_buffer_size(made)};
}
inline const char* or_null(const std::string& text) { return text.empty() ? nullptr : text.c_str(); }
}  // namespace detail

inline std::string Cluster::fault(const std::string& operation, const std::string& arguments, int64_t wait_ms) const {
  ottla_buffer* result = nullptr;
  throw_if(ottla_cluster_fault(handle_.get(), operation.c_str(), arguments.c_str(), wait_ms, &result));
  return detail::take_text(result);
}

// A parsed schema (ottla_schema). An empty `message` selects the first message in a Protobuf file. Provisional.
class Schema {
 public:
  explicit Schema(ottla_schema* found) : handle_(found) {}
  // Parses a schema without a registry. `references` lists the schemas that it uses, with their names.
  static Schema parse(int32_t type, const std::string& text,
                      const std::vector<std::pair<std::string, const Schema*>>& references = {}) {
    return Schema(type, text, references);
  }
  // The same as parse() (ottla_schema_parse).
  Schema(int32_t type, const std::string& text,
         const std::vector<std::pair<std::string, const Schema*>>& references = {}) {
    std::vector<const char*> names;
    std::vector<const ottla_schema*> schemas;
    for (const auto& [name, schema] : references) {
      names.push_back(name.c_str());
      schemas.push_back(schema != nullptr ? schema->handle() : nullptr);
    }
    ottla_schema* parsed = nullptr;
    throw_if(ottla_schema_parse(type, text.c_str(), names.size(), names.data(), schemas.data(), &parsed));
    handle_.reset(parsed);
  }

  [[nodiscard]] int32_t id() const noexcept { return ottla_schema_id(handle_.get()); }
  [[nodiscard]] int32_t version() const noexcept { return ottla_schema_version(handle_.get()); }
  // Returns one of OTTLA_SCHEMA_...
  [[nodiscard]] int32_t type() const noexcept { return ottla_schema_type(handle_.get()); }
  [[nodiscard]] std::string_view text() const noexcept { return ottla_schema_text(handle_.get()); }
  [[nodiscard]] std::string describe(const std::string& message = {}) const {
    ottla_buffer* description = nullptr;
    throw_if(ottla_schema_describe(handle_.get(), detail::or_null(message), &description));
    return detail::take_text(description);
  }
  // Encodes JSON as a key or value in Confluent's wire format.
  [[nodiscard]] std::string encode(std::string_view json, const std::string& message = {}) const {
    ottla_buffer* encoded = nullptr;
    throw_if(ottla_schema_encode(handle_.get(), detail::or_null(message), json.empty() ? "" : json.data(), json.size(),
                                 &encoded));
    return detail::take_text(encoded);
  }
  [[nodiscard]] ottla_schema* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owned<ottla_schema, ottla_schema_destroy> handle_;
};

// A schema registry client (ottla_registry). `references` is JSON, or empty. Provisional.
class Registry {
 public:
  static constexpr int64_t kWaitMs = 30'000;
  struct Response {
    int32_t status = 0;
    std::string body;
  };

  explicit Registry(const Client& client, const Options& options = {}) : Registry(client.handle(), options) {}
  explicit Registry(const Options& options) : Registry(nullptr, options) {}

  [[nodiscard]] std::string url(int64_t wait_ms = kWaitMs) const {
    const char* found = nullptr;
    throw_if(ottla_registry_url(handle_.get(), wait_ms, &found));
    return found;
  }
  [[nodiscard]] Response request(const std::string& method, const std::string& target, const std::string& body = {},
                                 int64_t wait_ms = kWaitMs) const {
    int32_t status = 0;
    ottla_buffer* response = nullptr;
    throw_if(ottla_registry_request(handle_.get(), method.c_str(), target.c_str(), detail::or_null(body), wait_ms,
                                    &status, &response));
    return {status, detail::take_text(response)};
  }
  Schema register_schema(const std::string& subject, int32_t type, const std::string& text,
                         const std::string& references = {}, int64_t wait_ms = kWaitMs) const {
    return fetch(ottla_registry_register, subject.c_str(), type, text.c_str(), detail::or_null(references), wait_ms);
  }
  [[nodiscard]] Schema lookup(const std::string& subject, int32_t type, const std::string& text,
                              const std::string& references = {}, int64_t wait_ms = kWaitMs) const {
    return fetch(ottla_registry_lookup, subject.c_str(), type, text.c_str(), detail::or_null(references), wait_ms);
  }
  [[nodiscard]] Schema parse(int32_t type, const std::string& text, const std::string& references = {},
                             int64_t wait_ms = kWaitMs) const {
    return fetch(ottla_registry_parse, type, text.c_str(), detail::or_null(references), wait_ms);
  }
  [[nodiscard]] Schema get_version(const std::string& subject, int32_t version = OTTLA_SCHEMA_VERSION_LATEST,
                                   int64_t wait_ms = kWaitMs) const {
    return fetch(ottla_registry_get_version, subject.c_str(), version, wait_ms);
  }
  [[nodiscard]] Schema get_id(const std::string& subject, int32_t id, int64_t wait_ms = kWaitMs) const {
    return fetch(ottla_registry_get_id, subject.c_str(), id, wait_ms);
  }
  void close() const { throw_if(ottla_registry_close(handle_.get())); }
  [[nodiscard]] ottla_registry* handle() const noexcept { return handle_.get(); }

 private:
  Registry(ottla_client* client, const Options& options) {
    ottla_registry* opened = nullptr;
    throw_if(ottla_registry_open(client, options.handle(), &opened));
    handle_.reset(opened);
  }
  template <class Function, class... Arguments>
  Schema fetch(Function function, Arguments... arguments) const {
    ottla_schema* found = nullptr;
    throw_if(function(handle_.get(), arguments..., &found));
    return Schema(found);
  }

  detail::Owned<ottla_registry, ottla_registry_destroy> handle_;
};

// Decoded keys or values (ottla_decoded). Provisional.
class Decoded {
 public:
  explicit Decoded(ottla_decoded* made) : handle_(made) {}

  // Returns nullopt if the key or value was null, or could not be decoded.
  [[nodiscard]] std::optional<std::string_view> json(size_t index = 0) const {
    const int64_t* bounds = nullptr;
    const uint8_t* bytes = nullptr;
    const uint8_t* is_set = nullptr;
    ottla_decoded_json(handle_.get(), &bounds, &bytes, &is_set);
    if (is_set[index] == 0) return std::nullopt;
    return std::string_view(reinterpret_cast<const char*>(bytes) + bounds[index],
                            static_cast<size_t>(bounds[index + 1] - bounds[index]));
  }
  // Returns the reason why the row could not be decoded, or null if it was decoded.
  [[nodiscard]] const char* error(size_t index) const noexcept { return ottla_decoded_error(handle_.get(), index); }
  [[nodiscard]] int32_t type(size_t index) const noexcept { return ottla_decoded_types(handle_.get())[index]; }
  // Returns null if there is no such type.
  [[nodiscard]] const char* description(int32_t number) const noexcept {
    return ottla_decoded_description(handle_.get(), number);
  }

 private:
  detail::Owned<ottla_decoded, ottla_decoded_destroy> handle_;
};

// Decodes keys or values with the schemas that they refer to (ottla_decoder). Provisional.
class Decoder {
 public:
  explicit Decoder(const Registry& registry, const std::string& subject = {}, const Schema* reader = nullptr,
                   const std::string& message = {}) {
    ottla_decoder* opened = nullptr;
    throw_if(ottla_decoder_open(registry.handle(), subject.c_str(), reader != nullptr ? reader->handle() : nullptr,
                                detail::or_null(message), &opened));
    handle_.reset(opened);
  }
  [[nodiscard]] Decoded decode(std::string_view bytes, std::optional<std::string_view> header = {},
                               int64_t wait_ms = Registry::kWaitMs) const {
    const auto data_of = [](std::string_view text) { return text.empty() ? "" : text.data(); };
    ottla_decoded* decoded = nullptr;
    throw_if(ottla_decoder_decode(handle_.get(), data_of(bytes), bytes.size(), header ? data_of(*header) : nullptr,
                                  header ? header->size() : 0, wait_ms, &decoded));
    return Decoded(decoded);
  }
  [[nodiscard]] Decoded decode(const Batch& batch, bool keys = false, int64_t wait_ms = Registry::kWaitMs) const {
    ottla_decoded* decoded = nullptr;
    throw_if(ottla_decoder_decode_batch(handle_.get(), batch.handle(), keys, wait_ms, &decoded));
    return Decoded(decoded);
  }
  [[nodiscard]] ottla_decoder* handle() const noexcept { return handle_.get(); }

 private:
  detail::Owned<ottla_decoder, ottla_decoder_destroy> handle_;
};

inline void Reader::export_typed_to(ArrowArrayStream* stream, bool text_keys, bool text_values, const Decoder* keys,
                                    const Decoder* values, bool bad_as_null, int64_t wait_ms) && {
  throw_if(ottla_reader_export_typed(handle_.get(), text_keys, text_values, keys != nullptr ? keys->handle() : nullptr,
                                     values != nullptr ? values->handle() : nullptr, bad_as_null, wait_ms, stream));
  (void)handle_.release();
}

inline Batches Batches::decode(const std::string& topic, const Decoder* keys, const Decoder* values,
                               int64_t wait_ms) const {
  ottla_batches* decoded = nullptr;
  throw_if(ottla_batches_decode(handle_.get(), topic.c_str(), keys != nullptr ? keys->handle() : nullptr,
                                values != nullptr ? values->handle() : nullptr, wait_ms, &decoded));
  return Batches(decoded);
}

inline Table Table::typed(ArrowArrayStream* stream, const Schema* schema, const std::string& message,
                          const std::string& key, const std::string& timestamp) {
  ottla_table* opened = nullptr;
  throw_if(ottla_table_open_typed(stream, detail::or_null(key), detail::or_null(timestamp),
                                  schema != nullptr ? schema->handle() : nullptr, detail::or_null(message), &opened));
  Table table;
  table.handle_.reset(opened);
  return table;
}

inline Table Table::of_records(ArrowArrayStream* stream, const Schema* key, const Schema* value,
                               const std::string& key_message, const std::string& value_message) {
  ottla_table* opened = nullptr;
  throw_if(ottla_table_open_records(stream, key != nullptr ? key->handle() : nullptr, detail::or_null(key_message),
                                    value != nullptr ? value->handle() : nullptr, detail::or_null(value_message),
                                    &opened));
  Table table;
  table.handle_.reset(opened);
  return table;
}

// A cluster with simulated time, network and disks (ottla_simulation). Provisional.
class Simulation {
 public:
  explicit Simulation(const Options& options, uint64_t seed) {
    ottla_simulation* opened = nullptr;
    throw_if(ottla_simulation_open(options.handle(), seed, &opened));
    handle_.reset(opened);
  }
  // Executes a command or a query.
  std::string execute(const std::string& line) const {
    const char* output = nullptr;
    throw_if(ottla_simulation_execute(handle_.get(), line.c_str(), &output));
    return output;
  }
  // Executes a query whose result is a table. The caller must release the stream.
  [[nodiscard]] ArrowArrayStream table(const std::string& line) const {
    ArrowArrayStream stream{};
    throw_if(ottla_simulation_export(handle_.get(), line.c_str(), &stream));
    return stream;
  }
  // Creates a second simulation that replays the same steps up to this time.
  [[nodiscard]] Simulation rewind(int64_t to_us) const {
    ottla_simulation* earlier = nullptr;
    throw_if(ottla_simulation_rewind(handle_.get(), to_us, &earlier));
    return Simulation(earlier);
  }
  // The first call opens the web console's port (ottla_simulation_console_url).
  [[nodiscard]] std::string console_url() const {
    const char* url = nullptr;
    throw_if(ottla_simulation_console_url(handle_.get(), &url));
    return url;
  }
  [[nodiscard]] ottla_simulation* handle() const noexcept { return handle_.get(); }

 private:
  explicit Simulation(ottla_simulation* opened) : handle_(opened) {}
  detail::Owned<ottla_simulation, ottla_simulation_destroy> handle_;
};

}  // namespace v0_1
}  // namespace ottla

#endif  // OTTLA_OTTLA_HPP
