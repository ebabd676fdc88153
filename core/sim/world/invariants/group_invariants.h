// Checks what members of groups are told: which partitions they read, and which offsets are committed.
//
//   * a member gets a partition only after its last owner gave it up, heard that it is no longer a member, or was
//     silent for a session;
//   * a committed offset is never behind an acknowledged one, nor ahead of what the members have read;
//   * a commit with a member's earlier epoch, or a group's earlier generation, is refused.
//
// All of this survives kills and power cuts, because the coordinators' topic is `persisted`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/sim/world/invariants/invariants.h"

namespace ottla::sim {

// What a member names when it commits.
struct Credentials {
  std::string group;
  std::string member;
  int32_t epoch = -1;  // the member's epoch, or the group's generation
  std::optional<std::string> instance = {};

  bool operator==(const Credentials&) const = default;
};

class GroupInvariants {
 public:
  explicit GroupInvariants(Invariants& invariants) : invariants_(invariants) {}

  // --- Owners of partitions. A holder is named by a static member's instance, which outlives its processes, or by a
  // member's id.
  void given(const std::string& group, const TopicPartition& partition, const std::string& holder, Instant now);
  void given_up(const std::string& group, const TopicPartition& partition, const std::string& holder);
  // The holder has no partitions any more, and knows it.
  void is_out(const std::string& group, const std::string& holder);
  // The holder is a member at least until then, even if it falls silent.
  void is_member_until(const std::string& group, const std::string& holder, Instant until);

  // --- Committed offsets
  // A lookup or a commit that is sent now must find at least this offset.
  [[nodiscard]] Offset acknowledged(const std::string& group, const TopicPartition& partition);
  void commit_acknowledged(const std::string& group, const TopicPartition& partition, Offset offset, Offset least);
  void found(const std::string& group, const TopicPartition& partition, Offset offset, Offset least);
  void read(const std::string& group, const TopicPartition& partition, Offset end);

  // --- Credentials that are over
  // The member was told a later epoch, or that it is no longer a member.
  void is_over(Credentials credentials) { over_.push_back(std::move(credentials)); }
  // The member has joined anew and got an epoch that it had before: when a group without members changes its protocol,
  // its epochs begin again, as in Kafka.
  void is_in_epoch(const Credentials& credentials) { std::erase(over_, credentials); }
  // The member joins such a group again. The coordinator may give it any of its earlier epochs before it hears of that.
  void may_begin_anew(const std::string& group, const std::string& member) {
    std::erase_if(over_, [&](const Credentials& one) { return one.group == group && one.member == member; });
    std::erase_if(in_generations_, [&](const Credentials& one) { return one.group == group; });
    generations_.erase(group);
  }
  [[nodiscard]] bool has_over(const Credentials& credentials) const;
  // A member of the classic protocol got its assignment in this generation. Earlier generations of the group are over.
  void is_in_generation(const Credentials& credentials);
  [[nodiscard]] std::optional<Credentials> any_that_is_over(Prng& prng) const;

 private:
  struct Place {
    std::vector<std::string> holders;
    Offset acknowledged{0};
    Offset read{0};
  };
  using Key = std::pair<std::string, TopicPartition>;
  [[nodiscard]] static std::string text(const Key& key) { return key.second.text() + " of " + key.first; }

  Invariants& invariants_;
  std::map<Key, Place> partitions_;
  std::map<std::pair<std::string, std::string>, Instant> members_;  // by group and holder: a member until then
  std::vector<Credentials> over_;
  std::map<std::string, int32_t> generations_;
  std::vector<Credentials> in_generations_;
};

}  // namespace ottla::sim
