// Puts one window of load on a broker, and prints what it measured as a line of JSON. `bench_load --help` has the
// options.
//
// It connects and prepares, prints "ready", and waits for a line on its standard input. So its caller can measure the
// brokers during the window alone. Any error in a response ends it.
//
// The modes produce, fetch, stream and latency check offsets and checksums, too. They send batches that are encoded
// beforehand, on one thread. That leaves most of the machine to the broker. The mode rdkafka measures what an
// application on librdkafka sees. The mode http repeats one GET on each connection. The mode share accepts the records
// of a share group that has the topic's name, and checks that none comes twice. The mode transactions commits a batch
// in each transaction.
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <iostream>
#include <mutex>
#include <numeric>
#include <random>
#include <thread>

#include "cluster/bench/load_socket.h"
#include "core/foundation/model/errors.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/17_sasl_handshake.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"
#include "core/protocol/wire/messages/78_share_fetch.h"

namespace ottla::bench {
namespace {

struct Options {
  std::string mode;
  std::vector<int> ports;
  std::string topic;
  double seconds = 1;
  int64_t size_max = INT64_MAX;
  int64_t requests_max = INT64_MAX;
  size_t record_size = 1000;
  size_t batch_size = 0;
  std::vector<int> prefix;
  CompressionType compression = CompressionType::none;
  int in_flight = 5;
  int rate = 1000;
  bool once = false;
  bool until_input = false;
  std::vector<std::string> settings;
  std::string topic_id;
  int workers = 1;
  int32_t max_records = 500;
  bool exact = false;

