// Producer state as bytes: Kafka's snapshot, and the windows, for which that has no room.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/producers.h"
#include "core/storage/log/files/framed_file.h"
#include "core/storage/log/producer_state.h"

namespace ottla {
namespace {

constexpr int16_t kSnapshotVersion = 1;
constexpr size_t kSnapshotCrcAt = 2;
constexpr size_t kSnapshotCrcEnd = 6;
constexpr size_t kSnapshotEntrySize = 46;
constexpr size_t kWindowBatchSize = 24;
constexpr size_t kWindowSizeMin = 8 + 1 + kWindowBatchSize;

}  // namespace

void ProducerState::encode_snapshot(BytesBuffer& out) const {
  const size_t start = out.size();
  append_be(out, kSnapshotVersion);
  append_be(out, uint32_t{0});
  append_be(out, static_cast<uint32_t>(count()));
  const auto append_entry = [&](ProducerId id) {
    const Producer& producer = *producers_.find(id);
    const Window& window = producer.window;
    const Batch last = window.count == 0 ? Batch{} : window.batches[window.count - 1];
    append_be(out, id.value());
    append_be(out, producer.epoch.value());
    append_be(out, last.last_sequence.value());
    append_be(out, last.last_offset.value());
    append_be(out, last.offset_delta);
    append_be(out, producer.last_timestamp.ms());
    append_be(out, producer.coordinator_epoch);
    append_be(out, producer.transaction_first_offset.value());
    return producer.newer;
  };
  for (ProducerId id = oldest_idle_; id != kNoProducer;) id = append_entry(id);
  for (const OpenTransaction& open : open_) append_entry(open.producer_id);
  store_be(out.data() + start + kSnapshotCrcAt, crc32c(out.view().from(start + kSnapshotCrcEnd)));
}

FormatResult<ProducerState> ProducerState::decode_snapshot(Offset snapshot_offset, BytesView bytes,
                                                           size_t producers_max) {
  if (bytes.size() > limits::kProducerSnapshotSizeMax) return Failure(FormatError::too_large);
  ByteReader reader(bytes);
  const auto version = reader.number<int16_t>();
  const auto crc = reader.number<uint32_t>();
  if (reader.failed()) return Failure(FormatError::too_short);
  if (version != kSnapshotVersion) return Failure(FormatError::bad_version);
  if (crc != crc32c(bytes.from(kSnapshotCrcEnd))) return Failure(FormatError::bad_checksum);
  const size_t count = reader.count(kSnapshotEntrySize);
  if (reader.failed() || reader.left() != count * kSnapshotEntrySize) return Failure(FormatError::size_mismatch);

  ProducerState state(producers_max);
  state.map_end_ = snapshot_offset;
  state.producers_.reserve(count);
  std::vector<std::pair<Timestamp, ProducerId>> idle;
  for (size_t i = 0; i < count; ++i) {
    const ProducerId id(reader.number<int64_t>());
    Producer producer;
    Batch last;
    producer.epoch = ProducerEpoch(reader.number<int16_t>());
    last.last_sequence = Sequence(reader.number<int32_t>());
    last.last_offset = Offset(reader.number<int64_t>());
    last.offset_delta = reader.number<int32_t>();
    last.timestamp = producer.last_timestamp = Timestamp::from_ms(reader.number<int64_t>());
    producer.coordinator_epoch = reader.number<int32_t>();
    producer.transaction_first_offset = Offset(reader.number<int64_t>());
    if (id < ProducerId(0) || producer.epoch < kNoProducerEpoch || last.last_sequence < kNoSequence ||
        last.last_offset < Offset(-1) || last.offset_delta < 0 || producer.transaction_first_offset < Offset(-1)) {
      return Failure(FormatError::bad_number);
    }
    if (last.last_offset >= snapshot_offset || producer.transaction_first_offset >= snapshot_offset) {
      return Failure(FormatError::beyond_log);
    }
    if (last.last_offset >= Offset(0)) {
      if (last.first_offset() < Offset(0)) return Failure(FormatError::bad_number);
      producer.window.push(last);
    }
    if (producer.in_transaction()) {
      state.open_.push_back({producer.transaction_first_offset, id});
    } else {
      idle.emplace_back(producer.last_timestamp, id);
    }
    if (!state.producers_.try_emplace(id, producer).second) return Failure(FormatError::bad_identity);
  }
  // Kafka has no bound, and writes producers in any order. If the next batch is going to displace many of them, their
  // timestamps are the best guess at which ones are still in use.
  if (idle.size() > producers_max) std::sort(idle.begin(), idle.end());
  for (const auto& [timestamp, id] : idle) state.link_newest(id, *state.producers_.find(id));

  const auto earlier = [](const OpenTransaction& a, const OpenTransaction& b) {
    return a.first_offset < b.first_offset;
  };
  const auto same = [](const OpenTransaction& a, const OpenTransaction& b) { return a.first_offset == b.first_offset; };
  std::sort(state.open_.begin(), state.open_.end(), earlier);
  if (std::adjacent_find(state.open_.begin(), state.open_.end(), same) != state.open_.end()) {
    return Failure(FormatError::bad_identity);
  }
  return state;
}

void ProducerState::encode_windows(BytesBuffer& out) const {
  const size_t start = out.size();
  uint32_t written = 0;
  append_be(out, uint32_t{0});
  for (const ProducerId id : producers_.sorted_keys()) {
    const Producer& producer = *producers_.find(id);
    const Window& window = producer.window;
    // For a producer with one batch the snapshot is enough, unless it has the time of a marker or of the arrival.
    if (window.count == 0 || (window.count == 1 && window.batches[0].timestamp == producer.last_timestamp)) continue;
    append_be(out, id.value());
    append_be(out, window.count);
    for (uint8_t i = 0; i < window.count; ++i) {
      const Batch& batch = window.batches[i];
      append_be(out, batch.last_offset.value());
      append_be(out, batch.timestamp.ms());
      append_be(out, batch.last_sequence.value());
      append_be(out, batch.offset_delta);
    }
    ++written;
  }
  store_be(out.data() + start, written);
}

FormatResult<bool> ProducerState::restore_windows(BytesView bytes) {
  struct Restored {
    ProducerId id;
    Window window;
  };
  ByteReader reader(bytes);
  const size_t count = reader.count(kWindowSizeMin);
  std::vector<Restored> all;
  all.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    Restored restored{ProducerId(reader.number<int64_t>()), {}};
    const auto size = reader.number<uint8_t>();
    if (size == 0 || size > limits::kProducerWindow) return Failure(FormatError::bad_number);
    for (uint8_t j = 0; j < size; ++j) {
      Batch batch;
      batch.last_offset = Offset(reader.number<int64_t>());
      batch.timestamp = Timestamp::from_ms(reader.number<int64_t>());
      batch.last_sequence = Sequence(reader.number<int32_t>());
      batch.offset_delta = reader.number<int32_t>();
      if (batch.last_sequence < kNoSequence || batch.offset_delta < 0 ||
          batch.last_offset < Offset(batch.offset_delta)) {
        return Failure(FormatError::bad_number);
      }
      if (j > 0 && batch.first_offset() <= restored.window.batches[j - 1].last_offset) {
        return Failure(FormatError::not_ascending);
      }
      restored.window.push(batch);
    }
    if (!all.empty() && restored.id <= all.back().id) return Failure(FormatError::not_ascending);
    all.push_back(restored);
  }
  if (!reader.done()) return Failure(FormatError::size_mismatch);

