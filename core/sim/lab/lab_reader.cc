#include "core/sim/lab/lab_reader.h"

#include <utility>

namespace ottla::sim {

LabReader::LabReader(LabWorld& world, std::string its_name, Membership membership, Duration each)
    : LabMember(world, std::move(its_name), std::move(membership)),
      each_(each),
      client_(world.world().add_client(name())) {
  client_.on_turn = [this] {
    if (consumer_ != nullptr) poll();
    if (on_turn) on_turn();
  };
}

void LabReader::begin() {
  consumer_ = &client_.client().add_consumer(next_options());
  become(State::running);
  client_.changed();
}

void LabReader::drop_work() {
  world_.world().clock().cancel(finishes_);
  pending_.clear();
  is_processing_ = has_finished_ = false;
}

void LabReader::kill() {
  drop_work();
  client_.client().remove(*std::exchange(consumer_, nullptr));
  client_.resume();
  client_.drop_connections();
  become(State::killed);
}

void LabReader::leave() {
  drop_work();
  consumer_->leave();
  become(State::has_left);
  client_.changed();
}

void LabReader::pause() {
  client_.pause(kUntilResumed);
  become(State::paused);
}

void LabReader::resume() {
  client_.resume();
  become(State::running);
}

void LabReader::poll() {
  if (state() == State::has_left) {
    if (consumer_->has_left()) client_.client().remove(*std::exchange(consumer_, nullptr));
    return;
  }
  if (std::exchange(has_finished_, false)) finish();
  GroupConsumer::Taken taken;
  while (pending_.empty() && consumer_->poll(taken)) {
    std::vector<int64_t> offsets;
    for (Handled& record : records_of(taken.fetched, scratch_)) {
      offsets.push_back(record.offset.value());
      pending_.push_back(std::move(record));
    }
    if (!consumer_->deliver(offsets)) pending_.clear();
    while (!pending_.empty() && each_ == Duration()) finish();
  }
  if (pending_.empty() || std::exchange(is_processing_, true)) return;
  finishes_ = world_.world().clock().after(each_, [this] {
    has_finished_ = true;
    client_.changed();
  });
}

void LabReader::finish() {
  Handled done = std::move(pending_.front());
  pending_.pop_front();
  is_processing_ = false;
  done.at = world_.now();
  consumer_->ack(done.partition, done.offset);
  handled_.push_back(std::move(done));
}

std::string LabReader::activity() const {
  if (pending_.empty()) return {};
  const Handled& work = pending_.front();
  return name() + " is processing \"" + work.value + "\" from " + work.partition.text() + ", and takes " +
         Step::text_of(each_) + " ms for each record.";
}

}  // namespace ottla::sim
