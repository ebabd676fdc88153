// A member of a group that makes something of each record: it reads an order, writes "invoice for order 17", and
// commits its offset. It commits before it writes, after it has written, or in one transaction with what it writes.
//
// A worker that is paused and is started again has two processes. The former one does not know that it was replaced
// until it resumes and is fenced.
#pragma once

#include <deque>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "core/sim/lab/lab_member.h"

namespace ottla::sim {

class LabWorker final : public LabMember {
 public:
  enum class Commit : uint8_t { transaction, last, first };
  struct Options {
    std::string target;
    // The number of partitions of the target topic.
    int32_t partition_count = 1;
    Commit commit = Commit::transaction;
    Duration every{};  // between two of its steps
    ProducerOptions producer{};
    Duration transaction_timeout{};
  };
  // What it does, again and again.
  enum class Phase : uint8_t { read, write, commit };

  // Reads the options from the step "worker", after its first topic. They are valid unless the step has an error.
  static Options read_options(Step& step, LabWorld& world, Membership& membership);
  LabWorker(LabWorld& world, std::string name, Membership membership, Options options);

  [[nodiscard]] const char* kind() const override { return "worker"; }
  [[nodiscard]] const GroupConsumer* consumer() const override;
  [[nodiscard]] std::string activity() const override;
  [[nodiscard]] const Options& options() const { return options_; }
  void begin() override;
  void kill() override;
  [[nodiscard]] bool has_step(std::string_view step) const override;
  void kill_before(std::string_view step) override;
  [[nodiscard]] bool can_be_replaced() const override { return true; }
  [[nodiscard]] bool has_zombie() const override;
  void leave() override;
  void pause() override;
  void resume() override;

 private:
  struct Process {
    // With one client, what it writes would wait on the same connections for the responses to its fetches.
    SimClient* client = nullptr;
    SimClient* producer_client = nullptr;
    GroupConsumer* consumer = nullptr;
    Producer* producer = nullptr;
    Phase next = Phase::read;
    // The records from the last poll that are still pending.
    std::deque<ProcessedRecord> pending{};
    size_t unacknowledged = 0;  // records that it has written, and that have no delivery report yet
    // The outcome of the last commit.
    std::optional<ErrorCode> outcome{};
    bool is_busy = false;  // with a commit, or with a pause between two steps
    bool is_finished = false;
  };
  void poll(Process& process);
  void take_step(Process& process);
  void read(Process& process);
  void write(Process& process);
  void commit(Process& process);
  void committed(Process& process, ErrorCode error);
  void fail(Process& process, LabError error);
  void schedule_next(Process& process);
  void end(Process& process);
  static void wake(const Process& process) {
    process.client->wakeup();
    process.producer_client->wakeup();
  }
  [[nodiscard]] Process* now();

  const Options options_;
  std::list<Process> processes_;  // the newest is the last one
  std::optional<Phase> kill_before_;
  std::vector<Delivery> deliveries_;  // reused
};

}  // namespace ottla::sim
