// Checks the invariants of groups: who owns each partition, and which offsets are committed.
//
//   * a member gets a partition only after its last owner revoked it, learned that it is no longer a member, or let its session time out;
//   * a committed offset is never behind an acknowledged one, nor ahead of what the members have read;
//   * a commit with a member's earlier epoch, or a group's earlier generation, is refused. The exception is a
//     partition that a member of the consumer protocol has had ever since.
//
// All of this survives kills and power cuts, because the coordinators' topic is `persisted`.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/foundation/base/time.h"
#include "core/sim/world/invariants/invariants.h"

namespace ottla::sim {

// The fields by which a member identifies itself in a commit.
struct MemberIdentity {
  std::string group;
  std::string member;
  int32_t epoch = -1;  // the member's epoch, or the group's generation
  std::optional<std::string> instance = {};

  bool operator==(const MemberIdentity&) const = default;
};

class GroupInvariants {
 public:
  explicit GroupInvariants(Invariants& invariants) : invariants_(invariants) {}

  // --- Owners of partitions. An owner is named by a static member's instance, which survives restarts, or by a
  // member's id.
  void assigned(const std::string& group, const TopicPartition& partition, const std::string& owner, Instant now);
  void revoked(const std::string& group, const TopicPartition& partition, const std::string& owner);
  // The owner has no partitions any more, and knows it.
  void left_group(const std::string& group, const std::string& owner);
  // The owner is a member at least until then, even if it sends no more heartbeats.
  void extend_session(const std::string& group, const std::string& owner, Instant until);

  // --- Committed offsets
  // A lookup or a commit that is sent now must find at least this offset.
  [[nodiscard]] Offset acknowledged(const std::string& group, const TopicPartition& partition);
  void commit_acknowledged(const std::string& group, const TopicPartition& partition, Offset offset, Offset min_offset);
  void offset_fetched(const std::string& group, const TopicPartition& partition, Offset offset, Offset min_offset);
  void read(const std::string& group, const TopicPartition& partition, Offset end);

  // --- Stale identities
  // The member received a later epoch, or learned that it is no longer a member. `kept` has all partitions that it
  // may have taken along into that epoch.
  void mark_stale(MemberIdentity identity, std::set<TopicPartition> kept = {});
  // The member has joined anew and got an epoch that it had before: when a group without members changes its protocol,
  // its epochs begin again, as in Kafka.
  void mark_current(const MemberIdentity& identity) { std::erase(stale_, identity); }
  // The member joins such a group again. The coordinator may give it any of its earlier epochs before the member gets
  // the response.
  void may_reuse_epochs(const std::string& group, const std::string& member) {
    std::erase_if(stale_,
                  [&](const MemberIdentity& identity) { return identity.group == group && identity.member == member; });
    std::erase_if(in_generations_, [&](const MemberIdentity& identity) { return identity.group == group; });
    generations_.erase(group);
  }
  [[nodiscard]] bool is_stale(const MemberIdentity& identity) const;
  // Whether a stale identity may still commit an offset for the partition.
  [[nodiscard]] bool may_have_kept(const MemberIdentity& identity, const TopicPartition& partition) const;
  // A member of the classic protocol got its assignment in this generation. Earlier generations of the group are stale.
  void record_generation(const MemberIdentity& identity);
  [[nodiscard]] std::optional<MemberIdentity> pick_stale(Prng& prng) const;

 private:
  struct Progress {
    std::vector<std::string> owners;
    Offset acknowledged{0};
    Offset read{0};
  };
  using Key = std::pair<std::string, TopicPartition>;
  [[nodiscard]] static std::string text(const Key& key) { return key.second.text() + " of " + key.first; }

  Invariants& invariants_;
  std::map<Key, Progress> partitions_;
  std::map<std::pair<std::string, std::string>, Instant> members_;  // by group and owner: a member until then
  std::vector<MemberIdentity> stale_;
  // By group and member, and by stale epoch: the partitions that the member has had ever since.
  std::map<std::pair<std::string, std::string>, std::map<int32_t, std::set<TopicPartition>>> kept_;
  std::map<std::string, int32_t> generations_;
  std::vector<MemberIdentity> in_generations_;
};

}  // namespace ottla::sim
