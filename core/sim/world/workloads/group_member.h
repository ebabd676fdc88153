// A member of a group: a program that joins, follows its assignment, reads its partitions, commits its
// offsets and leaves. It may also crash, or pause for longer than its session and then go on as if nothing had
// happened. ConsumerMember uses the consumer protocol (KIP-848), which has heartbeats only. ClassicMember uses the
// classic one, in which the members assign the partitions themselves.
//
// A member that starts again is a new incarnation. It ignores responses to requests of the previous one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sim/world/invariants/group_invariants.h"
#include "core/sim/world/workloads/assignor.h"
#include "core/sim/world/workloads/record_clients.h"

namespace ottla::sim {

class GroupMember {
 public:
  struct Options {
    std::string group;
    std::vector<std::string> topics;
    std::optional<std::string> instance{};  // a static member
    Duration session{};
    Duration rebalance{};      // how long it may take to revoke a partition; longer than a session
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
  void quiesce() { quiescing_ = true; }
  // It has exactly the partitions that it was assigned.
  [[nodiscard]] virtual bool is_stable() const = 0;
  [[nodiscard]] const std::string& group() const { return options_.group; }
  [[nodiscard]] PartitionSet owned() const;
  [[nodiscard]] std::string text() const;  // describes its state

 protected:
  virtual void send_next_request() = 0;  // sends the protocol's next request, if one is due
  virtual void begin() = 0;              // starts as a new process
  virtual void leave_group() = 0;        // leaves the group

  [[nodiscard]] Instant now() const { return world_.clock().now(); }
  [[nodiscard]] std::string owner() const { return options_.instance.value_or(id_); }
  [[nodiscard]] MemberIdentity identity() const { return {options_.group, id_, epoch_, options_.instance}; }
  // The last request of this API, which was sent at `sent`, has succeeded.
  void extend_session(int16_t api_key, Instant sent);
  // Revokes the partitions that are not in the assignment, and takes the new ones. Returns false as revoke() does.
  bool take_assignment(const PartitionSet& assignment);
  // Returns false if that has to wait, because a commit is in flight.
  bool revoke(const PartitionSet& partitions);
  void lose_partitions();
  void crash();
  // Sends a request, and calls `done` with the response and the time of sending. `busy` is true in between.
  template <class Request, class Response>
  void send_request(bool& busy, std::function<void(Request&, wire::Arena&)> build,
                    std::function<void(ErrorCode error, const Response& response, Instant sent)> done,
                    wire::Version highest = wire::kVersionLast) {
    send_request_to(CoordinatorKey::of_group(options_.group), busy, std::move(build), std::move(done), highest);
  }
  template <class Request, class Response>
  void send_request_to(ClientTarget to, bool& busy, std::function<void(Request&, wire::Arena&)> build,
                       std::function<void(ErrorCode error, const Response& response, Instant sent)> done,
                       wire::Version highest);
  // Whether to send the request again: nobody knows what became of it, or the broker is not ready for it.
  [[nodiscard]] bool should_retry(ErrorCode error);
  void on_fatal_error(const char* what, ErrorCode error);
  void on_instance_fenced(bool is_id_stored);

  const Options options_;
  SimClient& client_;
  Prng prng_;
  GroupInvariants& groups_;
  uint32_t number_;
  std::string id_;
  int32_t epoch_ = 0;  // the member's epoch, or the group's generation
  bool in_flight_ = false;
  uint64_t protocol_changes_ = 0;

 private:
  struct Progress {
    uint64_t assignment_id =
        0;  // a number for each time that it got the partition; it ignores lookups of earlier times
    std::optional<Offset> next;  // the next offset to read; none until the committed one was looked up
    Offset committed{0};
  };
  void act();
  void churn();
  void fetch_committed_offset(const TopicPartition& partition);
  void read(const TopicPartition& partition);
  void commit(const TopicPartition& partition, Offset offset);

  World& world_;
  Invariants& invariants_;
  bool running_ = false;
  bool quiescing_ = false;
  Instant down_until_;
  uint64_t process_ = 0;
  uint64_t last_assignment_id_ = 0;
  std::map<TopicPartition, Progress> progress_;  // its partitions
  bool reading_ = false;
  bool committing_ = false;
  uint64_t operations_ = 0;
  PeriodicTask task_;
};

template <class Request, class Response>
void GroupMember::send_request_to(ClientTarget to, bool& busy, std::function<void(Request&, wire::Arena&)> build,
                                  std::function<void(ErrorCode, const Response&, Instant)> done,
                                  wire::Version highest) {
  busy = true;
  auto sent = std::make_shared<Instant>();
  client_.call<Request, Response>(
      Duration::from_s(10),
      [this, sent, build = std::move(build)](Request& request, wire::Arena& arena) {
        *sent = now();
        build(request, arena);
      },
      [this, sent, &busy, process = process_, done = std::move(done)](ErrorCode error, const Response& response) {
        if (process != process_) return;
        busy = false;
        done(error, response, *sent);
        client_.wakeup();
      },
      highest, std::move(to));
}

}  // namespace ottla::sim