  bool all_known = true;
  for (auto& [id, window] : all) {
    Producer* producer = producers_.find(id);
    // The windows of a later snapshot may reach back to this one.
    while (window.count > 1 && window.batches[window.count - 1].last_offset >= map_end_) --window.count;
    window.contiguous_count = 0;
    const Batch& last = window.batches[window.count - 1];
    if (producer == nullptr || producer->window.count == 0) {
      all_known = false;
      continue;
    }
    const Batch& ours = producer->window.batches[producer->window.count - 1];
    if (ours.last_offset != last.last_offset || ours.last_sequence != last.last_sequence ||
        ours.offset_delta != last.offset_delta) {
      all_known = false;
      continue;
    }
    if (window.count >= producer->window.count) producer->window = window;
  }
  return all_known;
}

ProducerState ProducerState::below(Offset start) const {
  ProducerState state;
  const auto add = [&](ProducerId id) {
    Producer producer = *producers_.find(id);
    Window& window = producer.window;
    if (window.count > 0 && window.batches[0].last_offset >= start) return;
    while (window.count > 0 && window.batches[window.count - 1].last_offset >= start) --window.count;
    window.contiguous_count = 0;
    if (producer.transaction_first_offset >= start) producer.transaction_first_offset = Offset(-1);
    Producer& added = *state.producers_.try_emplace(id, producer).first;
    added.in_transaction() ? state.open_.push_back({added.transaction_first_offset, id}) : state.link_newest(id, added);
  };
  for (ProducerId id = oldest_idle_; id != kNoProducer; id = producers_.find(id)->newer) add(id);
  for (const OpenTransaction& open : open_) add(open.producer_id);
  return state;
}

// The bytes are the size of a snapshot, that snapshot, and its windows.
Bytes ProducerState::encode_below(Offset start) const {
  if (start <= Offset(0)) return {};
  ProducerState state = below(start);
  for (const OpenTransaction& open : std::exchange(state.open_, {})) {
    Producer& producer = *state.producers_.find(open.producer_id);
    producer.transaction_first_offset = Offset(-1);
    state.link_newest(open.producer_id, producer);
  }
  while (state.count() > producers_max_) state.forget_oldest();  // a snapshot of Kafka's may have had more
  if (state.empty()) return {};
  BytesBuffer out;
  append_be(out, uint32_t{0});
  state.encode_snapshot(out);
  store_be(out.data(), static_cast<uint32_t>(out.size() - sizeof(uint32_t)));
  state.encode_windows(out);
  return out.freeze();
}

FormatResult<ProducerState> ProducerState::decode_below(Offset start, BytesView bytes) {
  if (bytes.empty()) return ProducerState();
  ByteReader reader(bytes);
  const BytesView snapshot = reader.bytes(reader.number<uint32_t>());
  if (reader.failed()) return Failure(FormatError::too_short);
  OTTLA_TRY(ProducerState state, decode_snapshot(start, snapshot));
  OTTLA_TRY(const bool are_all_known, state.restore_windows(reader.bytes(reader.left())));
  if (!are_all_known) return Failure(FormatError::bad_identity);
  return state;
}

}  // namespace ottla
