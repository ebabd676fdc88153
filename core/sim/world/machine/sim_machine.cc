#include "core/sim/world/machine/sim_machine.h"

#include <algorithm>

#include "core/coordinators/registry/toy_format.h"
#include "core/foundation/model/settings_load.h"
#include "core/replication/replica/replica.h"
#include "core/storage/log/read/cold_read.h"
#include "core/storage/remote/read_jobs.h"

namespace ottla::sim {

SimMachine::SimMachine(SimClock& clock, uint64_t seed, Options options, SimLinks* links)
    : clock_(clock),
      links_(links),
      prng_(seed),
      options_(std::move(options)),
      log_([&clock] { return clock.now(); }, 400),
      entropy_(prng_.next()),
      jobs_(clock, prng_.next(), std::bind_front(&SimMachine::on_job_ended, this), options_.thread_count,
            [this] { return sync_time(); }),
      bucket_jobs_(clock, seed ^ 0xb0c, std::bind_front(&SimMachine::on_job_ended, this), kUnlimited,
                   [this] { return options_.bucket->busy_time(); }) {
  for (size_t i = 0; i < options_.disk_count; ++i) disks_.push_back(make_disk());
  if (options_.trace != nullptr && options_.trace->on()) log_.on_line = [this](std::string_view line) { trace(line); };
}

SimMachine::~SimMachine() {
  links_ = nullptr;  // the world ends, and the other machines may be gone: they are not notified
  http_calls_.clear();
  end_process();
}

std::unique_ptr<SimDisk> SimMachine::make_disk() {
  auto disk = std::make_unique<SimDisk>(prng_.next(), options_.disk);
  disk->may_open = [this] { return may_open_file(); };
  return disk;
}

// Tests and checkers read the disks from outside the process, so its limit does not hold for them.
bool SimMachine::may_open_file() {
  if (!is_in_broker_ && !jobs_.is_in_step()) return true;
  size_t count = 0;
  for (const auto& disk : disks_) count += disk->files_open_count();
  if (count < options_.descriptors_max) return true;
  ++load_.refused_open_count;
  return false;
}

Duration SimMachine::sync_time() const {
  uint64_t sixteenths = 0;
  for (const auto& disk : disks_) {
    const SimCounters& counters = disk->counters();
    sixteenths += 16 * (counters.of(IoOperation::sync) + counters.of(IoOperation::sync_directory));
    sixteenths += 64 * counters.of(IoOperation::sync_all) + counters.files_of_sync_all;
  }
  return options_.sync_price / 16 * static_cast<int64_t>(sixteenths);
}

int64_t SimMachine::disk_work() const {
  uint64_t calls = 0;
  for (const auto& disk : disks_) {
    for (const uint64_t count : disk->counters().operations) calls += count;
  }
  return static_cast<int64_t>(calls) * kDiskCallWork + sync_time().us();
}

bool SimMachine::start() {
  OTTLA_ASSERT(broker_ == nullptr);
  trace("starts");
  settings_ = std::make_unique<SettingValues>(SettingScope::node, SettingProfile::node);
  std::vector<Property> properties;
  const auto set = [&](std::string name, std::string value) {
    properties.push_back({std::move(name), std::move(value), 0});
  };
  set("node.id", std::to_string(options_.node.value()));
  set("process.roles", options_.roles);
  std::string directories = "sim";
  for (size_t i = 1; i < disks_.size(); ++i) directories += ",sim-" + std::to_string(i);
  set("log.dirs", directories);
  set("listeners", "PLAINTEXT://127.0.0.1:" + std::to_string(options_.port));
  if (options_.bucket != nullptr && !options_.settings.contains("ottla.remote.url"))
    set("ottla.remote.url", "s3://sim");
  for (const auto& [name, value] : options_.settings) set(name, value);
  const SettingReport report = load_settings(*settings_, properties);
  start_error_.clear();
  for (const SettingError& error : report.errors) start_error_ += error.text + "\n";
  if (!report.ok()) return false;
  BrokerOptions options;
  options.settings = settings_.get();
  for (const auto& disk : disks_) options.disks.push_back(disk.get());
  options.listeners = {{.name = "PLAINTEXT", .advertised_host = options_.host, .advertised_port = options_.port}};
  options.sink = &log_;
  options.entropy = &entropy_;
  options.voters = options_.voters;
  options.metadata_append_size_max = options_.metadata_append_size_max;
  options.replication_window_size = options_.replication_window_size;
  options.turn_work_max = options_.turn_work_max;
  options.files_open_max = options_.files_open_max;
  options.schema_parser = &toy_parser();
  options.make_interceptor = options_.make_interceptor;
  options.bucket = options_.bucket;
  options.remote_layout = options_.remote_layout;
  options.memory = options_.memory;
  options.boot_id = "boot " + std::to_string(boots_);
  if (cluster_.has_value()) cluster_->configure(options);
  has_power_ = true;
  is_in_broker_ = true;
  auto started = Broker::start(options, now(), wall_.at(clock_.now()));
  is_in_broker_ = false;
  if (!started.ok()) {
    start_error_ = started.error().text;
    return false;
  }
  broker_ = std::move(started).value();
  broker_->set_disks_full(has_full_disks_);
  stopping_ = false;
  wake();
  return true;
}

void SimMachine::set_cluster(FoundCluster found) {
  options_.node = found.self.id;
  links_->add(options_.node, *this);
  cluster_ = std::move(found);
}

void SimMachine::cut_power_after(uint64_t change_count, size_t disk) {
  disks_[disk]->cut_power_after(change_count);
  power_loss_reported_ = false;
}

// Checked before anything leaves the machine: a broker's reaction to a disk without power must not be visible outside.
bool SimMachine::detect_power_loss() {
  if (std::all_of(disks_.begin(), disks_.end(), [](const auto& disk) { return disk->has_power(); })) return false;
  if (!std::exchange(power_loss_reported_, true)) {
    clock_.after(Duration(), [this] {
      if (on_power_lost) on_power_lost();
    });
  }
  return true;
}

void SimMachine::cut_power() {
  hash_.add("power");
  trace("loses power");
  for (const auto& disk : disks_) disk->crash();  // first, because the broker may write while it is destroyed
  has_power_ = false;
  ++boots_;
  end_process();
}

void SimMachine::replace_disks() {
  trace("gets new disks");
  OTTLA_ASSERT(broker_ == nullptr);
  for (auto& disk : disks_) disk = make_disk();
}

std::vector<DiskImage> SimMachine::copy_disks() {
  std::vector<DiskImage> copies;
  for (const auto& disk : disks_) copies.push_back(DiskImage::of(*disk));
  return copies;
}

void SimMachine::restore_disks(const std::vector<DiskImage>& copies) {
  replace_disks();
  trace("gets files from a copy");
  for (size_t at = 0; at < disks_.size(); ++at) copies[at].write_to(*disks_[at]);
}

void SimMachine::slow_down_syncs(Duration delay, Duration duration) {
  trace("its syncs take " + std::to_string(delay.ms()) + " ms, " + pause_text(duration));
  const auto sync_count = [this] {
    uint64_t count = 0;
    for (const auto& disk : disks_) {
      for (const IoOperation operation : {IoOperation::sync, IoOperation::sync_directory, IoOperation::sync_all})
        count += disk->counters().of(operation);
    }
    return count;
  };
  jobs_.slow_down_syncs(sync_count, delay, clock_.now() + duration);
}

void SimMachine::kill() {
  hash_.add("kill");
  trace("is killed");
  end_process();
}

void SimMachine::stop(Duration drain, Broker::Stop what) {
  stopping_ = true;
  trace("gets SIGTERM");
  broker_->stop(drain, what);
  wake();
}

void SimMachine::pause(Duration duration) {
  trace("is paused " + pause_text(duration));
  paused_until_ = clock_.now() + duration;
  reschedule_turn();
}

void SimMachine::resume() {
  trace("is resumed");
  paused_until_ = Instant();
  reschedule_turn();
}

void SimMachine::set_slow(Duration delay) {
  slow_by_ = delay;
  trace(is_slow() ? "is slow by " + std::to_string(delay.us()) + " us" : "is not slow any more");
  reschedule_turn();
}

void SimMachine::set_disks_full(bool are_full) {
  has_full_disks_ = are_full;
  trace(are_full ? "its disk is full" : "its disk has space again");
  if (broker_ != nullptr) broker_->set_disks_full(are_full);
  wake();
}

void SimMachine::notify(std::function<void(Broker&)> event) {
  if (broker_ == nullptr) return;
  events_.push_back(std::move(event));
  wake();
}

void SimMachine::registry_request(HttpRequest request, HttpCallback callback) {
  OTTLA_ASSERT(running());
  const HttpCallId id(next_http_call_++);
  trace("gets HTTP request " + std::to_string(id.value()) + ": " + request.method + " " + request.target);
  http_calls_.emplace(id, std::move(callback));
  notify([id, request = std::move(request)](Broker& broker) {
    broker.registry_request(id, request, ListenerId(0), {.text = "127.0.0.1"});
  });
}

// The process ends. Bytes that it had handed to the network may still arrive.
void SimMachine::end_process() {
  jobs_.drop_all();
  bucket_jobs_.drop_all();
  job_ids_.clear();
  completed_.clear();
  effects_.clear();
  while (!connections_.empty()) remove_connection(connections_.begin()->first);
  for (auto& [id, callback] : std::exchange(http_calls_, {})) {
    clock_.after(Duration(), [lost = std::move(callback)] { lost(std::nullopt); });
  }
  if (turn_event_) clock_.cancel(*turn_event_);
  turn_event_.reset();
  clock_.cancel(timer_);
  clock_.cancel(rest_check_);
  if (links_ != nullptr && broker_ != nullptr) links_->process_ended(options_.node, has_power_);
  events_.clear();
  broker_.reset();
  stopping_ = false;
  paused_until_ = Instant();
}

uint64_t SimMachine::trace_hash() const {
  TraceHash all = hash_;
  for (const auto& disk : disks_) all.add(disk->trace_hash());
  all.add(log_.trace_hash());
  return all.value();
}

bool SimMachine::accept(const SimConnectionPtr& socket, const Principal& principal) {
  if (broker_ == nullptr || stopping_) return false;
  const ConnectionId id(next_connection_++);
  Connection& connection = connections_[id];
  connection.socket = socket;
  socket->to_broker.on_arrival = [this] { wake(); };
  socket->to_client.on_writable = [this] { wake(); };
  broker_->client_opened(id, ListenerId(0), {.text = "127.0.0.1", .port = static_cast<uint16_t>(id.value() & 0xffff)},
                         principal);
  wake();
  return true;
}

bool SimMachine::drop_connections_with_slices() {
  bool has_dropped = false;
  for (auto& [id, connection] : connections_) {
    if (std::ranges::any_of(connection.outputs, [](const Output& output) { return output.slice.file != nullptr; }))
      connection.socket->lost = has_dropped = true;
  }
  return has_dropped;
}

void SimMachine::on_job_ended(JobId id, JobResult result) {
  completed_.emplace_back(id, std::move(result));
  wake();
}

void SimMachine::wake() {
  if (turn_event_ || broker_ == nullptr) return;
  const Duration delay = Duration::from_ns(prng_.between(options_.turn_delay_min.ns(), options_.turn_delay_max.ns()));
  turn_event_ = clock_.at(std::max(paused_until_, clock_.now() + delay + slow_by_), [this] { turn(); });
}

void SimMachine::reschedule_turn() {
  if (turn_event_) clock_.cancel(*turn_event_);
  turn_event_.reset();
  wake();
}

bool SimMachine::is_idle() const {
  return jobs_.running_count() + bucket_jobs_.running_count() == 0 && completed_.empty() && !turn_event_.has_value() &&
         std::ranges::all_of(connections_, [](const auto& entry) { return entry.second.outputs.empty(); });
}

void SimMachine::turn() {
  turn_event_.reset();
  if (detect_power_loss()) return;
  if (before_turn) before_turn();
  ++turns_;
  hash_.add(clock_.now().ns());
  const int64_t disk_work_before = disk_work();
  is_in_broker_ = true;
  run_broker();
  is_in_broker_ = false;
  load_.longest_turn = std::max(load_.longest_turn, broker_->turn_work() + disk_work() - disk_work_before);
  if (detect_power_loss()) return;
  take_effects();
  if (stopping_ && broker_->stopped()) {
    trace("has stopped");
    end_process();
    if (on_stopped) on_stopped();
    return;
  }
  clock_.cancel(timer_);
  const Instant next = broker_->next_deadline();
  if (next != Instant::never()) {
    timer_ = clock_.at(std::max(next - options_.clock_ahead, clock_.now()), [this] { wake(); });
  }
  constexpr Duration kRestMin = Duration::from_ms(3);
  clock_.cancel(rest_check_);
  if (on_missed_wakeup && next > now() + kRestMin && jobs_.running_count() + bucket_jobs_.running_count() == 0 &&
      !turn_event_.has_value())
    rest_check_ =
        clock_.after(kRestMin, [this, at = now(), wall = wall_.at(clock_.now())] { check_at_rest(at, wall); });
  if (on_turn) on_turn();
}

// The broker gets the time of its last turn again, so none of its timers expires.
void SimMachine::check_at_rest(Instant at, Timestamp wall) {
  constexpr int kTurnsMax = 10'000;
  const Instant deadline = broker_->next_deadline();
  if (turn_event_.has_value() || deadline <= at || detect_power_loss()) return;
  is_in_broker_ = true;
  std::string missed;
  bool is_at_rest = true;
  if (const Replica* replica = broker_->wake_everything())
    missed = "the high watermark of " + replica->partition().text() + " could advance";
  for (int turn = 0; turn < kTurnsMax && missed.empty() && broker_->next_deadline() <= at; ++turn) {
    broker_->tick(at, wall);
    broker_->take_effects(effects_);
    // A parked fetch reads its records again. If they have left a cache, the broker has got something to do.
    is_at_rest &= std::ranges::none_of(effects_.jobs, [](const auto& job) {
      return job.second->name() == ColdRead::kName || job.second->name() == remote::LoadBlocks::kName;
    });
    if (is_at_rest) missed = describe_effects();
    take_effects();
  }
  is_in_broker_ = false;
  if (!is_at_rest) return wake();
  if (missed.empty() && broker_->next_deadline() < deadline) missed = "a timer was not set";
  if (missed.empty()) return;
  trace("has missed a wake-up: " + missed);
  wake();
  // The run goes on for a moment, so that its trace shows what was sent.
  clock_.after(Duration::from_ms(10), [this, missed] { on_missed_wakeup(missed); });
}

std::string SimMachine::describe_effects() const {
  if (!effects_.messages.empty()) return "it could send " + text_of(effects_.messages.front().message);
  if (!effects_.jobs.empty()) return "it could start the job " + std::string(effects_.jobs.front().second->name());
  return effects_.outputs.empty() && effects_.http_responses.empty() ? "" : "it could complete a parked request";
}

void SimMachine::run_broker() {
  broker_->tick(now(), wall_.at(clock_.now()));
  for (auto& event : std::exchange(events_, {})) event(*broker_);
  deliver_bytes();
  for (auto& [ours, result] : std::exchange(completed_, {})) {
    const auto theirs = job_ids_.extract({result->uses_bucket(), ours});
    OTTLA_ASSERT(!theirs.empty());
    broker_->completed(theirs.mapped(), std::move(result));
  }
  broker_->take_effects(effects_);
}

void SimMachine::deliver_bytes() {
  std::vector<ConnectionId> gone;
  for (auto& [id, connection] : connections_) {
    SimConnection& socket = *connection.socket;
    if (connection.unreported_size > 0) broker_->client_sent(id, std::exchange(connection.unreported_size, 0));
    if (socket.lost) {
      gone.push_back(id);
      continue;
    }
    while (connection.reading && !connection.closing && !socket.to_broker.readable().empty()) {
      const std::span<uint8_t> buffer = broker_->receive_buffer(id);
      if (buffer.empty()) break;
      const BytesView bytes = socket.to_broker.readable();
      const size_t size = std::min(buffer.size(), bytes.size());
      std::copy(bytes.begin(), bytes.begin() + size, buffer.begin());
      hash_.add(bytes.first(size).text());
      socket.to_broker.consume(size);
      broker_->client_received(id, size);
    }
    if (!connection.closing && socket.to_broker.at_end()) gone.push_back(id);
  }
  for (const ConnectionId id : gone) {
    if (!connections_.at(id).closing) broker_->client_closed(id);
    remove_connection(id);
  }
}

void SimMachine::take_effects() {
  for (Output& output : effects_.outputs) {
    const auto found = connections_.find(output.connection);
    if (found != connections_.end()) found->second.outputs.push_back(std::move(output));
  }
  for (const auto& [id, change] : effects_.reading) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    found->second.reading = change == ReadingChange::resume;
    if (found->second.reading && !found->second.socket->to_broker.readable().empty()) wake();
  }
  for (const ConnectionId id : effects_.close) {
    const auto found = connections_.find(id);
    if (found != connections_.end()) found->second.closing = true;
  }
  for (auto& [id, response] : effects_.http_responses) {
    auto call = http_calls_.extract(id);
    OTTLA_ASSERT(!call.empty(), id.value());
    hash_.add(response.body);
    trace("answers HTTP request " + std::to_string(id.value()) + ": " + response.body);
    clock_.after(Duration(), [callback = std::move(call.mapped()), sent = std::move(response)] { callback(sent); });
  }
  for (PeerEnvelope& envelope : effects_.messages) links_->send(options_.node, std::move(envelope));
  for (auto& [theirs, job] : effects_.jobs) {
    const bool uses_bucket = job->uses_bucket();
    job_ids_[{uses_bucket, (uses_bucket ? bucket_jobs_ : jobs_).start(std::move(job))}] = theirs;
  }
  effects_.clear();
  std::vector<ConnectionId> finished;
  for (auto& [id, connection] : connections_) {
    flush(connection);
    if (connection.closing && (connection.outputs.empty() || connection.socket->lost)) finished.push_back(id);
  }
  for (const ConnectionId id : finished) remove_connection(id);
}

