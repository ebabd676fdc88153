#include "core/sim/lab/lab_worker.h"

#include <algorithm>
#include <utility>

namespace ottla::sim {

namespace {

constexpr Duration kCommitTimeout = Duration::from_s(30);
constexpr std::string_view kSteps[] = {"read", "write", "commit"};  // by Work

}  // namespace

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
  process.client = &world_.world().add_client(name() + suffix);
  process.producer_client = &world_.world().add_client(name() + suffix + "-writes");
  process.producer_client->client().metadata().add_topic(options_.target);
  process.consumer = &process.client->client().add_consumer(next_options());
  ProducerOptions options;
  if (options_.exactly_once) options.transactions = {.id = name()};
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
  set_state(State::running);
}

void LabWorker::poll(Process& process) {
  process.producer->take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    --process.unacknowledged;
    if (delivery.error != ErrorCode::none) return committed(process, delivery.error);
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

void LabWorker::schedule(Process& process, Phase next) {
  process.next = next;
  process.is_busy = true;
  world_.world().clock().after(options_.every, [&process] {
    process.is_busy = false;
    wake(process);
  });
}

void LabWorker::read(Process& process) {
  std::deque<ProcessedRecord>& waiting = process.waiting;
  if (!waiting.empty() && !process.consumer->owns(waiting.front().partition)) waiting.clear();
  if (waiting.empty()) waiting = next_records(*process.consumer);
  if (waiting.empty()) return;
  while (!waiting.empty() && process.pending.size() < options_.batch) {
    process.pending.push_back(std::move(waiting.front()));
    waiting.pop_front();
  }
  schedule(process, Phase::write);
}

void LabWorker::write(Process& process) {
  if (options_.exactly_once) {
    if (process.producer->fatal_error() != ErrorCode::none) return committed(process, process.producer->fatal_error());
    if (!process.producer->is_ready()) return;  // it looks again when the coordinator has responded
    (void)process.producer->begin_transaction();
  }
  for (ProcessedRecord& record : process.pending) {
    record.at = world_.now();
    processed_.push_back(record);
    const std::string text = "invoice for " + record.value;
    const auto index = static_cast<int32_t>(record.offset.value() % options_.partition_count);
    const ErrorCode error = process.producer->append(
        {options_.target, PartitionIndex(index)},
        {.timestamp = SimWallClock().at(Instant() + record.at), .value = BytesView::of(text)}, 0);
    OTTLA_ASSERT(error == ErrorCode::none);
    ++process.unacknowledged;
  }
  wake(process);
  schedule(process, Phase::commit);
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
  if (options_.exactly_once) {
    TransactionOffsets progress{.group = membership().group,
                                .group_metadata = process.consumer->group_metadata(),
                                .offsets = {{partition, process.consumer->with_epoch(partition, next)}}};
    return process.producer->end_transaction(true, std::move(progress), world_.world().clock().now() + kCommitTimeout,
                                             done);
  }
  process.consumer->store_offset(partition, next);
  process.consumer->commit(kCommitTimeout, done);
}

// A worker that gets an error ends, as programs do. Its successor goes on where the group has committed.
void LabWorker::committed(Process& process, ErrorCode error) {
  process.is_busy = false;
  if (error != ErrorCode::none) {
    last_error_ = error;
    const bool is_now = &process == now();
    end(process);
    if (is_now) set_state(State::killed);
    return;
  }
  if (options_.exactly_once) {
    process.consumer->mark_committed(process.pending.front().partition, process.pending.back().offset + 1);
  }
  process.pending.clear();
  schedule(process, Phase::read);
}

std::string LabWorker::activity() const {
  const Process& process = processes_.back();
  if (process.pending.empty()) return {};
  const std::string what =
      "\"" + process.pending.front().value + "\"" +
      (process.pending.size() > 1 ? " and " + std::to_string(process.pending.size() - 1) + " more" : std::string());
  const char* const doing = process.next == Phase::write ? " has read " : " has written its output for ";
  return name() + doing + what + (process.next == Phase::write ? "." : ", and is about to commit that.");
}

}  // namespace ottla::sim
