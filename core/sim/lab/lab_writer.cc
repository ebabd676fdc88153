#include "core/sim/lab/lab_writer.h"

#include <utility>

namespace ottla::sim {

LabWriter::LabWriter(LabWorld& world, size_t number, Options options)
    : world_(world),
      number_(number),
      options_(std::move(options)),
      client_(world.world().add_client(name())),
      producer_(client_.client().add_producer(options_.producer)),
      prng_(world.world().prng().fork()) {
  client_.client().metadata().add_topic(options_.topic);
  client_.on_turn = [this] { poll(); };
  client_.wakeup();
}

std::string LabWriter::value(size_t index) const {
  const std::string number = std::to_string(index + 1);
  return number_ == 1 ? "order " + number : "order " + std::to_string(number_) + "." + number;
}

void LabWriter::begin() {
  begun_ = world_.world().clock().now();
  schedule_next();
}

// Each write comes at a random moment of its interval. Otherwise what a person does after whole milliseconds would
// always find the writer in the same state.
void LabWriter::schedule_next() {
  const Instant interval = begun_ + options_.every * static_cast<int64_t>(writes_++);
  const Duration late = Duration::from_ns(prng_.between(0, options_.every.ns() - 1));
  next_ = world_.world().clock().at(interval + late, [this] {
    schedule_next();
    write();
  });
}

void LabWriter::stop() { world_.world().clock().cancel(next_); }

void LabWriter::write() {
  for (int64_t i = 0; i < options_.records; ++i) {
    const size_t index = records_.size();
    const auto partition = static_cast<int32_t>(index % static_cast<size_t>(options_.partition_count));
    records_.push_back({.partition = {options_.topic, PartitionIndex(partition)}, .sent = world_.now()});
    const std::string text = value(index);
    const Timestamp time = SimWallClock().at(Instant() + world_.now());
    const ErrorCode error =
        producer_.append(records_.back().partition, {.timestamp = time, .value = BytesView::of(text)}, index);
    if (error == ErrorCode::none) continue;
    records_.back().completed = world_.now();
    records_.back().error = error;
  }
  client_.wakeup();
}

void LabWriter::poll() {
  producer_.take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    Record& record = records_[delivery.token];
    record.completed = world_.now();
    record.error = delivery.error;
    record.offset = delivery.offset;
  }
}

Table LabWriter::deliveries() const {
  using Kind = Table::Kind;
  Table table({{"record", Kind::text},
               {"partition", Kind::integer},
               {"sent_ms", Kind::decimal},
               {"acknowledged_ms", Kind::decimal},
               {"offset", Kind::integer},
               {"error", Kind::text}});
  for (size_t i = 0; i < records_.size(); ++i) {
    const Record& record = records_[i];
    const bool is_stored = record.completed.has_value() && record.error == ErrorCode::none;
    table.add(value(i), record.partition.partition, ms_of(record.sent),
              is_stored ? std::optional(ms_of(*record.completed)) : std::nullopt,
              record.offset >= Offset(0) ? std::optional(record.offset.value()) : std::nullopt,
              record.error == ErrorCode::none ? std::nullopt : std::optional(std::string(error_name(record.error))));
  }
  return table;
}

}  // namespace ottla::sim