// Sends as much as the network takes. Slices of files are read only now, as sendfile does.
void SimMachine::flush(Connection& connection) {
  SimPipe& to_client = connection.socket->to_client;
  while (!connection.outputs.empty() && to_client.free_space() > 0) {
    Output& output = connection.outputs.front();
    size_t sent = 0;
    if (output.slice.file != nullptr) {
      std::vector<uint8_t> bytes(std::min(to_client.free_space(), output.size()));
      if (!read_exactly(*output.slice.file, output.slice.position, bytes).ok()) {
        connection.socket->lost = true;  // a node closes the connection too when sendfile fails
        connection.outputs.clear();
        return wake();
      }
      hash_.add(BytesView(bytes).text());
      sent = to_client.write(BytesView(bytes));
      output.slice = output.slice.from(static_cast<int64_t>(sent));
    } else {
      const Bytes part = output.bytes.slice(0, std::min(to_client.free_space(), output.bytes.size()));
      hash_.add(part.view().text());
      sent = to_client.write(part.view());
      output.bytes = output.bytes.slice(sent, output.bytes.size() - sent);
    }
    connection.unreported_size += sent;
    if (output.size() == 0) connection.outputs.pop_front();
    if (!connection.reading || stopping_) wake();  // otherwise the broker is notified in its next turn
  }
}

void SimMachine::remove_connection(ConnectionId id) {
  const auto found = connections_.find(id);
  SimConnection& socket = *found->second.socket;
  socket.to_broker.on_arrival = nullptr;
  socket.to_client.on_writable = nullptr;
  socket.to_client.end();
  connections_.erase(found);
}

}  // namespace ottla::sim
