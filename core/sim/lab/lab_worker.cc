#include "core/sim/lab/lab_worker.h"

#include <algorithm>
#include <utility>

namespace ottla::sim {

namespace {

constexpr Duration kPatience = Duration::from_s(30);
constexpr std::string_view kSteps[] = {"read", "write", "commit"};  // by Work

}  // namespace

LabWorker::LabWorker(LabWorld& world, std::string its_name, Membership membership, Options options)
    : LabMember(world, std::move(its_name), std::move(membership)), options_(std::move(options)) {}

LabWorker::Process* LabWorker::now() {
  return processes_.empty() || processes_.back().is_over ? nullptr : &processes_.back();
}

const GroupConsumer* LabWorker::consumer() const {
  return processes_.empty() || processes_.back().is_over ? nullptr : processes_.back().consumer;
}

void LabWorker::begin() {
  const std::string suffix = processes_.empty() ? "" : "'" + std::to_string(processes_.size());
  Process& process = processes_.emplace_back();
  process.client = &world_.world().add_client(name() + suffix);
  process.writer = &world_.world().add_client(name() + suffix + "-writes");
  process.writer->client().metadata().want(options_.target);
  process.consumer = &process.client->client().add_consumer(next_options());
  ProducerOptions options;
  if (options_.exactly_once) options.transactions = {.id = name()};
  process.producer = &process.writer->client().add_producer(options);
  process.client->on_turn = process.writer->on_turn = [this, &process] {
    if (!process.is_over) look(process);
    if (on_turn) on_turn();
  };
  become(State::runs);
  wake(process);
}

void LabWorker::end(Process& process) {
  process.is_over = true;
  process.client->client().remove(*process.consumer);
  process.writer->client().remove(*process.producer);
  for (SimClient* client : {process.client, process.writer}) {
    client->resume();
    client->drop_connections();
  }
}

void LabWorker::kill() {
  end(*now());
  become(State::was_killed);
}

bool LabWorker::has_step(std::string_view step) const { return std::ranges::find(kSteps, step) != std::end(kSteps); }

void LabWorker::kill_before(std::string_view step) {
  ends_before_ = static_cast<Work>(std::ranges::find(kSteps, step) - std::begin(kSteps));
}

bool LabWorker::has_sleeper() const {
  return std::ranges::any_of(processes_,
                             [this](const Process& one) { return !one.is_over && &one != &processes_.back(); });
}

void LabWorker::leave() {
  now()->consumer->leave();
  become(State::has_left);
  wake(*now());
}

void LabWorker::pause() {
  now()->client->pause(kUntilResumed);
  now()->writer->pause(kUntilResumed);
  become(State::stands_still);
}

// Wakes its former processes, too.
void LabWorker::resume() {
  for (Process& process : processes_) {
    if (process.is_over) continue;
    process.client->resume();
    process.writer->resume();
  }
  become(State::runs);
}

void LabWorker::look(Process& process) {
  process.producer->take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    --process.unstored;
    if (delivery.error != ErrorCode::none) return committed(process, delivery.error);
  }
  if (state() == State::has_left && &process == now() && process.consumer->has_left()) return end(process);
  if (process.outcome) return committed(process, *std::exchange(process.outcome, std::nullopt));
  if (!process.is_busy && process.unstored == 0) take_step(process);
}

void LabWorker::take_step(Process& process) {
  if (ends_before_ == process.next && &process == now() &&
      (process.next != Work::read || process.consumer->has_some())) {
    ends_before_.reset();
    return kill();
  }
  switch (process.next) {
    case Work::read: return read(process);
    case Work::write: return write(process);
    case Work::commit: return commit(process);
  }
}

void LabWorker::rest(Process& process, Work next) {
  process.next = next;
  process.is_busy = true;
  world_.world().clock().after(options_.every, [&process] {
    process.is_busy = false;
    wake(process);
  });
}

void LabWorker::read(Process& process) {
  std::deque<Handled>& waiting = process.waiting;
  if (!waiting.empty() && !has_partition(*process.consumer, waiting.front().partition)) waiting.clear();
  GroupConsumer::Taken taken;
  while (waiting.empty()) {
    if (!process.consumer->take(taken)) return;
    std::vector<int64_t> offsets;
    for (Handled& one : records_of(taken.fetched, scratch_)) {
      offsets.push_back(one.offset.value());
      waiting.push_back(std::move(one));
    }
    if (!process.consumer->deliver(offsets)) waiting.clear();
  }
  while (!waiting.empty() && process.in_hand.size() < options_.batch) {
    process.in_hand.push_back(std::move(waiting.front()));
    waiting.pop_front();
  }
  rest(process, Work::write);
}

void LabWorker::write(Process& process) {
  if (options_.exactly_once) {
    if (process.producer->refusal() != ErrorCode::none) return committed(process, process.producer->refusal());
    if (!process.producer->is_ready()) return;  // it looks again when the coordinator has answered
    (void)process.producer->begin_transaction();
  }
  for (Handled& one : process.in_hand) {
    one.at = world_.now();
    handled_.push_back(one);
    const std::string text = "invoice for " + one.value;
    const auto index = static_cast<int32_t>(one.offset.value() % options_.partition_count);
    const ErrorCode error =
        process.producer->append({options_.target, PartitionIndex(index)},
                                 {.timestamp = SimWallClock().at(Instant() + one.at), .value = BytesView::of(text)}, 0);
    OTTLA_ASSERT(error == ErrorCode::none);
    ++process.unstored;
  }
  wake(process);
  rest(process, Work::commit);
}

void LabWorker::commit(Process& process) {
  process.is_busy = true;
  wake(process);
  const auto done = [&process](ErrorCode error) {
    process.outcome = error;  // the client is in the middle of something, so its next turn deals with that
    if (!process.is_over) wake(process);
  };
  const TopicPartition& partition = process.in_hand.front().partition;
  const Offset next = process.in_hand.back().offset + 1;
  if (options_.exactly_once) {
    TransactionOffsets progress{.group = membership().group, .who = process.consumer->who(), .offsets = {{partition, next}}};
    return process.producer->end_transaction(true, std::move(progress), world_.world().clock().now() + kPatience, done);
  }
  process.consumer->done(partition, next);
  process.consumer->commit(kPatience, done);
}

// A worker that is refused ends, as programs do. Its successor goes on where the group has committed.
void LabWorker::committed(Process& process, ErrorCode error) {
  process.is_busy = false;
  if (error != ErrorCode::none) {
    refusal_ = error;
    const bool is_now = &process == now();
    end(process);
    if (is_now) become(State::was_killed);
    return;
  }
  if (options_.exactly_once) {
    process.consumer->mark_committed(process.in_hand.front().partition, process.in_hand.back().offset + 1);
  }
  process.in_hand.clear();
  rest(process, Work::read);
}

std::string LabWorker::at_work() const {
  const Process& process = processes_.back();
  if (process.in_hand.empty()) return {};
  const std::string what =
      "\"" + process.in_hand.front().value + "\"" +
      (process.in_hand.size() > 1 ? " and " + std::to_string(process.in_hand.size() - 1) + " more" : std::string());
  const char* const doing = process.next == Work::write ? " has read " : " has written what it makes of ";
  return name() + doing + what + (process.next == Work::write ? "." : ", and is about to commit that.");
}

}  // namespace ottla::sim
