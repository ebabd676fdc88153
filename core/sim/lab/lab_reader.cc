#include "core/sim/lab/lab_reader.h"

#include <utility>

namespace ottla::sim {

LabReader::LabReader(LabWorld& world, std::string its_name, Membership membership, Duration processing_time)
    : LabMember(world, std::move(its_name), std::move(membership)),
      processing_time_(processing_time),
      client_(world.world().add_client(name())) {
  client_.on_turn = [this] {
    if (consumer_ != nullptr) poll();
    if (on_turn) on_turn();
  };
}

void LabReader::begin() {
  consumer_ = &client_.client().add_consumer(next_options());
  set_state(State::running);
  client_.wakeup();
}

void LabReader::discard_pending() {
  world_.world().clock().cancel(finish_event_);
  pending_.clear();
  is_processing_ = has_finished_ = false;
}

void LabReader::kill() {
  discard_pending();
  client_.client().remove(*std::exchange(consumer_, nullptr));
  client_.resume();
  client_.drop_connections();
  set_state(State::killed);
}

void LabReader::leave() {
  discard_pending();
  consumer_->leave();
  set_state(State::has_left);
  client_.wakeup();
}

void LabReader::pause() {
  client_.pause(kUntilResumed);
  set_state(State::paused);
}

void LabReader::resume() {
  client_.resume();
  set_state(State::running);
}

void LabReader::poll() {
  if (state() == State::has_left) {
    if (consumer_->has_left()) client_.client().remove(*std::exchange(consumer_, nullptr));
    return;
  }
  if (std::exchange(has_finished_, false)) finish();
  while (pending_.empty()) {
    pending_ = next_records(*consumer_);
    if (pending_.empty()) return;
    while (!pending_.empty() && processing_time_ == Duration()) finish();
  }
  if (std::exchange(is_processing_, true)) return;
  finish_event_ = world_.world().clock().after(processing_time_, [this] {
    has_finished_ = true;
    client_.wakeup();
  });
}

void LabReader::finish() {
  ProcessedRecord done = std::move(pending_.front());
  pending_.pop_front();
  is_processing_ = false;
  done.at = world_.now();
  consumer_->ack(done.partition, done.offset);
  processed_.push_back(std::move(done));
}

std::string LabReader::activity() const {
  if (pending_.empty()) return {};
  const ProcessedRecord& work = pending_.front();
  return name() + " is processing \"" + work.value + "\" from " + work.partition.text() + ", and takes " +
         Step::text_of(processing_time_) + " ms per record.";
}

}  // namespace ottla::sim
