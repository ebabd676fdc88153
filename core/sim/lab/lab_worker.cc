#include "core/sim/lab/lab_worker.h"

#include <algorithm>
#include <utility>

#include "core/sim/lab/lab_settings.h"

namespace ottla::sim {

namespace {

constexpr Duration kCommitTimeout = Duration::from_s(30);
constexpr std::string_view kSteps[] = {"read", "write", "commit"};  // by Phase

LabError worker_error(ErrorCode error, const char* what) {
  return {error, std::string(what) + ": " + std::string(error_info(error).description)};
}

}  // namespace

LabWorker::Options LabWorker::read_options(Step& step, LabWorld& world, Membership& membership) {
  Options options{.target = step.word("a topic to write to")};
  (void)world.find(step, {options.target, PartitionIndex(0)});
  const std::string commit = step.choice("commit", {"transaction", "last", "first"});
  options.commit = commit == "last" ? Commit::last : commit == "first" ? Commit::first : Commit::transaction;
  options.every = step.ms("every_ms", Duration::from_ms(5));
  const ClientSettings settings = read_client_settings(step, world, ClientKind::worker);
  membership.configure(step, settings);
  if (step.has_error()) return options;
  membership.consumer.auto_commit = false;
  options.partition_count = static_cast<int32_t>(world.image()->find_topic(options.target)->partitions.size());
  options.producer = settings.producer();
  options.transaction_timeout = settings.transaction_timeout();
  if (options.commit == Commit::transaction && !options.producer.idempotent)
    step.reject("commit=transaction needs acks=all and enable.idempotence=true", ErrorCode::bad_setting);
  if (options.commit != Commit::transaction && settings.is_set("transaction.timeout.ms"))
    step.reject("transaction.timeout.ms has no effect with commit=" + commit, ErrorCode::bad_setting);
  return options;
}

LabWorker::LabWorker(LabWorld& world, std::string its_name, Membership membership, Options options)
    : LabMember(world, std::move(its_name), std::move(membership)), options_(std::move(options)) {}

LabWorker::Process* LabWorker::now() {
  return processes_.empty() || processes_.back().is_finished ? nullptr : &processes_.back();
}

const GroupConsumer* LabWorker::consumer() const {
  return processes_.empty() || processes_.back().is_finished ? nullptr : processes_.back().consumer;
}

void LabWorker::begin() {
  const std::string suffix = processes_.empty() ? "" : "'" + std::to_string(processes_.size());
  Process& process = processes_.emplace_back();
  process.client = &world_.world().add_configured_client(name() + suffix, membership().client);
  process.producer_client = &world_.world().add_configured_client(name() + suffix + "-writes", membership().client);
  process.producer_client->client().metadata().add_topic(options_.target);
  process.consumer = &process.client->client().add_consumer(next_options());
  ProducerOptions options = options_.producer;
  if (options_.commit == Commit::transaction)
    options.transactions = {.id = name(), .timeout = options_.transaction_timeout};
  process.producer = &process.producer_client->client().add_producer(options);
  process.client->on_turn = process.producer_client->on_turn = [this, &process] {
    if (!process.is_finished) poll(process);
    if (on_turn) on_turn();
  };
  set_state(State::running);
  wake(process);
}

void LabWorker::end(Process& process) {
  process.is_finished = true;
  process.client->client().remove(*process.consumer);
  process.producer_client->client().remove(*process.producer);
  for (SimClient* client : {process.client, process.producer_client}) {
    client->resume();
    client->drop_connections();
  }
}

void LabWorker::kill() {
  end(*now());
  set_state(State::killed);
}

bool LabWorker::has_step(std::string_view step) const { return std::ranges::find(kSteps, step) != std::end(kSteps); }

void LabWorker::kill_before(std::string_view step) {
  kill_before_ = static_cast<Phase>(std::ranges::find(kSteps, step) - std::begin(kSteps));
}

bool LabWorker::has_zombie() const {
  return std::ranges::any_of(
      processes_, [this](const Process& process) { return !process.is_finished && &process != &processes_.back(); });
}

void LabWorker::leave() {
  now()->consumer->leave();
  set_state(State::has_left);
  wake(*now());
}

void LabWorker::pause() {
  now()->client->pause(kUntilResumed);
  now()->producer_client->pause(kUntilResumed);
  set_state(State::paused);
}

// Wakes its former processes, too.
void LabWorker::resume() {
  for (Process& process : processes_) {
    if (process.is_finished) continue;
    process.client->resume();
    process.producer_client->resume();
  }
  if (state() == State::paused) set_state(State::running);
}

void LabWorker::poll(Process& process) {
  // This is a turn of one of its clients, and it uses both.
  for (SimClient* client : {process.client, process.producer_client})
    client->client().update_time(world_.world().clock().now());
  process.producer->take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    --process.unacknowledged;
    if (delivery.error != ErrorCode::none) return fail(process, worker_error(delivery.error, "cannot write"));
  }
  if (state() == State::has_left && &process == now() && process.consumer->has_left()) return end(process);
  if (process.outcome) return committed(process, *std::exchange(process.outcome, std::nullopt));
  if (!process.is_busy && process.unacknowledged == 0) take_step(process);
}

