// Writes the records of the topic __schemas. State::replay() reads them. Keys and values are Confluent's JSON:
//
//   {"keytype":"SCHEMA","subject":S,"version":N,"magic":1}   subject, version, id, guid, the content, deleted
//   {"keytype":"DELETE_SUBJECT","subject":S,"magic":0}       subject, version: it and all before it are soft-deleted
//   {"keytype":"CONFIG","subject":S,"magic":0}               the config. S is a scope, and null for the whole registry
//   {"keytype":"MODE","subject":S,"magic":0}                 mode
//   {"keytype":"HIGHEST_ID","context":C,"magic":0}           id. Only Ottla has this record
//
// A hard delete writes tombstones. Compaction then removes the records from which the highest id could be learned, so
// the same batch has a HIGHEST_ID record. Without it, a new schema could get an id that old records still carry.
//
// A dump of Confluent's topic also has CLEAR_SUBJECT, CONTEXT and NOOP, and keys with members in any order.
#pragma once

#include "core/coordinators/registry/entities.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla::registry {

void write_version(CoordinatorRecords& records, const Version& version);
void write_version_tombstone(CoordinatorRecords& records, const Version& version);
void write_highest_id(CoordinatorRecords& records, std::string_view context, int32_t id);
// These functions write a tombstone if their last argument is empty.
void write_subject_deletion(CoordinatorRecords& records, std::string_view subject, std::optional<int32_t> version_last);
void write_config(CoordinatorRecords& records, std::string_view scope, const std::optional<Config>& config);
void write_mode(CoordinatorRecords& records, std::string_view scope, std::optional<Mode> mode);

}  // namespace ottla::registry
