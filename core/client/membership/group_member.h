// A member of a consumer group. It tells which partitions the group gives it, and reads no records: the caller compares
// assigned() with what it has, gives up the rest, takes what is new, and says so with set_owned(). Only then does the
// group give others what was given up.
//
//   if (member.assigned() != mine) { ...; member.has(mine); }
//   member.offsets().commit(offsets, timeout, [&](ErrorCode error) { ... });
//   member.leave();
//
// A caller that chooses its partitions itself (MemberOptions::manual_assignment) says so with assign(), and joins no
// group.
//
// It speaks the consumer protocol (KIP-848), and the classic one with brokers and groups that know no other.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/pattern.h"
#include "core/client/membership/group_offsets.h"
#include "core/client/membership/membership.h"
#include "core/wire/messages/03_metadata.h"

namespace ottla {

class GroupMember {
 public:
  GroupMember(ClientNetwork& network, ClientMetadata& metadata, ClientAdmin& admin, MemberOptions options);
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  [[nodiscard]] const MemberPartitions& assigned() const { return membership_.assigned; }
  // Whether assigned() is what the group has decided, and not empty because that is still to come.
  [[nodiscard]] bool has_assignment() const { return membership_.has_assignment; }
  void set_owned(MemberPartitions partitions);
  // Reads these topics from now on, or all whose names match the pattern, also those that come later.
  void subscribe(std::vector<std::string> topics);
  void subscribe(Pattern pattern);
  [[nodiscard]] const std::vector<std::string>& topics() const { return options_.topics; }
  [[nodiscard]] bool manual_assignment() const { return options_.manual_assignment; }
  void assign(MemberPartitions partitions);
  // How often the group has gone on without this member, which then joined again. Its partitions belong to others.
  [[nodiscard]] uint64_t times_lost() const { return membership_.times_lost; }
  // Whether the group cannot have gone on without this member. After a long sleep, or when it was cut off, that is open
  // until the group has answered again.
  [[nodiscard]] bool is_session_valid() const { return coordinator_.now() < membership_.session_valid_until; }
  // Why the group does not take it; `none` while it does.
  [[nodiscard]] ErrorCode refusal() const { return membership_.refusal; }
  [[nodiscard]] const Membership& membership() const { return membership_; }
  GroupOffsets& offsets() { return offsets_; }

  // Leaves the group; has_left() tells when that is done, or in vain.
  void leave();
  [[nodiscard]] bool has_left() const { return membership_.refusal != ErrorCode::none || protocol_->has_left(); }
  // Joins again after it has left.
  void join();
  // Whether a broker's answer will still come here.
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
  std::vector<std::unique_ptr<GroupProtocol>> ended_;  // answers may still come to them
};

}  // namespace ottla
