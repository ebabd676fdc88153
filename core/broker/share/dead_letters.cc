#include "core/broker/share/dead_letters.h"

#include <algorithm>

#include "core/broker/topic_log_config.h"
#include "core/metadata/features.h"
#include "core/model/settings_handles.h"
#include "core/record/batch_builder.h"

namespace ottla {
namespace {

Result<const TopicImage*, std::string> find_dead_letter_topic(const Services& services,
                                                              const DeadLetterSource& source) {
  const std::string& name = source.settings.dead_letter_topic;
  const auto unfit = [&](const std::string& why) { return Failure("the topic " + name + " " + why); };
  if (services.image->feature(kShareVersion) < share_version::kDeadLetters) return unfit("needs share.version 2");
  const std::string prefix(services.settings->find(settings::kDeadLetterTopicNamePrefix).value_or(""));
  if (!name.starts_with(prefix)) return unfit("needs a name that begins with " + prefix);
  const TopicImage* topic = services.image->find_topic(name);
  if (topic == nullptr || topic->partitions.size() == 0) return unfit("does not exist");
  if (!services.topic_settings(*topic).get(settings::kDeadLetterGroupEnable)) {
    return unfit("needs errors.deadletterqueue.group.enable=true");
  }
  if (name == source.log.partition().topic) return unfit("cannot take its own dead letters");
  const TopicLogConfig& config = services.topic_log_config(*topic);
  if (config.compacted) return unfit("is compacted, which would remove dead letters");
  if (config.schemas.is_on()) return unfit("validates schemas, which dead letters need not have");
  return topic;
}

// Collects the letters for the due records, in their order, until the batch is full.
class LetterBatch {
 public:
  LetterBatch(ShareContext& context, const DeadLetterSource& source, const TopicLogConfig& target,
              std::span<const UnfinishedRange> due)
      : context_(context),
        source_(source),
        size_max_(std::min(target.batch_size_max, limits::kBatchSizeMax)),
        due_(due),
        next_(due.front().first) {
    builder_.start({}, bytes_);
  }

  // Adds letters without key and value for the records below `end`.
  void add_bare(Offset end) {
    while (wants_below(end)) add({.timestamp = context_.services.wall});
  }

  // Adds letters with the keys and values of one slice of the log. A record that the log has lost gets a bare one.
  Result<void, ReadStop> add_copies() {
    add_bare(source_.log.log_start());
    if (due_.empty()) return {};
    OTTLA_TRY(const LogRead read, source_.reader.read(source_.log, next_, kSizeTarget));
    add_bare(read.first_base);
    if (read.records.size == 0) return {};
    BytesBuffer stored;
    if (const auto copied = source_.reader.copy(read.records, stored); !copied.ok()) {
      return Failure(source_.reader.on_error(source_.log, copied.error()));
    }
    for (BytesView rest = stored.view(); !rest.empty() && !due_.empty();) {
      const auto batch = BatchView::first_of(rest);
      if (!batch.ok() || !batch->crc_matches() || !add_copies(*batch)) return Failure(ReadStop::failed);
      rest = rest.from(batch->size());
    }
    return {};
  }

  [[nodiscard]] bool empty() const { return offsets_.empty(); }
  DeadLetters finish(const TopicImage& topic) {
    builder_.finish();
    const auto count = static_cast<int32_t>(topic.partitions.size());
    return {topic.id, PartitionIndex(source_.log.partition().partition.value() % count), bytes_.freeze(),
            std::move(offsets_)};
  }

 private:
  static constexpr size_t kSizeTarget = 256 * limits::kKiB;

  [[nodiscard]] bool wants_below(Offset end) const { return !due_.empty() && next_ < end; }

  bool add_copies(const BatchView& batch) {
    RecordIterator records(batch, context_.decompression);
    for (RecordView record; wants_below(batch.next_offset());) {
      const auto more = records.next(record);
      if (!more.ok()) return false;
      context_.budget.spend(static_cast<int64_t>(record.size() / limits::kKiB));
      add_bare(*more ? record.offset() : batch.next_offset());
      if (*more && wants_below(record.offset() + 1)) add({context_.services.wall, record.key(), record.value()});
    }
    return true;
  }

  void add(RecordToAppend letter) {
    const auto header = [](std::string_view key, std::string_view value) {
      return HeaderView{BytesView::of(key), BytesView::of(value)};
    };
    const std::string partition = std::to_string(source_.log.partition().partition.value());
    const std::string offset = std::to_string(next_.value());
    const std::string count = std::to_string(due_.front().delivery_count);
    const bool is_rejected = due_.front().dead_letter == DeadLetterCause::rejected;
    const HeaderView headers[] = {
        header("__dlq.errors.topic", source_.log.partition().topic),
        header("__dlq.errors.partition", partition),
        header("__dlq.errors.offset", offset),
        header("__dlq.errors.group", source_.group),
        header("__dlq.errors.delivery.count", count),
        header("__dlq.errors.message",
               is_rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.")};
    letter.headers = headers;
    const auto fits = [&] { return builder_.uncompressed_size() + BatchBuilder::record_size_max(letter) <= size_max_; };
    if (empty() && !fits()) letter.key = letter.value = std::nullopt;
    if (!fits() || builder_.uncompressed_size() >= kSizeTarget) {
      due_ = {};
      return;
    }
    builder_.append(letter);
    context_.budget.spend(1);
    advance();
  }

  void advance() {
    if (next_ == due_.front().first) offsets_.push_back(due_.front());
    offsets_.back().end = ++next_;
    if (next_ < due_.front().end) return;
    due_ = due_.subspan(1);
    if (!due_.empty()) next_ = due_.front().first;
  }

  ShareContext& context_;
  const DeadLetterSource& source_;
  const size_t size_max_;
  std::span<const UnfinishedRange> due_;  // empty when the batch is full
  Offset next_;                           // in the first of them
  BatchBuilder builder_;
  BytesBuffer bytes_;
  std::vector<UnfinishedRange> offsets_;
};

}  // namespace

Result<DeadLetters, std::string> build_dead_letters(ShareContext& context, const DeadLetterSource& source,
                                                    std::span<const UnfinishedRange> due) {
  OTTLA_TRY(const TopicImage* topic, find_dead_letter_topic(context.services, source));
  LetterBatch letters(context, source, context.services.topic_log_config(*topic), due);
  if (!source.settings.copies_dead_records) {
    letters.add_bare(due.back().end);
  } else if (const auto copied = letters.add_copies(); !copied.ok() && letters.empty()) {
    if (copied.error() == ReadStop::cold) return DeadLetters();
    return Failure("the records cannot be read from " + source.log.partition().text());
  }
  if (letters.empty())
    return Failure("the topic " + source.settings.dead_letter_topic + " needs a larger max.message.bytes");
  return letters.finish(*topic);
}

}  // namespace ottla
