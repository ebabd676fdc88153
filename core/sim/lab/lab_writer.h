// A client that writes "order 1", "order 2" and so on once in each interval, and keeps the delivery report of each.
#pragma once

#include <string>
#include <vector>

#include "core/protocol/wire/messages/00_produce.h"
#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

class LabWriter {
 public:
  struct Options {
    std::string topic;
    int32_t partition_count = 1;
    Duration every{};
    int64_t records = 1;  // each time
    ProducerOptions producer{};
  };
  struct Record {
    TopicPartition partition;
    Duration sent{};
    std::optional<Duration> completed{};
    ErrorCode error = ErrorCode::none;
    Offset offset{-1};  // -1: not known
  };

  // The first writer has the number 1.
  LabWriter(LabWorld& world, size_t number, Options options);

  [[nodiscard]] std::string name() const { return "writer-" + std::to_string(number_); }
  [[nodiscard]] const Options& options() const { return options_; }
  void begin();  // to write, from now on
  void stop();
  SimClient& client() { return client_; }
  [[nodiscard]] uint64_t request_count() const {
    return client_.requests(wire::message_of<wire::ProduceRequest>().key).count;
  }
  [[nodiscard]] const std::vector<Record>& records() const { return records_; }
  [[nodiscard]] std::string value(size_t index) const;
  [[nodiscard]] Table deliveries() const;

 private:
  void schedule_next();
  void write();
  void poll();

  LabWorld& world_;
  const size_t number_;
  const Options options_;
  SimClient& client_;
  Producer& producer_;
  std::vector<Record> records_;
  std::vector<Delivery> deliveries_;  // reused
  Prng prng_;
  Instant begun_;
  uint64_t writes_ = 0;
  EventId next_{};
};

}  // namespace ottla::sim
