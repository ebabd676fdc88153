// DescribeLogDirs (key 35): the directories of the broker that gets the request, and the size of the replicas in them.
//
// A replica that is being moved (see AlterReplicaLogDirs) is listed in both directories.
//
//   v1  as v0; a throttled response is sent before the client is muted
//   v2  flexible
//   v3  top-level error
//   v4  size of the volume and the free space on it
//   v5  cordoned directories, which get no new replicas
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct DescribeLogDirsRequest {
  static constexpr Api kApi{35, between(0, 5), since(2)};

  struct Topic {
    String topic;
    Array<int32_t> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::topic>(), field<&M::partitions>());
    }
  };

  Nullable<Array<Topic>> topics = empty;  // null: all; directories are listed in any case
  bool ottla_scrub = false;               // starts a scrub of these partitions
  bool ottla_include_health = false;      // the response has Ottla's own fields

  static constexpr auto fields() {
    using M = DescribeLogDirsRequest;
    return wire::fields(field<&M::topics>().nullable(),
                        field<&M::ottla_scrub>(since(2)).tagged(kFirstOttlaTag),
                        field<&M::ottla_include_health>(since(2)).tagged(kFirstOttlaTag + 1));
  }
};

struct DescribeLogDirsResponse {
  static constexpr Api kApi{35, between(0, 5), since(2)};

  struct Partition {
    int32_t partition_index = 0;
    int64_t partition_size = 0;  // bytes
    int64_t offset_lag = 0;  // behind the high watermark, or for a future replica behind the current one; -1: unknown
    bool is_future_key = false;  // the future replica of a move between directories

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::partition_index>(),
                          field<&M::partition_size>(),
                          field<&M::offset_lag>(),
                          field<&M::is_future_key>());
    }
  };

  struct Topic {
    String name;
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::partitions>());
    }
  };

  // What the broker has found in a replica since its start.
  struct Damage {
    String partition;
    String state;  // "damaged", "copying", "repaired", "lost" or "ahead"
    String reason;

    static constexpr auto fields() {
      using M = Damage;
      return wire::fields(field<&M::partition>(), field<&M::state>(), field<&M::reason>());
    }
  };

  struct LogDir {
    int16_t error_code = 0;  // KAFKA_STORAGE_ERROR: offline
    String log_dir;
    Array<Topic> topics;
    int64_t total_bytes = -1;   // of the volume; -1: unknown
    int64_t usable_bytes = -1;  // of the volume; -1: unknown
    bool is_cordoned = false;
    bool ottla_is_full = false;    // only its reserve is left
    int32_t ottla_scrub_left = 0;  // replicas whose scrub was requested, and is not complete
    Array<Damage> ottla_damage;
    int64_t ottla_sync_age_ms = 0;   // of the oldest unfinished sync
    bool ottla_is_stalled = false;   // its syncs hang, or did a moment ago
    bool ottla_is_restored = false;  // it was an older copy when the broker started
    int64_t ottla_slow_sync_ms = 0;  // how long a slow sync has taken a moment ago
    Array<String> ottla_strays;      // some of the folders that were set aside, and have records

    static constexpr auto fields() {
      using M = LogDir;
      return wire::fields(field<&M::error_code>(),
                          field<&M::log_dir>(),
                          field<&M::topics>(),
                          field<&M::total_bytes>(since(4)),
                          field<&M::usable_bytes>(since(4)),
                          field<&M::is_cordoned>(since(5)),
                          field<&M::ottla_is_full>(since(2)).tagged(kFirstOttlaTag),
                          field<&M::ottla_scrub_left>(since(2)).tagged(kFirstOttlaTag + 1),
                          field<&M::ottla_damage>(since(2)).tagged(kFirstOttlaTag + 2),
                          field<&M::ottla_sync_age_ms>(since(2)).tagged(kFirstOttlaTag + 3),
                          field<&M::ottla_is_stalled>(since(2)).tagged(kFirstOttlaTag + 4),
                          field<&M::ottla_is_restored>(since(2)).tagged(kFirstOttlaTag + 5),
                          field<&M::ottla_slow_sync_ms>(since(2)).tagged(kFirstOttlaTag + 6),
                          field<&M::ottla_strays>(since(2)).tagged(kFirstOttlaTag + 7));
    }
  };

  // Memory of the broker that is short.
  struct Shortage {
    String what;                  // "groups" or "transactions", whichever the largest holder has; or "producers"
    String user;                  // that holder; empty: anonymous clients
    int8_t percent = 0;           // that is used, at most 100
    int8_t failover_percent = 0;  // that would be, if another broker failed

    static constexpr auto fields() {
      using M = Shortage;
      return wire::fields(field<&M::what>(), field<&M::user>(), field<&M::percent>(), field<&M::failover_percent>());
    }
  };

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Array<LogDir> results;
  int64_t ottla_broker_epoch = -1;  // a restart, which ends a scrub, changes it
  bool ottla_is_isolated = false;
  int64_t ottla_clock_skew_ms = 0;      // by how much its clock is ahead; 0 unless that counts as wrong
  bool ottla_has_clock_jumped = false;  // the skew is that of a jump, and no majority has compared the clock
  Array<Shortage> ottla_shortages;
  Array<String> ottla_foreign_nodes;       // of other clusters, which it refuses; each as "node 1 at host:port"
  Array<int32_t> ottla_awaited_followers;  // in an ISR, although they have been behind for longer than a stall may last

  static constexpr auto fields() {
    using M = DescribeLogDirsResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(since(3)),
                        field<&M::results>(),
                        field<&M::ottla_broker_epoch>(since(2)).tagged(kFirstOttlaTag),
                        field<&M::ottla_is_isolated>(since(2)).tagged(kFirstOttlaTag + 1),
                        field<&M::ottla_clock_skew_ms>(since(2)).tagged(kFirstOttlaTag + 2),
                        field<&M::ottla_has_clock_jumped>(since(2)).tagged(kFirstOttlaTag + 3),
                        field<&M::ottla_shortages>(since(2)).tagged(kFirstOttlaTag + 4),
                        field<&M::ottla_foreign_nodes>(since(2)).tagged(kFirstOttlaTag + 5),
                        field<&M::ottla_awaited_followers>(since(2)).tagged(kFirstOttlaTag + 6));
  }
};

}  // namespace ottla::wire
