// A member of a group: a program that joins, does what the coordinator tells it, reads its partitions, commits its
// offsets and leaves. It may also crash, or fall silent for longer than its session and then go on as if nothing had
// happened. ConsumerMember speaks the consumer protocol (KIP-848), which has heartbeats only. ClassicMember speaks the
// classic one, in which the members share out the partitions themselves.
//
// A member that starts again is a new process. It ignores answers to requests of the process before it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/invariants/group_invariants.h"
#include "core/sim/world/workloads/assignor.h"

namespace ottla::sim {

class GroupMember {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    std::optional<std::string> instance{};  // a static member
    Duration session{};
    Duration rebalance{};      // how long it may take to give up a partition; longer than a session
    bool cooperative = false;  // in the classic protocol: it keeps its partitions while it joins again
    bool mixed = false;        // the group may have members of both protocols
  };

  GroupMember(World& world, Invariants& invariants, GroupInvariants& groups, uint32_t number, Options options);
  virtual ~GroupMember() = default;
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  [[nodiscard]] uint64_t operation_count() const { return operations_; }  // acknowledged commits
  [[nodiscard]] uint64_t process_count() const { return process_; }
  // How often it found that its group had changed the protocol.
  [[nodiscard]] uint64_t protocol_change_count() const { return protocol_changes_; }
  // It starts, if it does not run, and stays.
  void rest() { resting_ = true; }
  // It has exactly the partitions that it was assigned.
  [[nodiscard]] virtual bool settled() const = 0;
  [[nodiscard]] const std::string& group() const { return options_.group; }
  [[nodiscard]] PartitionSet owned() const;
  [[nodiscard]] std::string text() const;  // describes its state

 protected:
  virtual void speak() = 0;        // sends the protocol's next request, if one is due
  virtual void begin() = 0;        // starts as a new process
  virtual void say_goodbye() = 0;  // leaves the group

  [[nodiscard]] Instant now() const { return world_.clock().now(); }
  [[nodiscard]] std::string holder() const { return options_.instance.value_or(id_); }
  [[nodiscard]] Credentials credentials() const { return {options_.group, id_, epoch_, options_.instance}; }
  void take(const TopicPartition& partition);
  // Returns false if that has to wait, because a commit is under way.
  bool give_up(const PartitionSet& partitions);
  void lose_everything();
  void crash();
  // Sends a request, and calls `done` with the answer and the time of sending. `busy` is true in between.
  template <class Request, class Response>
  void ask(bool& busy, std::function<void(Request&, wire::Arena&)> build,
           std::function<void(ErrorCode error, const Response& response, Instant sent)> done,
           wire::Version highest = wire::kVersionLast) {
    ask_at(CoordinatorKey::of_group(options_.group), busy, std::move(build), std::move(done), highest);
  }
  template <class Request, class Response>
  void ask_at(ClientTarget to, bool& busy, std::function<void(Request&, wire::Arena&)> build,
              std::function<void(ErrorCode error, const Response& response, Instant sent)> done, wire::Version highest);
  // Whether to send the request again: nobody knows what became of it, or the broker is not ready for it.
  [[nodiscard]] bool is_worth_a_retry(ErrorCode error);
  void refused(const char* what, ErrorCode error);

  const Options options_;
  SimClient& client_;
  Prng prng_;
  GroupInvariants& groups_;
  uint32_t number_;
  std::string id_;
  int32_t epoch_ = 0;  // the member's epoch, or the group's generation
  bool talking_ = false;
  uint64_t protocol_changes_ = 0;

 private:
  struct Place {
    uint64_t taken = 0;  // a number for each time that it got the partition; it ignores lookups of earlier times
    std::optional<Offset> next;  // the next offset to read; none until the committed one was looked up
    Offset committed{0};
  };
  void act();
  void live_on();
  void look_up(const TopicPartition& partition);
  void read(const TopicPartition& partition);
  void commit(const TopicPartition& partition, Offset offset);

  World& world_;
  Invariants& invariants_;
  bool there_ = false;
  bool resting_ = false;
  Instant away_until_;
  uint64_t process_ = 0;
  uint64_t taken_ = 0;
  std::map<TopicPartition, Place> places_;  // its partitions
  bool reading_ = false;
  bool committing_ = false;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

template <class Request, class Response>
void GroupMember::ask_at(ClientTarget to, bool& busy, std::function<void(Request&, wire::Arena&)> build,
                         std::function<void(ErrorCode, const Response&, Instant)> done, wire::Version highest) {
  busy = true;
  auto sent = std::make_shared<Instant>();
  client_.client().admin().call<Request, Response>(
      Duration::from_s(10),
      [this, sent, build = std::move(build)](Request& request, wire::Arena& arena, wire::Version) {
        *sent = now();
        build(request, arena);
      },
      [this, sent, &busy, process = process_, done = std::move(done)](ErrorCode error, const Response& response) {
        if (process != process_) return;
        busy = false;
        done(error, response, *sent);
        client_.changed();
      },
      highest, std::move(to));
  client_.changed();
}

}  // namespace ottla::sim
