// Reads the records of __consumer_offsets.
#pragma once

#include <optional>

#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/internal_records.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

// Returns nothing if the record is of another type or cannot be decoded.
template <wire::WireMessage M>
std::optional<M> decode_as(const wire::RecordEnvelope& record, wire::Arena& arena) {
  if (record.message != &wire::message_of<M>()) return std::nullopt;
  M decoded;
  if (!wire::decode(record.body, record.version, arena, decoded).ok()) return std::nullopt;
  return decoded;
}

template <wire::WireMessage M>
std::optional<M> decode_value(BytesView bytes, wire::Arena& arena) {
  const auto record = wire::parse_record_envelope(wire::message_of<M>(), bytes);
  return record.ok() ? decode_as<M>(*record, arena) : std::nullopt;
}

// Replays a record if its key has the type K. A value goes into the map under the key that `key_of` makes, and a
// tombstone removes that key. Returns nothing if the record is of another type, and false if its value cannot be
// decoded.
template <wire::WireMessage K, wire::WireMessage V, class Map, class KeyOf, class ValueOf>
std::optional<bool> replay_kind(const wire::RecordEnvelope& opened, const ReplayedRecord& record, wire::Arena& arena,
                                Map& map, KeyOf&& key_of, ValueOf&& value_of) {
  const auto key = decode_as<K>(opened, arena);
  if (!key) return std::nullopt;
  if (!record.value) {
    map.erase(key_of(*key));
    return true;
  }
  const auto value = decode_value<V>(*record.value, arena);
  if (value) map.set(key_of(*key), value_of(*value));
  return value.has_value();
}

}  // namespace ottla
