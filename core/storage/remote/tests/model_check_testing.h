// A model of one tiered partition, for the model checker. It calls the functions of rules.h, in the steps of
// core/broker/tiering and of the jobs. docs/internals/tiering.md says what its invariants promise.
//
// A cluster has a controller and two brokers. A deposed leader never learns of it, and goes on with its rounds and
// sweeps. A root whose PUT has failed may arrive at any later time, and a commit may be repeated at any time. Each
// upload has one object, and the index has no pages. Every record is below the last stable offset.
#pragma once

#include "core/foundation/base/tests/explore_testing.h"

namespace ottla::remote::model {

// What the former owner does while the attached cluster takes the folder over.
enum class TakeOver : uint8_t {
  never,
  // It is stopped, and continues afterwards.
  of_stopped_owner,
  // It also takes the folder back, after both clusters have written other records at the same offsets.
  and_back,
  // Its rounds and sweeps go on, except for the daily comparison of the whole folder.
  of_running_owner,
  of_scrubbing_owner,
};

struct Options {
  int offsets = 2;
  int uploads = 3;
  int elections = 1;
  // DeleteRecords and retention raise the log start.
  bool deletions = true;
  bool unclean_elections = false;
  // The metadata goes back to any earlier record, once. An operator may then take the halted partition over.
  bool rollback = false;
  // The rollback also takes the brokers' logs back.
  bool restored_disks = false;
  bool attach = false;
  TakeOver take_over = TakeOver::never;
  // The owner deletes the topic, and two brokers empty its folder.
  bool tombstone = false;
};

explore_testing::SearchResult check(const Options& options);

}  // namespace ottla::remote::model
