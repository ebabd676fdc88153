// Records of the metadata log about the log itself. A change that is too large for one batch is written as a
// transaction. Its records count once its end is there, and never after an abort.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct BeginTransactionRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 23, only(0), always};

  Nullable<String> name;

  static constexpr auto fields() {
    using M = BeginTransactionRecord;
    return wire::fields(field<&M::name>().nullable().tagged(0));
  }
};

struct EndTransactionRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 24, only(0), always};

  static constexpr auto fields() { return wire::fields(); }
};

struct AbortTransactionRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 25, only(0), always};

  Nullable<String> reason;

  static constexpr auto fields() {
    using M = AbortTransactionRecord;
    return wire::fields(field<&M::reason>().nullable().tagged(0));
  }
};

// An idle leader writes this so that the committed end moves on, which shows that the followers are alive.
struct NoOpRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 20, only(0), always};

  // As in core/foundation/model/journal_position.h.
  struct Position {
    Uuid directory_id;
    int64_t broker_epoch = -1;
    int64_t frame = 0;

    static constexpr auto fields() {
      using M = Position;
      return wire::fields(field<&M::directory_id>(), field<&M::broker_epoch>(), field<&M::frame>());
    }
  };

  struct Broker {
    int32_t broker_id = 0;
    Array<Position> positions;  // these replace all earlier ones

    static constexpr auto fields() {
      using M = Broker;
      return wire::fields(field<&M::broker_id>(), field<&M::positions>());
    }
  };

  Array<Broker> ottla_journal_positions;

  static constexpr auto fields() {
    return wire::fields(field<&NoOpRecord::ottla_journal_positions>().tagged(kFirstOttlaTag));
  }
};

// Part of the migration from ZooKeeper. Logs that went through it contain this record. We read it and ignore it.
struct ZkMigrationStateRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 21, only(0), always};

  int8_t zk_migration_state = 0;

  static constexpr auto fields() {
    using M = ZkMigrationStateRecord;
    return wire::fields(field<&M::zk_migration_state>());
  }
};

}  // namespace ottla::wire
