// The offsets of a share group. It has a start offset in place of a committed one: all records below it are finished.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/clients/admin/topics.h"

namespace ottla::admin {

// How far a share group has come in one partition. Apache Kafka reports only the first two members.
struct ShareProgress {
  std::optional<Offset> start{};        // nothing: the first fetch will settle it
  std::optional<int64_t> lag{};         // records that are not finished
  std::optional<int64_t> unfinished{};  // those of them that were delivered at least once
  std::optional<int64_t> dead{};        // records that were rejected or ran out of attempts, since the last reset
  std::string dead_letter_problem{};    // why dead letters cannot be written; empty: none is stuck
};
using ShareOffsets = std::map<TopicPartition, ShareProgress>;

// Empty if there is no such share group, or if the cluster has no share groups at all.
Future<ShareOffsets> fetch_share_offsets(Admin admin, std::string group);
// What a copy of a group has besides its offsets (cluster/clients/mirror).
struct OffsetDetails {
  std::map<TopicPartition, std::string> metadata{};     // only a consumer group has these
  std::map<std::string, std::string> mirror_sources{};  // by topic; see core/metadata/mirror_topics.h

  // Empty if the map lacks the key.
  template <class Key>
  static std::string_view find(const std::map<Key, std::string>& texts, const Key& key) {
    const auto found = texts.find(key);
    return found == texts.end() ? std::string_view() : found->second;
  }
};

// For a share group without members, which need not exist yet. It forgets which later records it has finished.
Future<Done> alter_share_offsets(Admin admin, std::string group, std::map<TopicPartition, Offset> offsets,
                                 OffsetDetails details);

// Whether a request about a group has failed only because there is no such group of the request's type.
inline bool is_missing_group(const Error& error) {
  return error.code == ErrorCode::group_id_not_found || error.code == ErrorCode::unsupported_version;
}
// check_code() for a partition whose offset a coordinator was asked to store.
void check_stored_offset(int16_t code, const std::string& about);

}  // namespace ottla::admin
