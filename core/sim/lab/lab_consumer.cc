#include "core/sim/lab/lab_consumer.h"

#include <utility>

namespace ottla::sim {

namespace {

constexpr Duration kCloseTimeout = Duration::from_s(30);  // as in Java's client

}  // namespace

LabConsumer::LabConsumer(LabWorld& world, std::string its_name, Membership its_membership, Duration processing_time)
    : LabMember(world, std::move(its_name), std::move(its_membership)),
      processing_time_(processing_time),
      client_(world.world().add_configured_client(name(), membership().client)) {
  client_.on_turn = [this] {
    if (consumer_ != nullptr) poll();
    if (on_turn) on_turn();
  };
}

void LabConsumer::begin() {
  consumer_ = &client_.client().add_consumer(next_options());
  set_state(State::running);
  client_.wakeup();
}

void LabConsumer::discard_pending() {
  world_.world().clock().cancel(finish_event_);
  pending_.clear();
  is_processing_ = has_finished_ = false;
}

void LabConsumer::end(State state) {
  discard_pending();
  client_.client().remove(*std::exchange(consumer_, nullptr));
  client_.resume();
  client_.drop_connections();
  set_state(state);
}

void LabConsumer::kill() { end(State::killed); }

void LabConsumer::leave() {
  client_.client().update_time(world_.world().clock().now());
  if (!pending_.empty()) consumer_->store_offset(pending_.front().partition, pending_.front().offset);
  discard_pending();
  if (membership().consumer.auto_commit) consumer_->commit(kCloseTimeout, [](ErrorCode) {});
  consumer_->leave();
  set_state(State::has_left);
  client_.wakeup();
}

void LabConsumer::pause() {
  client_.pause(kUntilResumed);
  set_state(State::paused);
}

void LabConsumer::resume() {
  client_.resume();
  set_state(State::running);
}

void LabConsumer::poll() {
  if (state() == State::has_left) {
    if (consumer_->has_left()) client_.client().remove(*std::exchange(consumer_, nullptr));
    return;
  }
  if (std::exchange(has_finished_, false)) finish();
  while (pending_.empty()) {
    auto records = next_records(*consumer_);
    if (!records.ok()) {
      last_error_ = records.error();
      return end(State::failed);
    }
    pending_ = std::move(records).value();
    if (pending_.empty()) return;
    while (!pending_.empty() && processing_time_ == Duration()) finish();
  }
  if (std::exchange(is_processing_, true)) return;
  finish_event_ = world_.world().clock().after(processing_time_, [this] {
    has_finished_ = true;
    client_.wakeup();
  });
}

void LabConsumer::finish() {
  ProcessedRecord done = std::move(pending_.front());
  pending_.pop_front();
  is_processing_ = false;
  done.at = world_.now();
  processed_.push_back(std::move(done));
  // As in Kafka, max.poll.interval.ms limits the time for all records of a poll, and only then may they be committed.
  if (!pending_.empty()) return;
  consumer_->advance();
  consumer_->ack_processed();
}

std::string LabConsumer::activity() const {
  if (pending_.empty()) return {};
  const ProcessedRecord& work = pending_.front();
  return name() + " is processing \"" + work.value + "\" from " + work.partition.text() + ", and takes " +
         Step::text_of(processing_time_) + " ms per record.";
}

}  // namespace ottla::sim
