// Builds the dead letters of a share-partition (KIP-1191): a record for each one that was rejected or has run out of
// attempts. Their topic must have opted in, and the client that has named it needs permissions
// (core/access/dead_letter_owner.h).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "core/broker/share/dead_reasons.h"
#include "core/broker/share/share_context.h"
#include "core/broker/share/slice_reader.h"
#include "core/foundation/io/job.h"
#include "core/protocol/record/batch_builder.h"

namespace ottla {

struct DeadLetterSource {
  std::string_view group;
  TopicId topic_id;
  const ShareSettings& settings;
  Log& log;
  SliceReader& reader;
  const SharePartition& state;
  const DeadReasons& reasons;
};

// Makes one batch of letters for the first of the due records. It is a job because it may have much to decompress.
class DeadLetterJob final : public Job {
 public:
  static constexpr std::string_view kName = "dead letters";

  struct Input {
    std::string group;
    TopicPartition source;
    std::string source_id;  // of its topic
    TopicId topic;
    PartitionIndex partition;
    size_t batch_size_max;
    size_t source_size_max;  // of a batch that is copied from, stored and uncompressed
    Timestamp now;
    std::vector<UnfinishedRange> due;
    Offset bare_end;  // the records below it get no key and no value
    Bytes stored{};   // the log's batches from there on
    FailureReasons reasons{};
  };
  explicit DeadLetterJob(Input input);
  // Checks the topic and reads the log. Null: a cold read runs. The error tells operators what is wrong.
  static Result<std::unique_ptr<DeadLetterJob>, std::string> prepare(const ShareContext& context,
                                                                     const DeadLetterSource& source,
                                                                     std::vector<UnfinishedRange> due);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const Input& input() const { return input_; }
  [[nodiscard]] const Bytes& batch() const { return batch_; }
  // The records that have a letter in the batch.
  [[nodiscard]] const std::vector<UnfinishedRange>& offsets() const { return offsets_; }
  [[nodiscard]] bool is_source_too_large() const { return is_source_too_large_; }
  // Explains why the batch has no letters.
  [[nodiscard]] std::string problem(const std::string& topic) const;

 private:
  [[nodiscard]] bool wants_below(Offset end) const { return !due_.empty() && next_ < end; }
  void add_bare(Offset end);
  bool add_copies(const BatchView& source);
  void add(RecordToAppend letter, HeadersView of_record = {});
  [[nodiscard]] std::string message() const;
  void advance();

  const Input input_;
  std::span<const UnfinishedRange> due_;  // empty when the batch is full
  Offset next_;                           // in the first of them
  BytesView unread_;
  bool is_source_too_large_ = false;
  DecompressionScratch scratch_;
  BatchBuilder builder_;
  BytesBuffer bytes_;
  Bytes batch_;
  std::vector<UnfinishedRange> offsets_;
};

}  // namespace ottla