  [[nodiscard]] std::string setting(const std::string& name) const {
    const auto found = std::ranges::find_if(settings, [&](const auto& text) { return text.starts_with(name + "="); });
    return found == settings.end() ? "" : found->substr(name.size() + 1);
  }
};

constexpr int kPatienceSeconds = 30;

double now() { return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count(); }

Timestamp wall_time() {
  const auto time = std::chrono::system_clock::now().time_since_epoch();
  return Timestamp::from_ms(std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
}

bool has_input() {
  pollfd event{STDIN_FILENO, POLLIN, 0};
  return check(poll(&event, 1, 0), "poll") > 0;
}

// `meanwhile` is called again and again until the start.
double await_start(const std::function<void()>& meanwhile = {}) {
  std::cout << "ready" << std::endl;
  while (meanwhile && !has_input()) meanwhile();
  if (char line = 0; read(STDIN_FILENO, &line, 1) != 1) fail("no line on the standard input has started the window");
  return now();
}

void print(std::initializer_list<std::pair<const char*, double>> figures) {
  const char* separator = "{";
  for (const auto& [name, value] : figures) std::printf("%s\"%s\": %.9g", std::exchange(separator, ", "), name, value);
  std::puts("}");
}

// Text that compresses to about half its size.
std::string make_value(size_t size, std::minstd_rand& random) {
  std::string value(size, ' ');
  for (char& letter : value) letter = "abcdefghijklmno "[random() % 16];
  return value;
}

void check_error(const char* request, int16_t code) {
  if (code != 0) fail(std::string(request) + " has failed with error " + std::to_string(code));
}

// A connection to the leader of one partition, or to another port.
class Connection {
 public:
  Connection(const Options& options, int32_t partition) : Connection(options, partition, options.ports[partition]) {}
  Connection(const Options& options, int32_t partition, int port)
      : socket_(port, options.setting("security.protocol").ends_with("ssl")),
        topic_(options.topic),
        partition_(partition) {
    if (const std::string user = options.setting("sasl.username"); !user.empty()) {
      const std::string token = '\0' + user + '\0' + options.setting("sasl.password");
      check_error("SaslHandshake", ask<wire::SaslHandshakeResponse>(wire::SaslHandshakeRequest{"PLAIN"}, 1).error_code);
      const wire::SaslAuthenticateRequest request{BytesView::of(token)};
      check_error("SaslAuthenticate", ask<wire::SaslAuthenticateResponse>(request, 1).error_code);
    }
    std::minstd_rand random(partition + 1);
    const Timestamp timestamp = wall_time();
    BytesBuffer batch;
    BatchBuilder builder;
    builder.start({.compression = options.compression}, batch);
    do {
      std::string value(options.prefix.begin(), options.prefix.end());
      value += make_value(options.record_size - value.size(), random);
      builder.append({.timestamp = timestamp, .value = BytesView::of(value)});
    } while (builder.uncompressed_size() + options.record_size + 16 <= options.batch_size);
    batch_record_count_ = builder.record_count();

    wire::ProduceRequest::Partition data[] = {{.index = partition, .records = builder.finish()}};
    wire::ProduceRequest::Topic topics[] = {{.name = topic_, .topic_id = {}, .partition_data = data}};
    const wire::ProduceRequest request{
        .transactional_id = wire::null, .acks = -1, .timeout_ms = kPatienceSeconds * 1000, .topic_data = topics};
    wire::encode_request(request, {.api_version = kProduceVersion, .client_id = "bench"}, produce_).value();
  }

  [[nodiscard]] pollfd events() const {
    return {socket_.descriptor(), static_cast<short>(POLLIN | (unsent_ > 0 ? POLLOUT : 0)), 0};
  }
  [[nodiscard]] int in_flight() const { return in_flight_; }
  [[nodiscard]] int64_t batch_record_count() const { return batch_record_count_; }
  // Returns the offset of the next record to be acknowledged or fetched.
  [[nodiscard]] int64_t offset() const { return offset_; }
  void seek(int64_t offset) { offset_ = offset; }

  void send_produce() {
    ++in_flight_;
    ++unsent_;
    flush();
  }

  void send_fetch(int32_t wait_ms, bool reads_committed = false) {
    wire::FetchRequest::Partition partitions[1];
    partitions[0].partition = partition_;
    partitions[0].fetch_offset = offset_;
    partitions[0].partition_max_bytes = 1 << 20;
    wire::FetchRequest::Topic topics[] = {{.topic = topic_, .topic_id = {}, .partitions = partitions}};
    wire::FetchRequest request;
    request.max_wait_ms = wait_ms;
    request.min_bytes = 1;
    request.isolation_level = reads_committed ? 1 : 0;
    request.topics = topics;
    send_request(request, kFetchVersion);
  }

  template <class Request>
  void send_request(const Request& request, wire::Version version) {
    request_.clear();
    wire::encode_request(request, {.api_version = version, .client_id = "bench"}, request_).value();
    for (BytesView rest = request_.view(); !rest.empty();) rest = rest.from(socket_.send(rest));
    ++in_flight_;
  }

  // The response is valid until the next one is read.
  template <class Response>
  Response await_response(wire::Version version) {
    std::optional<BytesView> frame;
    while (!(frame = reader_.next())) {
      socket_.await_input();
      socket_.receive(reader_);
    }
    return decode<Response>(*frame, version);
  }

  template <class Response, class Request>
  Response ask(const Request& request, wire::Version version) {
    send_request(request, version);
    return await_response<Response>(version);
  }

  // A broker may know of a new topic before it leads the partition.
  void await_leader() {
    for (const double end = now() + kPatienceSeconds; now() < end;) {
      send_fetch(0);
      if (await_response<wire::FetchResponse>(kFetchVersion).responses[0].partitions[0].error_code == 0) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    fail("the broker does not lead partition " + std::to_string(partition_));
  }

  // These handle the events that poll() has reported, and move offset().
  void on_produce_events(int events) {
    if ((events & POLLOUT) != 0) flush();
    if ((events & ~POLLOUT) != 0) socket_.receive(reader_);
    while (const std::optional<BytesView> frame = reader_.next()) {
      const auto& stored = decode<wire::ProduceResponse>(*frame, kProduceVersion).responses[0].partition_responses[0];
      check_error("Produce", stored.error_code);
      if (stored.base_offset != offset_) fail("a batch is stored at a wrong offset");
      offset_ += batch_record_count_;
    }
  }

  void on_fetch_events(int events) {
    if (events != 0) socket_.receive(reader_);
    while (const std::optional<BytesView> frame = reader_.next()) {
      const auto& fetched = decode<wire::FetchResponse>(*frame, kFetchVersion).responses[0].partitions[0];
      check_error("Fetch", fetched.error_code);
      if (!fetched.aborted_transactions.or_empty().empty()) fail("a transaction is aborted");
      BytesView rest = fetched.records.or_empty().view();
      for (auto batch = BatchView::first_of(rest); batch; batch = BatchView::first_of(rest)) {  // the last may be cut
        if (!batch->crc_matches() || batch->base_offset() != Offset(offset_)) fail("a fetched batch is wrong");
        offset_ = batch->next_offset().value();
        rest = rest.from(batch->size());
      }
    }
  }

 private:
  void flush() {
    while (unsent_ > 0) {
      sent_size_ += socket_.send(produce_.view().from(sent_size_));
      if (sent_size_ < produce_.size()) return;
      sent_size_ = 0;
      --unsent_;
    }
  }

  template <class Response>
  Response decode(BytesView frame, wire::Version version) {
    --in_flight_;
    arena_.reset();
    int32_t correlation_id = 0;
    Response response;
    const BytesView body = wire::decode_response_header(Response::kApi.key, version, frame, correlation_id).value();
    wire::decode(body, version, arena_, response).value();
    return response;
  }

  LoadSocket socket_;
  const std::string_view topic_;
  const int32_t partition_;
  BytesBuffer produce_;  // every Produce request has these bytes
  BytesBuffer request_;
  int64_t batch_record_count_ = 0;
  int in_flight_ = 0;
  int unsent_ = 0;
  // The number of bytes of the first unsent request that are already written to the socket.
  size_t sent_size_ = 0;
  int64_t offset_ = 0;
  FrameReader reader_;
  wire::Arena arena_;
};

using Connections = std::deque<Connection>;

// Waits for events, at most until `end`. The result has an entry for each connection.
std::vector<pollfd> poll_until(const Connections& connections, double end) {
  std::vector<pollfd> events;
  for (const Connection& connection : connections) events.push_back(connection.events());
  const auto wait_ns = static_cast<int64_t>(std::max(0.0, end - now()) * 1e9);
  const timespec wait{wait_ns / 1'000'000'000, wait_ns % 1'000'000'000};
  check(ppoll(events.data(), events.size(), &wait, nullptr), "ppoll");
  return events;
}

// Keeps `in_flight` requests under way on each connection while `more` says so, and waits for their responses.
template <class More>
void produce_while(Connections& connections, int in_flight, More more) {
  for (const double end = now() + 2 * kPatienceSeconds; now() < end;) {
    for (Connection& connection : connections) {
      while (connection.in_flight() < in_flight && more(connection)) connection.send_produce();
    }
    if (std::ranges::none_of(connections, &Connection::in_flight)) return;
    const std::vector<pollfd> events = poll_until(connections, end);
    for (size_t i = 0; i < events.size(); ++i) connections[i].on_produce_events(events[i].revents);
  }
  fail("the broker does not acknowledge");
}

// The first batch of each partition is acknowledged only when the followers replicate, which a window must not wait
// for.
Connections connect_all(const Options& options) {
  Connections connections;
  for (size_t i = 0; i < options.ports.size(); ++i) connections.emplace_back(options, i).await_leader();
  produce_while(connections, 1, [](const Connection& connection) { return connection.offset() == 0; });
  return connections;
}

// A window has at least one request, however busy the machine is.
bool is_over(const Options& options, double start, int64_t count) {
  return count >= options.requests_max || (count > 0 && now() > start + options.seconds);
}

void print_window(const Options& options, double start, int64_t record_count, int64_t request_count) {
  print({{"seconds", now() - start},
         {"records", static_cast<double>(record_count)},
         {"bytes", static_cast<double>(record_count) * static_cast<double>(options.record_size)},
         {"requests", static_cast<double>(request_count)}});
}

void produce(const Options& options) {
  Connections connections = connect_all(options);
  const int64_t batch_record_count = connections[0].batch_record_count();
  const auto count_max = static_cast<int64_t>(options.size_max / (batch_record_count * options.record_size));
  int64_t count = 0;
  const double start = await_start();
  produce_while(connections, options.in_flight,
                [&](const Connection&) { return count < count_max && !is_over(options, start, count) && ++count > 0; });
  print_window(options, start, count * batch_record_count, count);
}

void fill(Connections& connections, int in_flight, int64_t offset_end) {
  for (const Connection& filled : connections) {
    produce_while(connections, in_flight, [&](const Connection& connection) {
      return &connection == &filled && connection.offset() < offset_end;
    });
  }
}

// A share session for one partition. Each fetch accepts the records of the one before.
class ShareWorker {
 public:
  ShareWorker(const Options& options, Connection& connection, int32_t partition)
      : options_(options), connection_(connection), partition_(partition) {
    const auto id = Uuid::parse(options.topic_id);
    if (!id) fail("--topic-id: expects the id of the topic");
    topic_id_ = *id;
    member_ = "worker-" + std::to_string(connection.events().fd);
  }

  [[nodiscard]] int32_t partition() const { return partition_; }
  [[nodiscard]] int64_t held_count() const { return held_count_; }

  void send_fetch() {
    Request::Partition partitions[] = {{partition_, std::span(held_)}};
    Request::Topic topics[] = {{topic_id_, partitions}};
    Request request;
    request.group_id = std::string_view(options_.topic);
    request.member_id = std::string_view(member_);
    request.share_session_epoch = epoch_++;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.max_bytes = 1 << 20;
    request.max_records = request.batch_size = options_.max_records;
    request.share_acquire_mode = options_.exact ? 1 : 0;
    request.topics = topics;
    connection_.send_request(request, kVersion);
  }

  // Returns the size of the response's records. `delivered` has a flag for each offset of the partition.
  size_t receive(std::vector<bool>& delivered) {
    const auto response = connection_.await_response<wire::ShareFetchResponse>(kVersion);
    check_error("ShareFetch", response.error_code);
    if (response.responses.empty() || response.responses[0].partitions.empty()) {
      if (held_count_ > 0) fail("an acknowledgement is not confirmed");
      return 0;
    }
    held_.clear();
    held_count_ = 0;
    const auto& fetched = response.responses[0].partitions[0];
    check_error("ShareFetch", fetched.error_code);
    check_error("ShareFetch", fetched.acknowledge_error_code);
    for (const auto& range : fetched.acquired_records) {
      for (int64_t offset = range.first_offset; offset <= range.last_offset; ++offset, ++held_count_) {
        if (delivered.at(offset)) fail("a record is delivered twice");
        delivered[offset] = true;
      }
      held_.push_back({range.first_offset, range.last_offset, accept_});
    }
    check_batches(fetched.records.view());
    return fetched.records.view().size();
  }

 private:
  using Request = wire::ShareFetchRequest;
  static constexpr wire::Version kVersion = 2;

  [[nodiscard]] int64_t count_held(Offset first, Offset end) const {
    int64_t count = 0;
    for (const auto& range : held_)
      count += std::max<int64_t>(
          0, std::min(end.value(), range.last_offset + 1) - std::max(first.value(), range.first_offset));
    return count;
  }

  // A batch that the broker has built of some records keeps the bounds of the stored one, so its records are read.
  int64_t count_held(const BatchView& batch) {
    if (batch.record_count() == batch.next_offset() - batch.base_offset())
      return count_held(batch.base_offset(), batch.next_offset());
    int64_t count = 0;
    RecordIterator records(batch, scratch_);
    for (RecordView record; records.next(record).value();) count += count_held(record.offset(), record.offset() + 1);
    return count;
  }

  void check_batches(BytesView rest) {
    int64_t found = 0;
    for (auto batch = BatchView::first_of(rest); batch; batch = BatchView::first_of(rest)) {  // the last may be cut
      if (!batch->crc_matches()) fail("a fetched batch is wrong");
      found += count_held(*batch);
      rest = rest.from(batch->size());
    }
    if (found != held_count_) fail("an acquired record is not in the response");
  }

  const Options& options_;
  Connection& connection_;
  const int32_t partition_;
  Uuid topic_id_;
  std::string member_;
  int32_t epoch_ = 0;
  int8_t accept_[1] = {1};
  std::vector<Request::AcknowledgementBatch> held_;
  int64_t held_count_ = 0;
  DecompressionScratch scratch_;
};

// Writes `size_max` bytes first, and accepts them once. A record counts when the broker has confirmed that.
void share(const Options& options) {
  constexpr int64_t kSpareCount = 10'000;  // more records in each partition, so that no fetch waits at its end
  Connections writers = connect_all(options);
  const auto wanted = static_cast<int64_t>(options.size_max / options.record_size / writers.size()) + 1;
  fill(writers, options.in_flight, wanted + kSpareCount);
  Connections connections;
  std::deque<ShareWorker> workers;
  std::vector<std::vector<bool>> delivered;
  for (int32_t partition = 0; partition < std::ssize(writers); ++partition) {
    delivered.emplace_back(writers[partition].offset());
    for (int i = 0; i < options.workers; ++i) {
      ShareWorker& worker = workers.emplace_back(options, connections.emplace_back(options, partition), partition);
      for (const double end = now() + kPatienceSeconds; worker.held_count() == 0; worker.receive(delivered.back())) {
        if (now() > end) fail("a worker gets no record");
        worker.send_fetch();
      }
    }
  }
  std::vector<int64_t> accepted(writers.size());
  int64_t count = 0;
  size_t size = 0;
  const double start = await_start();
  std::ranges::for_each(workers, &ShareWorker::send_fetch);
  while (std::ranges::any_of(connections, &Connection::in_flight)) {
    const std::vector<pollfd> events = poll_until(connections, now() + kPatienceSeconds);
    if (std::ranges::none_of(events, &pollfd::revents)) fail("the broker does not respond");
    for (size_t i = 0; i < events.size(); ++i) {
      if (events[i].revents == 0) continue;
      const int32_t partition = workers[i].partition();
      accepted[partition] += workers[i].held_count();
      size += workers[i].receive(delivered[partition]);
      if (!is_over(options, start, ++count) && accepted[partition] < wanted) workers[i].send_fetch();
    }
  }
  print({{"seconds", now() - start},
         {"records", static_cast<double>(std::reduce(accepted.begin(), accepted.end()))},
         {"bytes", static_cast<double>(size)},
         {"requests", static_cast<double>(count)}});
}

// Writes `size_max` bytes first, and reads them once, or again and again.
void fetch(const Options& options) {
  Connections connections = connect_all(options);
  const auto offset_end = static_cast<int64_t>(options.size_max / options.record_size / connections.size());
  fill(connections, options.in_flight, offset_end);
  for (Connection& connection : connections) connection.seek(0);
  int64_t record_count = 0;
  int64_t count = 0;
  const double start = await_start();
  while (true) {
    for (Connection& connection : connections) {
      const bool is_done = options.once ? connection.offset() >= offset_end : is_over(options, start, count);
      if (connection.in_flight() > 0 || is_done) continue;
      if (connection.offset() >= offset_end) connection.seek(0);
      connection.send_fetch(500);
      ++count;
    }
    if (std::ranges::none_of(connections, &Connection::in_flight)) break;
    const double end = start + options.seconds + kPatienceSeconds;
    const std::vector<pollfd> events = poll_until(connections, end);
    if (now() > end) fail("the broker does not respond");
    for (size_t i = 0; i < events.size(); ++i) {
      record_count -= connections[i].offset();
      connections[i].on_fetch_events(events[i].revents);
      record_count += connections[i].offset();
    }
  }
  print_window(options, start, record_count, count);
}

// A producer and a consumer for each partition. They run before the window too, which warms up the same connections.
// The window ends with the next input.
void stream(const Options& options) {
  Connections connections = connect_all(options);
  const size_t count = connections.size();
  for (size_t i = 0; i < count; ++i) connections.emplace_back(options, i);
  int64_t produced = 0;
  int64_t consumed = 0;
  const auto turn = [&] {
    for (size_t i = 0; i < count; ++i) {
      while (connections[i].in_flight() < options.in_flight) connections[i].send_produce();
      if (connections[count + i].in_flight() == 0) connections[count + i].send_fetch(500);
    }
    const std::vector<pollfd> events = poll_until(connections, now() + kPatienceSeconds);
    if (std::ranges::none_of(events, &pollfd::revents)) fail("the broker does not respond");
    for (size_t i = 0; i < events.size(); ++i) {
      const int64_t before = connections[i].offset();
      i < count ? connections[i].on_produce_events(events[i].revents)
                : connections[i].on_fetch_events(events[i].revents);
      (i < count ? produced : consumed) += connections[i].offset() - before;
    }
  };
  const double start = await_start(turn);
  produced = consumed = 0;
  for (const double end = start + 2 * kPatienceSeconds; produced == 0 || consumed == 0 || !has_input(); turn()) {
    if (now() > end) fail("the records do not arrive");
  }
  print({{"seconds", now() - start},
         {"records", static_cast<double>(produced)},
         {"bytes", static_cast<double>(produced) * static_cast<double>(options.record_size)},
         {"consumed_percent", 100 * static_cast<double>(consumed) / static_cast<double>(produced)}});
}

void print_latencies(double start, std::vector<double>& latencies) {
  std::ranges::sort(latencies);
  print({{"seconds", now() - start},
         {"records", static_cast<double>(latencies.size())},
         {"p50_ms", latencies[latencies.size() / 2] * 1e3},
         {"p99_ms", latencies[latencies.size() * 99 / 100] * 1e3},
         {"max_ms", latencies.back() * 1e3}});
}

// A record's latency counts from the time at which it was due to be sent, and a slow broker does not delay later
// records' times. So a stall counts against all records that it holds up.
void latency(const Options& options) {
  check(prctl(PR_SET_TIMERSLACK, 1), "prctl");
  Connections connections = connect_all(options);
  Connection& producer = connections[0];
  Connection& consumer = connections.emplace_back(options, 0);
  const int64_t first_offset = producer.offset();
  auto count = static_cast<int64_t>(options.seconds * options.rate);
  consumer.seek(first_offset);
  consumer.send_fetch(500);
  std::vector<double> latencies;
  const double start = await_start();
  const double end = start + options.seconds + kPatienceSeconds;
  const auto due = [&](int64_t index) { return start + static_cast<double>(index + 1) / options.rate; };
  for (int64_t sent = 0; std::ssize(latencies) < count || producer.in_flight() > 0;) {
    for (; sent < count && due(sent) <= now(); ++sent) producer.send_produce();
    if (options.until_input && sent > 0 && has_input()) count = sent;
    const std::vector<pollfd> events = poll_until(connections, sent < count ? due(sent) : end);
    consumer.on_fetch_events(events[1].revents);
    const double time = now();
    while (std::ssize(latencies) < consumer.offset() - first_offset)
      latencies.push_back(time - due(std::ssize(latencies)));
    if (consumer.in_flight() == 0) consumer.send_fetch(500);
    producer.on_produce_events(events[0].revents);
    if (time > end) fail("the records do not arrive");
  }
  print_latencies(start, latencies);
}

// Writes one record in each transaction, with the requests of Kafka's Java producer 4 (KIP-890).
class TransactionalProducer {
 public:
  TransactionalProducer(const Options& options, Connection& leader, int32_t partition)
      : options_(options),
        leader_(leader),
        partition_(partition),
        id_(options.topic + "-" + std::to_string(partition)) {
    std::minstd_rand random(partition + 1);
    value_ = make_value(options.record_size, random);
    wire::FindCoordinatorRequest find;
    find.key = id();
    find.key_type = 1;
    wire::InitProducerIdRequest init;
    init.transactional_id = id();
    init.transaction_timeout_ms = 60'000;
    // The first request creates the log of transactions, and a coordinator has to load it.
    for (const double end = now() + kPatienceSeconds; producer_id_ < 0;) {
      if (now() > end) fail("a producer gets no id");
      if (const auto found = leader.ask<wire::FindCoordinatorResponse>(find, 3); found.error_code == 0) {
        coordinator_.emplace(options, partition, found.port);
        take_epoch(coordinator_->ask<wire::InitProducerIdResponse>(init, 4));
      }
      if (producer_id_ < 0) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    run_transaction();
  }

  // Returns the seconds from the batch's request until the commit is confirmed.
  double run_transaction() {
    const double start = now();
    batch_.clear();
    builder_.start({.producer_id = ProducerId(producer_id_),
                    .producer_epoch = ProducerEpoch(epoch_),
                    .base_sequence = Sequence(0),
                    .transactional = true},
                   batch_);
    builder_.append({.timestamp = wall_time(), .value = BytesView::of(value_)});
    wire::ProduceRequest::Partition data[] = {{.index = partition_, .records = builder_.finish()}};
    wire::ProduceRequest::Topic topics[] = {
        {.name = std::string_view(options_.topic), .topic_id = {}, .partition_data = data}};
    const wire::ProduceRequest produce{
        .transactional_id = id(), .acks = -1, .timeout_ms = kPatienceSeconds * 1000, .topic_data = topics};
    const auto stored = repeat_while_concurrent(
        "Produce", [&] { return leader_.ask<wire::ProduceResponse>(produce, 12).responses[0].partition_responses[0]; });
    if (stored.base_offset != leader_.offset()) fail("a batch is stored at a wrong offset");
    leader_.seek(stored.base_offset + 2);  // the record and its marker
    const wire::EndTxnRequest commit{id(), producer_id_, epoch_, true};
    take_epoch(repeat_while_concurrent("EndTxn", [&] { return coordinator_->ask<wire::EndTxnResponse>(commit, 5); }));
    return now() - start;
  }

  // A consumer with read_committed must get every transaction.
  void check_committed() {
    const int64_t offset_end = leader_.offset();
    leader_.seek(0);
    for (const double end = now() + kPatienceSeconds; leader_.offset() < offset_end;) {
      if (now() > end) fail("a committed transaction is not visible");
      leader_.send_fetch(100, true);
      while (leader_.in_flight() > 0) leader_.on_fetch_events(POLLIN);
    }
  }

 private:
  [[nodiscard]] wire::String id() const { return std::string_view(id_); }

  void take_epoch(const auto& response) {
    producer_id_ = response.producer_id;
    epoch_ = response.producer_epoch;
  }

  // The markers of the last transaction may still be under way.
  template <class Ask>
  static std::invoke_result_t<Ask> repeat_while_concurrent(const char* request, Ask ask) {
    auto response = ask();
    for (const double end = now() + kPatienceSeconds;
         response.error_code == static_cast<int16_t>(ErrorCode::concurrent_transactions) && now() < end;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      response = ask();
    }
    check_error(request, response.error_code);
    return response;
  }

  const Options& options_;
  Connection& leader_;
  std::optional<Connection> coordinator_;
  const int32_t partition_;
  const std::string id_;
  int64_t producer_id_ = -1;
  int16_t epoch_ = -1;
  std::string value_;
  BatchBuilder builder_;
  BytesBuffer batch_;
};

// A thread for each partition runs one transaction after the other.
void transactions(const Options& options) {
  Connections leaders = connect_all(options);
  std::deque<TransactionalProducer> producers;
  for (size_t i = 0; i < leaders.size(); ++i) producers.emplace_back(options, leaders[i], i);
  std::vector<double> latencies;
  std::mutex mutex;
  std::vector<std::thread> threads;
  const double start = await_start();
  for (TransactionalProducer& producer : producers) {
    threads.emplace_back([&] {
      for (int64_t count = 0; !is_over(options, start, count); ++count) {
        const double seconds = producer.run_transaction();
        const std::lock_guard lock(mutex);
        latencies.push_back(seconds);
      }
    });
  }
  std::ranges::for_each(threads, &std::thread::join);
  print_latencies(start, latencies);
  std::ranges::for_each(producers, &TransactionalProducer::check_committed);
}

void rdkafka(const Options& options) {
  char error[512];
  rd_kafka_conf_t* const config = rd_kafka_conf_new();
  std::vector<std::string> settings = options.settings;
  settings.push_back("bootstrap.servers=127.0.0.1:" + std::to_string(options.ports[0]));
  for (const std::string& setting : settings) {
    const std::string name = setting.substr(0, setting.find('='));
    const std::string value = setting.substr(setting.find('=') + 1);
    if (rd_kafka_conf_set(config, name.c_str(), value.c_str(), error, sizeof error) != RD_KAFKA_CONF_OK) fail(error);
  }
  rd_kafka_conf_set_dr_msg_cb(config, [](rd_kafka_t*, const rd_kafka_message_t* message, void*) {
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) fail(rd_kafka_err2str(message->err));
  });
  rd_kafka_t* const client = rd_kafka_new(RD_KAFKA_PRODUCER, config, error, sizeof error);
  if (client == nullptr) fail(error);
  rd_kafka_topic_t* const topic = rd_kafka_topic_new(client, options.topic.c_str(), nullptr);
  std::minstd_rand random(1);
  std::string value = make_value(options.record_size, random);
  const auto send = [&](int32_t partition) {
    while (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value.data(), value.size(), nullptr, 0, nullptr) !=
           0) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) fail(rd_kafka_err2str(rd_kafka_last_error()));
      rd_kafka_poll(client, 1);
    }
  };
  const auto flush = [&] {
    if (rd_kafka_flush(client, kPatienceSeconds * 1000) != RD_KAFKA_RESP_ERR_NO_ERROR) fail("the flush has timed out");
  };
  for (int32_t partition = 0; partition < std::ssize(options.ports); ++partition) send(partition);
  flush();