void LabWorker::take_step(Process& process) {
  if (kill_before_ == process.next && &process == now() &&
      (process.next != Phase::read || process.consumer->is_readable())) {
    kill_before_.reset();
    return kill();
  }
  switch (process.next) {
    case Phase::read: return read(process);
    case Phase::write: return write(process);
    case Phase::commit: return commit(process);
  }
}

void LabWorker::schedule_next(Process& process) {
  const bool commits_first = options_.commit == Commit::first;
  switch (process.next) {
    case Phase::read: process.next = commits_first ? Phase::commit : Phase::write; break;
    case Phase::write: process.next = commits_first ? Phase::read : Phase::commit; break;
    case Phase::commit: process.next = commits_first ? Phase::write : Phase::read; break;
  }
  if (process.next == Phase::read) process.pending.clear();
  process.is_busy = true;
  world_.world().clock().after(options_.every, [&process] {
    process.is_busy = false;
    wake(process);
  });
}

void LabWorker::read(Process& process) {
  auto records = next_records(*process.consumer);
  if (!records.ok()) return fail(process, records.error());
  process.pending = std::move(records).value();
  if (!process.pending.empty()) schedule_next(process);
}

void LabWorker::write(Process& process) {
  if (options_.commit == Commit::transaction) {
    if (const ErrorCode error = process.producer->fatal_error(); error != ErrorCode::none)
      return fail(process, worker_error(error, "cannot begin a transaction"));
    if (!process.producer->is_ready()) return;  // it looks again when the coordinator has responded
    (void)process.producer->begin_transaction();
  }
  for (ProcessedRecord& record : process.pending) {
    const std::string text = "invoice for " + record.value;
    RecordToAppend content{.timestamp = world_.wall_time(), .value = BytesView::of(text)};
    if (record.key) content.key = BytesView::of(*record.key);
    const auto index = static_cast<int32_t>(record.offset.value() % options_.partition_count);
    const ErrorCode error = BatchBuilder::record_size_max(content) > options_.producer.request_size_max
                                ? ErrorCode::message_too_large
                                : process.producer->append({options_.target, PartitionIndex(index)}, content, 0);
    if (error != ErrorCode::none) return fail(process, worker_error(error, "cannot write"));
    ++process.unacknowledged;
    record.at = world_.now();
    processed_.push_back(record);
  }
  wake(process);
  schedule_next(process);
}

void LabWorker::commit(Process& process) {
  process.is_busy = true;
  wake(process);
  const auto done = [&process](ErrorCode error) {
    process.outcome = error;  // the client is in the middle of something, so its next turn deals with that
    if (!process.is_finished) wake(process);
  };
  const TopicPartition& partition = process.pending.front().partition;
  const Offset next = process.pending.back().offset + 1;
  if (options_.commit == Commit::transaction) {
    TransactionOffsets progress{.group = membership().group,
                                .group_metadata = process.consumer->group_metadata(),
                                .offsets = {{partition, process.consumer->with_epoch(partition, next)}}};
    return process.producer->end_transaction(true, std::move(progress), world_.world().clock().now() + kCommitTimeout,
                                             done);
  }
  process.consumer->store_offset(partition, next);
  process.consumer->commit(kCommitTimeout, done);
}

void LabWorker::committed(Process& process, ErrorCode error) {
  process.is_busy = false;
  if (error != ErrorCode::none) return fail(process, worker_error(error, "cannot commit"));
  if (options_.commit == Commit::transaction)
    process.consumer->mark_committed(process.pending.front().partition, process.pending.back().offset + 1);
  schedule_next(process);
}

// A worker that gets an error ends, as programs do. Its successor goes on where the group has committed.
void LabWorker::fail(Process& process, LabError error) {
  last_error_ = std::move(error);
  const bool is_now = &process == now();
  end(process);
  if (is_now) set_state(State::failed);
}

std::string LabWorker::activity() const {
  const Process& process = processes_.back();
  if (process.pending.empty()) return {};
  const std::string what =
      "\"" + process.pending.front().value + "\"" +
      (process.pending.size() > 1 ? " and " + std::to_string(process.pending.size() - 1) + " more" : std::string());
  const bool commits_first = options_.commit == Commit::first;
  if (process.next == (commits_first ? Phase::commit : Phase::write)) return name() + " has read " + what + ".";
  if (commits_first) return name() + " has committed its offset past " + what + ", but has not written its output.";
  if (process.unacknowledged > 0) return name() + " is writing its output for " + what + ".";
  return name() + " has written its output for " + what + ", but has not finished its commit.";
}

}  // namespace ottla::sim
