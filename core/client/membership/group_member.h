// A member of a consumer group. It tracks the assignment, and reads no records. The caller compares assigned() with
// what it owns, revokes the rest, adds what is new, and calls set_owned(). Only then does the group assign revoked
// partitions to other members.
//
//   if (member.assigned() != mine) { ...; member.set_owned(mine); }
//   member.offsets().commit(offsets, timeout, [&](ErrorCode error) { ... });
//   member.leave();
//
// With MemberOptions::manual_assignment the caller calls assign(), and joins no group.
//
// It uses the consumer protocol (KIP-848), and falls back to the classic one for brokers and groups that do not support
// it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/membership/group_offsets.h"
#include "core/client/membership/membership.h"
#include "core/foundation/base/pattern.h"
#include "core/protocol/wire/messages/03_metadata.h"

namespace ottla {

class GroupMember {
 public:
  GroupMember(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, MemberOptions options);
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  [[nodiscard]] const MemberPartitions& assigned() const { return membership_.assigned; }
  // False while assigned() is empty only because the assignment is still to come.
  [[nodiscard]] bool has_assignment() const { return membership_.has_assignment; }
  void set_owned(MemberPartitions partitions);
  // Subscribes to these topics, or to all whose names match the pattern, also those that are created later.
  void subscribe(std::vector<std::string> topics);
  void subscribe(Pattern pattern);
  [[nodiscard]] const std::vector<std::string>& topics() const { return options_.topics; }
  [[nodiscard]] bool manual_assignment() const { return options_.manual_assignment; }
  void assign(MemberPartitions partitions);
  // How often this member was fenced or removed from the group. Each time it lost its partitions and rejoined.
  [[nodiscard]] uint64_t times_lost() const { return membership_.times_lost; }
  // Whether the session cannot have timed out yet. After a long pause or a network partition this is false until the
  // coordinator responds again.
  [[nodiscard]] bool is_session_valid() const { return coordinator_.now() < membership_.session_valid_until; }
  // The fatal error with which the coordinator rejected the member, or `none`.
  [[nodiscard]] ErrorCode fatal_error() const { return membership_.fatal_error; }
  [[nodiscard]] const Membership& membership() const { return membership_; }
  GroupOffsets& offsets() { return offsets_; }

  // Leaves the group. has_left() becomes true when the request has succeeded or failed.
  void leave();
  [[nodiscard]] bool has_left() const { return membership_.fatal_error != ErrorCode::none || protocol_->has_left(); }
  // Joins again after it has left.
  void join();
  // Whether a request is still in flight.
  [[nodiscard]] bool awaits_response() const { return coordinator_.pending_responses > 0; }

  void tick();
  [[nodiscard]] Instant next_deadline() const;

 private:
  void request_topics();
  void on_topics(const wire::MetadataResponse& response);

  MemberOptions options_;
  CoordinatorClient coordinator_;
  Membership membership_;
  GroupOffsets offsets_{coordinator_, membership_};
  std::optional<Pattern> pattern_;
  Instant next_pattern_refresh_ = Instant::never();  // for topics that match it
  bool classic_;
  std::unique_ptr<GroupProtocol> protocol_;
  std::vector<std::unique_ptr<GroupProtocol>> ended_;  // responses may still arrive for them
};

}  // namespace ottla
