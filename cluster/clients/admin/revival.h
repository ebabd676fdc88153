// The way back from a dead-letter topic: it reads a share group's letters, and makes their jobs available again.
//
// Each letter is handled once. The progress is the start offset of another share group, GROUP.revived, because a
// consumer group's offsets would expire. It is stored after the jobs are available, so a failure in between repeats
// them and loses none. Two runs at the same time may repeat jobs, too.
#pragma once

#include <optional>
#include <string>

#include "cluster/clients/admin/admin.h"

namespace ottla::admin {

struct RevivalGoal {
  std::string group;
  std::string dead_letters{};  // a topic; empty: the one in the group's settings
  // A run handles at most this many dead letters.
  std::optional<int64_t> limit{};
  bool appends = false;  // copies of the letters go to the jobs' topic, where every group sees them
  bool skips = false;    // a letter whose job cannot come back is passed over, and is no error
};

// Each letter counts once.
struct RevivedJobs {
  std::string group;
  int64_t revived = 0;
  int64_t appended = 0;
  int64_t pending = 0;  // the group was going to get the job anyway
  int64_t skipped = 0;

  [[nodiscard]] int64_t total() const { return revived + appended + pending + skipped; }
  [[nodiscard]] Fields fields() const {
    return {{"group", group}, {"revived", revived}, {"appended", appended}, {"pending", pending}, {"skipped", skipped}};
  }
};

// Handles the letters that exist when it starts. It fails at the first one that it cannot handle, and the next run
// continues there. Only `appends` works with Apache Kafka.
Future<RevivedJobs> revive_jobs(Admin admin, RevivalGoal goal);

}  // namespace ottla::admin
