// Iterates over the records of a batch.
//
//   RecordIterator records(batch, scratch);
//   RecordView record;
//   for (;;) {
//     OTTLA_TRY(const bool more, records.next(record));
//     if (!more) break;
//     for (const HeaderView header : record.headers()) ...
//   }
//
// The views in a record point into the batch if it is uncompressed, otherwise into the scratch; they are valid until
// the next call. Nothing is allocated for uncompressed batches. For compressed ones, memory is allocated only if a
// record is larger than the scratch's buffer.
//
// A batch that passed a check yields no error. Any other batch yields its records up to the first error. The iterator
// does not check the header: only batch_check.h finds a wrong count or offset in it.
#pragma once

#include <iterator>
#include <optional>

#include "core/foundation/model/limits/protocol.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/protocol/record/record_window.h"

namespace ottla {

struct HeaderView {
  BytesView key;
  std::optional<BytesView> value;
};

// The headers of a record, decoded one by one. They were checked with the record, so iterating cannot fail.
class HeadersView {
 public:
  class Iterator {
   public:
    using value_type = HeaderView;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    Iterator(BytesView rest, int32_t count) : rest_(rest), left_(count) { decode(); }
    const HeaderView& operator*() const { return header_; }
    const HeaderView* operator->() const { return &header_; }
    Iterator& operator++() {
      --left_;
      decode();
      return *this;
    }
    void operator++(int) { ++*this; }
    friend bool operator==(const Iterator& at, std::default_sentinel_t) { return at.left_ == 0; }

   private:
    void decode();

    BytesView rest_;
    int32_t left_ = 0;
    HeaderView header_;
  };

  HeadersView() = default;
  HeadersView(BytesView bytes, int32_t count) : bytes_(bytes), count_(count) {}

  [[nodiscard]] int32_t count() const { return count_; }
  [[nodiscard]] BytesView bytes() const { return bytes_; }  // as in the record, after their count
  [[nodiscard]] Iterator begin() const { return {bytes_, count_}; }
  [[nodiscard]] static std::default_sentinel_t end() { return {}; }

 private:
  BytesView bytes_;
  int32_t count_ = 0;
};

class RecordView {
 public:
  [[nodiscard]] Offset offset() const { return offset_; }
  [[nodiscard]] Timestamp timestamp() const { return timestamp_; }  // the batch's own under LogAppendTime
  // The timestamp that the creator gave. A batch with LogAppendTime still has it, beneath the broker's time.
  [[nodiscard]] Timestamp create_timestamp() const { return create_timestamp_; }
  [[nodiscard]] Sequence sequence() const { return sequence_; }
  [[nodiscard]] bool has_key() const { return fields_.key_size >= 0; }
  [[nodiscard]] bool has_value() const { return fields_.value_size >= 0; }
  [[nodiscard]] std::optional<BytesView> key() const { return bytes(fields_.key, fields_.key_size); }
  [[nodiscard]] std::optional<BytesView> value() const { return bytes(fields_.value, fields_.value_size); }
  [[nodiscard]] HeadersView headers() const { return {headers_, fields_.header_count}; }
  [[nodiscard]] size_t size() const { return size_; }  // uncompressed, with its length field

 private:
  friend class RecordIterator;

  static std::optional<BytesView> bytes(const uint8_t* from, int32_t size) {
    if (size < 0) return std::nullopt;
    return BytesView(from, static_cast<size_t>(size));
  }

  Offset offset_;
  Timestamp timestamp_;
  Timestamp create_timestamp_;
  Sequence sequence_;
  record_parser::RecordFields fields_;
  BytesView headers_;
  size_t size_ = 0;
};

class RecordIterator {
 public:
  // If the batch is compressed, borrows the scratch as long as the iterator lives.
  RecordIterator(const BatchView& batch, DecompressionScratch& scratch,
                 size_t uncompressed_size_max = limits::kBatchUncompressedSizeMax);

  // Makes a larger record of a compressed batch the error record_too_large, as AppendConstraints::record_size_max does.
  void limit_record_size(int32_t size_max) { record_size_max_ = size_max; }

  // Reads the next record into `out`; false after the last one.
  Result<bool, BatchError> next(RecordView& out);
  // Like next(), but only the record's offset, timestamps and sequence may be used. It needs no memory for a large
  // record.
  Result<bool, BatchError> skim(RecordView& out);

 private:
  // Derives the record's offset, timestamps and sequence from its fields.
  Result<bool, BatchError> finish(RecordView& out);
  // Finds the next record's body and moves past it.
  Result<BytesView, BatchError> next_body(size_t& length_size);

  BatchView batch_;
  std::optional<RecordWindow> window_;  // for a compressed batch
  BytesView rest_;                      // for an uncompressed one
  size_t pending_ = 0;                  // bytes of the window that the latest record still uses
  int32_t index_ = 0;
  int32_t record_size_max_ = INT32_MAX;
};

}  // namespace ottla
