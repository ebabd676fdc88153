// Builds the dead letters of a share-partition (KIP-1191), one for each record that was rejected or has run out of
// delivery attempts. The dead-letter topic must have opted in, and the client that configured it needs permissions
// (core/access/dead_letter_owner.h).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/broker/shares/dead_reasons.h"
#include "core/broker/shares/share_context.h"
#include "core/broker/shares/slice_reader.h"
#include "core/foundation/io/job.h"
#include "core/protocol/record/batch_builder.h"

namespace ottla {

struct DeadLetterSource {
  std::string_view group;
  TopicId topic_id;
  const ShareSettings& settings;
  Replica& replica;
  SliceReader& reader;
  const SharePartition& state;
  const DeadReasons& reasons;
};

// Builds one batch of dead letters for as many of the due records as fit. It runs as a job because it may have a lot to
// decompress.
class DeadLetterJob final : public Job {
 public:
  static constexpr std::string_view kName = "dead letters";

  struct Input {
    std::string group;
    TopicPartition source;
    // The id of the source topic.
    std::string source_id;
    TopicId topic;
    PartitionIndex partition;
    size_t batch_size_max;
    // The largest source batch, stored or decompressed, from which records are copied.
    size_t source_size_max;
    Timestamp now;
    std::vector<UnfinishedRange> due;
    // The dead letters for records below this offset get no key and no value.
    Offset bare_end;
    // The source log's batches from offset `bare_end` on, from which keys and values are copied.
    Bytes stored{};
    FailureReasons reasons{};
  };
  explicit DeadLetterJob(Input input);
  // Checks the dead-letter topic, reads the source log, and returns the job. Returns null while a cold read is running.
  // An error tells operators what is wrong.
  static Result<std::unique_ptr<DeadLetterJob>, std::string> prepare(const ShareContext& context,
                                                                     const DeadLetterSource& source,
                                                                     std::vector<UnfinishedRange> due);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const Input& input() const { return input_; }
  [[nodiscard]] const Bytes& batch() const { return batch_; }
  // Returns the offsets of the records that have a dead letter in the batch.
  [[nodiscard]] const std::vector<UnfinishedRange>& offsets() const { return offsets_; }
  [[nodiscard]] bool is_source_too_large() const { return is_source_too_large_; }
  // Explains why the job produced no dead letters.
  [[nodiscard]] std::string problem(const std::string& topic) const;

 private:
  [[nodiscard]] bool wants_below(Offset end) const { return !due_.empty() && next_ < end; }
  void add_bare(Offset end);
  bool add_copies(const BatchView& source);
  void add(RecordToAppend letter, HeadersView of_record = {});
  [[nodiscard]] std::string message() const;
  void advance();

  const Input input_;
  // The ranges that still need dead letters. The span is emptied when the batch is full.
  std::span<const UnfinishedRange> due_;
  // The next offset that needs a dead letter, which lies in the first range of due_.
  Offset next_;
  BytesView unread_;
  bool is_source_too_large_ = false;
  DecompressionScratch scratch_;
  BatchBuilder builder_;
  BytesBuffer bytes_;
  Bytes batch_;
  std::vector<UnfinishedRange> offsets_;
};

}  // namespace ottla