  const auto count_max = static_cast<int64_t>(options.size_max / options.record_size);
  int64_t count = 0;
  const double start = await_start();
  for (; count < count_max && !is_over(options, start, count); count += 1000) {
    for (int i = 0; i < 1000; ++i) send(RD_KAFKA_PARTITION_UA);
    rd_kafka_poll(client, 0);
  }
  flush();
  print_window(options, start, count, 0);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(client);
}

// Whether `received` is a whole response.
bool is_http_response(std::string_view received) {
  constexpr std::string_view kLength = "Content-Length: ";
  const size_t head_size = received.find("\r\n\r\n");
  if (head_size == std::string_view::npos) return false;
  const size_t length_at = received.find(kLength);
  if (!received.starts_with("HTTP/1.1 200 ") || length_at > head_size) fail("the response is " + std::string(received));
  return received.size() >= head_size + 4 + std::strtoul(&received[length_at + kLength.size()], nullptr, 10);
}

void http(const Options& options) {
  const std::string request = "GET " + options.topic + " HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
  std::vector<pollfd> events;
  for (const int port : options.ports) events.push_back({connect_to(port), POLLIN, 0});
  std::vector<std::string> received(events.size());
  int64_t sent = 0;
  const auto ask = [&](const pollfd& event) {
    check(send(event.fd, request.data(), request.size(), MSG_NOSIGNAL), "send");
    ++sent;
  };
  const double start = await_start();
  std::ranges::for_each(events, ask);
  for (int64_t answered = 0; answered < sent;) {
    if (check(poll(events.data(), events.size(), kPatienceSeconds * 1000), "poll") == 0) fail("nothing responds");
    for (size_t i = 0; i < events.size(); ++i) {
      if (events[i].revents == 0) continue;
      char buffer[4096];
      const ssize_t size = check(recv(events[i].fd, buffer, sizeof buffer, 0), "recv");
      if (size == 0) fail("the server has closed the connection");
      if (!is_http_response(received[i].append(buffer, static_cast<size_t>(size)))) continue;
      received[i].clear();
      ++answered;
      if (!is_over(options, start, sent)) ask(events[i]);
    }
  }
  print_window(options, start, 0, sent);
}

}  // namespace
}  // namespace ottla::bench

