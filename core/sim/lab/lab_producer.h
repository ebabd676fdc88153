// An application that sends "order 1", "order 2" and so on with a real producer, and keeps the delivery report of each.
// Like a program with one thread, it sends nothing else while a send blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/protocol/wire/messages/00_produce.h"
#include "core/sim/lab/lab_world.h"
#include "core/sim/lab/table.h"

namespace ottla::sim {

class LabProducer {
 public:
  struct Options {
    std::string topic;
    Duration every{};
    int64_t records = 1;              // each time
    int64_t count = 0;                // in all
    std::vector<std::string> keys{};  // are taken in turn
    size_t value_size = 0;            // a shorter value is padded with spaces
    bool waits = false;               // for the result of each record, before it sends the next
    Client::Options client{};
    ProducerOptions producer{};
    Duration block_max{};  // max.block.ms
  };
  struct Record {
    TopicPartition partition;  // its index is -1 until the producer has metadata
    std::optional<std::string> key{};
    Duration sent{};
    std::optional<Duration> completed{};
    ErrorCode error = ErrorCode::none;
    Offset offset{-1};  // -1: not known
  };

  // Reads the options from the step "producer". They are valid unless the step has an error.
  static Options read_options(Step& step, LabWorld& world);
  // The first producer has the number 1.
  LabProducer(LabWorld& world, size_t number, Options options);

  [[nodiscard]] std::string name() const { return "producer-" + std::to_string(number_); }
  [[nodiscard]] const Options& options() const { return options_; }
  void begin();  // to send, from now on
  // Sends so many records now, besides those of its schedule. The count is at most records_at_once_max().
  void send(int64_t count);
  [[nodiscard]] int64_t records_at_once_max() const;
  void stop();
  // Whether it begins no more sends by itself.
  [[nodiscard]] bool is_stopped() const { return scheduled_ == options_.count && due_ == 0; }
  // Whether the send of the last record waits for metadata, or for space in buffer.memory.
  [[nodiscard]] bool is_blocked() const { return blocked_until_.has_value(); }
  SimClient& client() { return client_; }
  [[nodiscard]] const SimClient& client() const { return client_; }
  [[nodiscard]] const ClientMetadata& metadata() const { return client_.client().metadata(); }
  // Its tokens are indexes of records().
  [[nodiscard]] const Producer& producer() const { return producer_; }
  [[nodiscard]] uint64_t request_count() const {
    return client_.requests(wire::message_of<wire::ProduceRequest>().key).count;
  }
  [[nodiscard]] const std::vector<Record>& records() const { return records_; }
  [[nodiscard]] size_t acknowledged_count() const { return acknowledged_; }
  [[nodiscard]] size_t failed_count() const { return failed_; }
  [[nodiscard]] std::string value(size_t index) const;  // without padding
  [[nodiscard]] Table deliveries() const;

 private:
  void schedule_next();
  void poll();
  // Returns whether any send has ended.
  bool send_due();
  void begin_send();
  // Returns queue_full if the send has to wait.
  ErrorCode append_last();
  void take_deliveries();

  LabWorld& world_;
  const size_t number_;
  const Options options_;
  SimClient& client_;
  Producer& producer_;
  Partitioner partitioner_;
  std::vector<Record> records_;
  size_t acknowledged_ = 0;
  size_t failed_ = 0;
  std::vector<Delivery> deliveries_;  // reused
  Prng prng_;
  std::optional<Instant> begun_;
  int64_t intervals_ = 0;
  int64_t scheduled_ = 0;  // records of `count` that have become due, or never will
  int64_t due_ = 0;        // records whose send has not begun
  // A turn begins no record from this index on, so that its memory is bounded however many records are due.
  size_t turn_end_ = 0;
  std::optional<Instant> blocked_until_;
  EventId next_{};
  EventId block_timeout_{};
};

}  // namespace ottla::sim
