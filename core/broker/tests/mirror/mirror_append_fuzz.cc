// A hostile copier against a whole broker. Its batches have valid checksums, so that their other fields reach the log,
// the producer state, compaction and recovery. The broker may refuse what it likes. It must not abort, and a log must
// not fail or lose what was acknowledged.
#include <algorithm>

#include "core/broker/tests/mirror/mirror_testing.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/control_records.h"
#include "core/protocol/wire/messages/02_list_offsets.h"

namespace ottla {
namespace {

class HostileCopier {
 public:
  explicit HostileCopier(BytesView script) : script_(script) {}

  void play() {
    host_.log().set_min_level(LogLevel::error);
    while (!script_.empty()) step();
    restart(false);
    OTTLA_ASSERT(host_.promote() == ErrorCode::none);
    const auto& produced = only(host_.ask<wire::ProduceResponse>(
        SinglePartitionProduce("m", 0, make_batch({.timestamp = host_.wall()})).request, 9));
    OTTLA_ASSERT(produced.error_code == 0 && produced.base_offset == end_, produced.error_code, produced.base_offset,
                 end_);
    host_.stop();
  }

 private:
  uint8_t byte() {
    const uint8_t value = script_.empty() ? 0 : script_.data()[0];
    script_ = script_.from(script_.empty() ? 0 : 1);
    return value;
  }

  // Mostly near `usual`, and otherwise near a power of two.
  int64_t number(int64_t usual) {
    const uint8_t kind = byte();
    const uint64_t base = kind < 160
                              ? static_cast<uint64_t>(usual)
                              : (kind % 2 == 0 ? static_cast<uint64_t>(usual) : 0) + (uint64_t{1} << byte() % 64);
    return static_cast<int64_t>(base + static_cast<uint64_t>(kind < 100 ? 0 : kind % 7 - 3));
  }

  void add_batch(BytesBuffer& out, int64_t& end) {
    const size_t start = out.size();
    const uint8_t kind = byte();
    const ProducerId producer(kind % 4 - 1);
    if (kind / 4 % 4 == 0 && producer != kNoProducer) {
      append_transaction_end({kind < 128 ? ControlRecordType::abort : ControlRecordType::commit,
                              {},
                              producer,
                              ProducerEpoch(0),
                              host_.wall()},
                             builder_, out);
    } else {
      builder_.start({.compression = static_cast<CompressionType>(kind / 16 % kCompressionTypeCount),
                      .producer_id = producer,
                      .producer_epoch = ProducerEpoch(0),
                      .base_sequence = Sequence(0),
                      .transactional = kind / 4 % 4 == 1 && producer != kNoProducer},
                     out);
      for (int count = byte() % 3; count >= 0; --count) {
        const uint8_t key = byte();
        builder_.append({host_.wall(), key < 16 ? std::nullopt : std::optional(BytesView::of(key % 2 == 0 ? "a" : "b")),
                         key % 4 == 0 ? std::nullopt : std::optional(BytesView::of("value"))});
      }
      builder_.finish();
    }
    uint8_t* const batch = out.data() + start;
    const int64_t base = number(end);
    store_be(batch + batch_format::kBaseOffset, base);
    for (int count = byte() % 4; count > 0; --count) change_field(batch, out.size() - start);
    store_be(batch + batch_format::kCrc, crc32c(out.view().from(start + batch_format::kAttributes)));
    end = static_cast<int64_t>(static_cast<uint64_t>(base) + load_be<uint32_t>(batch + batch_format::kLastOffsetDelta) +
                               1);
  }

  void change_field(uint8_t* batch, size_t size) {
    using namespace batch_format;
    const auto change = [&]<class Int>(size_t at, Int) {
      store_be(batch + at, static_cast<Int>(number(load_be<Int>(batch + at))));
    };
    switch (byte() % 9) {
      case 0:
        return store_be(batch + kAttributes,
                        static_cast<uint16_t>(load_be<uint16_t>(batch + kAttributes) ^ (1 << byte() % 8)));
      case 1: return change(kLastOffsetDelta, int32_t());
      case 2: return change(kBaseTimestamp, int64_t());
      case 3: return change(kMaxTimestamp, int64_t());
      case 4: return change(kProducerId, int64_t());
      case 5: return change(kProducerEpoch, int16_t());
      case 6: return change(kBaseSequence, int32_t());
      case 7: return change(kRecordCount, int32_t());
      default: batch[byte() % size] = byte();
    }
  }

  void append() {
    BytesBuffer batches;
    int64_t end = end_;
    for (int count = byte() % 5; count > 0; --count) add_batch(batches, end);
    (void)host_.append({}, "", true);  // an idle log has to be loaded
    const auto& result =
        host_.append({0, end_, batches.view(), number(end), number(-1), byte() > 220, number(end), "problem"});
    OTTLA_ASSERT(result.error_code != code(ErrorCode::kafka_storage_error) && result.log_end >= end_, result.error_code,
                 result.log_end, end_);
    end_ = result.log_end;
  }

  void read() {
    SinglePartitionFetch fetch("m", 0, std::max<int64_t>(number(byte() % 2 == 0 ? 0 : end_ - 1), 0));
    fetch.request.isolation_level = static_cast<int8_t>(byte() % 2);
    OTTLA_ASSERT(only(host_.ask<wire::FetchResponse>(fetch.request, 12)).error_code !=
                 code(ErrorCode::kafka_storage_error));
    wire::ListOffsetsRequest request;
    const wire::ListOffsetsRequest::Partition partition{0, -1, byte() % 2 == 0 ? -3 : number(host_.wall().ms())};
    const wire::ListOffsetsRequest::Topic topic{"m", std::span(&partition, 1)};
    request.replica_id = -1;
    request.topics = std::span(&topic, 1);
    OTTLA_ASSERT(host_.ask<wire::ListOffsetsResponse>(request, 7).topics[0].partitions[0].error_code !=
                 code(ErrorCode::kafka_storage_error));
  }

  void restart(bool loses_power) {
    loses_power ? host_.cut_power() : host_.stop();
    host_.start();
    host_.client = host_.connect();
    (void)host_.append({}, "", true);  // it loads the log
    const auto& found = host_.append({}, "", true);
    OTTLA_ASSERT(found.error_code == 0 && found.log_end == end_, found.error_code, found.log_end, end_);
  }

  void step() {
    const uint8_t what = byte() % 16;
    if (what < 10) return append();
    if (what < 13) return read();
    if (what == 13) return restart(byte() % 2 == 0);
    for (int round = 0; round < 3; ++round) host_.jump_clock(Duration::from_s(20));
  }

  BytesView script_;
  MirrorHost host_{{{"cleanup.policy", byte() % 2 == 0 ? "compact" : "delete"},
                    {"segment.ms", "1000"},
                    {"delete.retention.ms", "1000"},
                    {"retention.ms", "100000"},
                    {"min.cleanable.dirty.ratio", "0.01"},
                    {"ottla.durability", "persisted"}},
                   {{"log.retention.check.interval.ms", "10000"}, {"connections.max.idle.ms", "1000000000"}}};
  BatchBuilder builder_;
  int64_t end_ = 0;
};

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::HostileCopier(ottla::BytesView(data, std::min<size_t>(size, 600))).play();
  return 0;
}