int main(int count, char** words) {
  namespace bench = ottla::bench;
  const std::map<std::string, void (*)(const bench::Options&)> modes = {
      {"produce", bench::produce}, {"fetch", bench::fetch},
      {"latency", bench::latency}, {"rdkafka", bench::rdkafka},
      {"share", bench::share},     {"http", bench::http},
      {"stream", bench::stream},   {"transactions", bench::transactions}};
  bench::Options options;
  CLI::App app("Puts one window of load on a broker.");
  app.set_version_flag("--version", std::string("librdkafka ") + rd_kafka_version_str());
  app.add_option("mode", options.mode)->required()->check(CLI::IsMember(modes));
  app.add_option("--topic", options.topic, "An empty topic; for http, the path")->required();
  app.add_option("--ports", options.ports, "The port of each partition's leader on 127.0.0.1")
      ->required()
      ->delimiter(',');
  app.add_option("--seconds", options.seconds, "The window ends after this time");
  app.add_option("--size-max", options.size_max, "Bytes of values that are written at most");
  app.add_option("--requests-max", options.requests_max, "The window ends after this many requests");
  app.add_option("--record-size", options.record_size, "Bytes of each value");
  app.add_option("--batch-size", options.batch_size, "Bytes of each batch before compression; at least one record");
  app.add_option("--prefix", options.prefix, "The first bytes of each value, as numbers");
  app.add_option_function<std::string>(
      "--compression",
      [&](const std::string& name) {
        const auto type = ottla::find_compression(name);
        if (!type) throw CLI::ValidationError("--compression", "expects gzip, snappy, lz4 or zstd");
        options.compression = *type;
      },
      "The codec of the batches");
  app.add_option("--in-flight", options.in_flight, "Produce requests under way on each connection");
  app.add_option("--rate", options.rate, "Records a second, for latency");
  app.add_flag("--until-input", options.until_input, "The window of latency ends early, with the next input");
  app.add_flag("--once", options.once, "The window of fetch ends when it has read all records");
  app.add_option("--setting", options.settings,
                 "NAME=VALUE of librdkafka. Other modes obey security.protocol, sasl.username and sasl.password");
  app.add_option("--topic-id", options.topic_id, "The id of the topic, for share");
  app.add_option("--workers", options.workers, "Share sessions for each partition");
  app.add_option("--max-records", options.max_records, "Records that each share fetch asks for");
  app.add_flag("--exact", options.exact, "A share fetch gets no more than that, not even the rest of a batch");
  CLI11_PARSE(app, count, words);
  modes.at(options.mode)(options);
}
