#include "core/broker/shares/dead_letters.h"

#include <algorithm>

#include "core/access/authorizer.h"
#include "core/access/dead_letter_owner.h"
#include "core/broker/partitions/batch_validator.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/foundation/model/handles/shares.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/metadata/features.h"
#include "core/metadata/remote_logs.h"
#include "core/replication/replica/replica.h"

namespace ottla {
namespace {

// One dead-letter job reads and writes about this many bytes.
constexpr size_t kDeadLettersSize = 256 * limits::kKiB;
constexpr std::string_view kDeadLetterHeaderPrefix = "__dlq.errors.";

Result<const TopicImage*, std::string> find_dead_letter_topic(const ShareContext& context,
                                                              const DeadLetterSource& source) {
  const std::string& name = source.settings.dead_letter_topic;
  const auto unfit = [&](const std::string& why) { return Failure("the topic " + name + " " + why); };
  if (context.broker.image->feature(kShareVersion) < share_version::kDeadLetters) return unfit("needs share.version 2");
  const std::string prefix(context.broker.settings->find(settings::kDeadLetterTopicNamePrefix).value_or(""));
  if (!name.starts_with(prefix)) return unfit("needs a name that begins with " + prefix);
  const TopicImage* topic = context.broker.image->find_topic(name);
  if (topic == nullptr || topic->partitions.empty()) return unfit("does not exist");
  if (!context.topics.values(*context.broker.image, *topic).get(settings::kDeadLetterGroupEnable)) {
    return unfit("needs errors.deadletterqueue.group.enable=true");
  }
  if (name == source.replica.partition().topic) return unfit("cannot be its own dead-letter topic");
  const TopicLogConfig& config = context.topics.rules(*context.broker.image, *topic);
  if (config.is_mirror) return unfit("is a read-only mirror");
  if (is_attached(*context.broker.image, *topic)) return unfit("is attached read-only");
  if (config.compacted) return unfit("is compacted, which would remove dead letters");
  if (config.schemas.is_on()) return unfit("validates schemas, which dead letters need not have");
  return topic;
}

// Checks the ACLs of the client that enabled dead letters. There is no such owner if they were enabled while no ACLs
// were enforced.
Result<void, std::string> authorize_dead_letter_owner(const ShareContext& context, const DeadLetterSource& source) {
  const ConfigMap* configs = context.broker.image->configs(ConfigResource::Type::group, source.group);
  if (context.broker.authorizer == nullptr || configs == nullptr) return {};
  const auto name = configs->find(dead_letter_owner::kPrincipal);
  const auto host = configs->find(dead_letter_owner::kHost);
  if (name == configs->end() || host == configs->end()) return {};
  std::optional<Principal> owner = Principal::parse(name->second);
  if (const auto groups = configs->find(dead_letter_owner::kGroups); owner && groups != configs->end())
    owner->groups = groups->second;
  const auto may = [&](AclOperation operation, const std::string& topic) {
    return owner &&
           context.broker.authorizer->authorize({*owner, host->second}, operation, ResourceType::topic, topic).allowed;
  };
  const std::string needs = name->second + " enabled dead letters, and needs ";
  const std::string& from = source.replica.partition().topic;
  const std::string& to = source.settings.dead_letter_topic;
  if (!may(AclOperation::read, from)) return Failure(needs + "READ on the topic " + from);
  if (!may(AclOperation::write, to)) return Failure(needs + "WRITE on the topic " + to);
  return {};
}

std::string source_too_large(const DeadLetterJob::Input& input) {
  return "a batch of " + input.source.text() + " needs a larger ottla.memory.budget.bytes";
}

// Reads the batches of the due records into `input`. Returns false if the first batch is too large.
Result<bool, ReadStop> read_dead_records(const DeadLetterSource& source, DeadLetterJob::Input& input) {
  input.bare_end = source.replica.log_start();
  if (input.due.front().first < input.bare_end) return true;
  OTTLA_TRY(const SliceReader::Slice read,
            source.reader.read(source.replica, input.due.front().first, kDeadLettersSize));
  input.bare_end = read.first_base;
  if (read.records.size == 0) return true;
  if (static_cast<size_t>(read.records.size) > input.source_size_max) return false;
  BytesBuffer stored;
  const auto copied = source.reader.copy(read.records, stored);
  if (!copied.ok()) return Failure(source.reader.on_error(source.replica.log(), copied.error()));
  input.stored = stored.freeze();
  return true;
}

}  // namespace

Result<std::unique_ptr<DeadLetterJob>, std::string> DeadLetterJob::prepare(const ShareContext& context,
                                                                           const DeadLetterSource& source,
                                                                           std::vector<UnfinishedRange> due) {
  OTTLA_TRY(const TopicImage* topic, find_dead_letter_topic(context, source));
  const TopicPartition& origin = source.replica.partition();
  Input input{.group = std::string(source.group),
              .source = origin,
              .source_id = source.topic_id.text(),
              .topic = topic->id,
              .partition = PartitionIndex(origin.partition.value() % static_cast<int32_t>(topic->partitions.size())),
              .batch_size_max =
                  std::min(context.topics.rules(*context.broker.image, *topic).batch_size_max, limits::kBatchSizeMax),
              .source_size_max = uncompressed_size_max(context.broker.memory),
              .now = context.broker.wall,
              .due = std::move(due),
              .bare_end = source.replica.log_end()};
  // A dead-letter partition without a leader is an error. The write would wait for the election, and meanwhile occupy
  // one of the node's few slots for dead-letter writes.
  if (topic->find(input.partition)->leader == kNoBroker) {
    return Failure("the topic " + source.settings.dead_letter_topic + " has a partition without a leader");
  }
  if (const auto allowed = authorize_dead_letter_owner(context, source); !allowed.ok()) return Failure(allowed.error());
  if (source.settings.copies_dead_records) {
    const auto read = read_dead_records(source, input);
    if (!read.ok() && read.error() == ReadStop::cold) return std::unique_ptr<DeadLetterJob>();
    if (!read.ok()) return Failure("the records cannot be read from " + origin.text());
    if (!*read) {
      report_limit(*context.broker.sink, Limit::job_memory, source.group, input.source_size_max);
      return Failure(source_too_large(input));
    }
  }
  input.reasons = source.reasons.for_letters(source.state);
  return std::make_unique<DeadLetterJob>(std::move(input));
}

DeadLetterJob::DeadLetterJob(Input input)
    : input_(std::move(input)), due_(input_.due), next_(due_.front().first), unread_(input_.stored.view()) {
  builder_.start({}, bytes_);
}

Job::Step DeadLetterJob::step() {
  add_bare(input_.bare_end);
  const auto source = BatchView::first_of(unread_);
  if (!due_.empty() && source.ok() && source->crc_matches() && add_copies(*source)) {
    unread_ = unread_.from(source->size());
    return Step::more;
  }
  if (!offsets_.empty()) {
    builder_.finish();
    batch_ = bytes_.freeze();
  }
  return Step::done;
}

std::string DeadLetterJob::problem(const std::string& topic) const {
  if (is_source_too_large_) return source_too_large(input_);
  if (due_.empty()) return "the topic " + topic + " needs a larger max.message.bytes";
  return "a batch of " + input_.source.text() + " is damaged";
}

void DeadLetterJob::add_bare(Offset end) {
  while (wants_below(end)) add({.timestamp = input_.now});
}

// A record that compaction has removed gets a dead letter without a key or value.
bool DeadLetterJob::add_copies(const BatchView& source) {
  RecordIterator records(source, scratch_, input_.source_size_max);
  for (RecordView record; wants_below(source.next_offset());) {
    const auto more = records.next(record);
    if (!more.ok()) is_source_too_large_ = more.error().kind == BatchErrorKind::uncompressed_too_large;
    if (!more.ok() || is_cancelled()) return false;
    add_bare(*more ? record.offset() : source.next_offset());
    if (*more && wants_below(record.offset() + 1)) add({input_.now, record.key(), record.value()}, record.headers());
  }
  return true;
}

std::string DeadLetterJob::message() const {
  const auto reason = input_.reasons.upper_bound(next_);
  const bool is_known = reason != input_.reasons.end() && reason->second.first <= next_;
  if (due_.front().dead_letter == DeadLetterCause::rejected)
    return is_known ? reason->second.text : "Offset rejected by client.";
  return "Offset delivery count exceeded the threshold." + (is_known ? " Last attempt: " + reason->second.text : "");
}

void DeadLetterJob::add(RecordToAppend letter, HeadersView of_record) {
  const auto header = [](std::string_view key, std::string_view value) {
    return HeaderView{BytesView::of(key), BytesView::of(value)};
  };
  const std::string partition = std::to_string(input_.source.partition.value());
  const std::string offset = std::to_string(next_.value());
  const std::string count = std::to_string(due_.front().delivery_count);
  const std::string why = message();
  constexpr size_t kOwnHeaderCount = 7;
  const size_t header_count = static_cast<size_t>(of_record.count()) + kOwnHeaderCount;
  if (header_count * sizeof(HeaderView) > input_.source_size_max) {
    is_source_too_large_ = true;
    due_ = {};
    return;
  }
  std::vector<HeaderView> headers;
  headers.reserve(header_count);
  for (const HeaderView& own : of_record) {
    // The source record may itself be a dead letter, so its old dead-letter headers are dropped.
    if (!own.key.text().starts_with(kDeadLetterHeaderPrefix)) headers.push_back(own);
  }
  headers.insert(headers.end(),
                 {header("__dlq.errors.topic", input_.source.topic), header("__dlq.errors.partition", partition),
                  header("__dlq.errors.offset", offset), header("__dlq.errors.group", input_.group),
                  header("__dlq.errors.delivery.count", count), header("__dlq.errors.message", why),
                  header("__dlq.errors.topic.id", input_.source_id)});
  letter.headers = headers;
  const bool fits = builder_.uncompressed_size() + BatchBuilder::record_size_max(letter) <= input_.batch_size_max;
  if (!fits || builder_.uncompressed_size() >= kDeadLettersSize) {
    due_ = {};
    return;
  }
  builder_.append(letter);
  advance();
}

void DeadLetterJob::advance() {
  if (next_ == due_.front().first) offsets_.push_back(due_.front());
  offsets_.back().end = ++next_;
  if (next_ < due_.front().end) return;
  due_ = due_.subspan(1);
  if (!due_.empty()) next_ = due_.front().first;
}

}  // namespace ottla
