#include "core/sim/lab/lab_producer.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/parse_integer.h"
#include "core/sim/lab/lab_settings.h"

namespace ottla::sim {

namespace {

// The simulated disks are in memory, so the values of one producer are limited, and so are those of one moment.
constexpr int64_t kValuesSizeMax = 64'000'000;
constexpr int64_t kValuesAtOnceSizeMax = 4'000'000;
constexpr int64_t kRecordsAtOnceMax = 10'000;
constexpr int64_t kUnpaddedValueSize = 16;
constexpr size_t kLabKeySizeMax = 100;

int64_t counted_value_size(size_t value_size) { return std::max(static_cast<int64_t>(value_size), kUnpaddedValueSize); }

int64_t most_records_at_once(size_t value_size) {
  return std::min(kRecordsAtOnceMax, kValuesAtOnceSizeMax / counted_value_size(value_size));
}

std::vector<std::string> read_keys(Step& step) {
  const std::string given = step.text("keys", "0");
  std::vector<std::string> keys;
  const auto count = parse_integer<int64_t>(given);
  if (!count) keys = split_list(given);
  const bool is_count = count && *count >= 0 && *count <= 'z' - 'a' + 1;
  for (int64_t i = 0; is_count && i < *count; ++i) keys.emplace_back(1, static_cast<char>('a' + i));
  const auto is_invalid = [](const std::string& key) { return key.empty() || key.size() > kLabKeySizeMax; };
  if (count ? !is_count : std::ranges::any_of(keys, is_invalid)) {
    step.reject("keys expects a number from 0 to 26, or a list such as ann,bob whose keys have 1 to " +
                std::to_string(kLabKeySizeMax) + " bytes, not " + given);
  }
  return keys;
}

}  // namespace

LabProducer::Options LabProducer::read_options(Step& step, LabWorld& world) {
  Options options{.topic = step.word("a topic")};
  (void)world.find(step, {options.topic, PartitionIndex(0)});
  options.every = step.ms("every_ms", Duration::from_ms(1));
  if (options.every == Duration()) step.reject("every_ms must be above 0");
  options.value_size = static_cast<size_t>(step.integer("value_bytes", 0, 0, kValuesAtOnceSizeMax));
  options.records = step.integer("records", 1, 1, most_records_at_once(options.value_size));
  const int64_t count_max = kValuesSizeMax / counted_value_size(options.value_size);
  options.count = step.integer("count", count_max, 0, count_max);
  options.keys = read_keys(step);
  options.waits = step.boolean("wait", false);
  const ClientSettings settings = read_client_settings(step, world, ClientKind::producer);
  if (step.has_error()) return options;
  options.client = settings.client();
  options.producer = settings.producer();
  options.block_max = settings.block_max();
  return options;
}

LabProducer::LabProducer(LabWorld& world, size_t number, Options options)
    : world_(world),
      number_(number),
      options_(std::move(options)),
      client_(world.world().add_configured_client(name(), options_.client)),
      producer_(client_.client().add_producer(options_.producer)),
      partitioner_(options_.producer.partitioning, options_.producer.batch_size),
      prng_(world.world().prng().fork()) {
  client_.on_turn = [this] { poll(); };
}

std::string LabProducer::value(size_t index) const {
  const std::string number = std::to_string(index + 1);
  return number_ == 1 ? "order " + number : "order " + std::to_string(number_) + "." + number;
}

void LabProducer::begin() {
  begun_ = world_.world().clock().now();
  client_.client().metadata().add_topic(options_.topic);
  client_.wakeup();
  schedule_next();
}

// Each send comes at a random moment of its interval. Otherwise what a person does after whole milliseconds would
// always find the producer in the same state.
void LabProducer::schedule_next() {
  if (scheduled_ == options_.count) return;
  const Instant interval = *begun_ + options_.every * intervals_++;
  const Duration late = Duration::from_ns(prng_.between(0, options_.every.ns() - 1));
  next_ = world_.world().clock().at(interval + late, [this] {
    const int64_t count = std::min(options_.records, options_.count - scheduled_);
    scheduled_ += count;
    send(count);
    schedule_next();
  });
}

void LabProducer::send(int64_t count) {
  due_ += count;
  if (begun_) client_.wakeup();
}

int64_t LabProducer::records_at_once_max() const { return most_records_at_once(options_.value_size); }

void LabProducer::stop() {
  world_.world().clock().cancel(next_);
  scheduled_ = options_.count;
  due_ = 0;
}

// With acks=0 a record is complete as soon as a tick sends it, and no response would lead to another turn.
void LabProducer::poll() {
  turn_end_ = records_.size() + static_cast<size_t>(records_at_once_max());
  if (options_.producer.acks == 0) client_.client().tick(world_.world().clock().now());
  take_deliveries();
  while (begun_ && send_due()) {
    client_.client().tick(world_.world().clock().now());
    take_deliveries();
  }
}

bool LabProducer::send_due() {
  SimClock& clock = world_.world().clock();
  for (bool has_ended = false;; has_ended = true) {
    const bool was_blocked = is_blocked();
    if (!was_blocked) {
      const bool waits = options_.waits && !records_.empty() && !records_.back().completed;
      if (due_ == 0 || waits) return has_ended;
      if (records_.size() == turn_end_) {
        client_.wakeup();
        return has_ended;
      }
      begin_send();
    }
    const ErrorCode error = append_last();
    if (error == ErrorCode::queue_full && clock.now() < *blocked_until_) {
      if (!was_blocked) block_timeout_ = clock.at(*blocked_until_, [this] { client_.wakeup(); });
      return has_ended;
    }
    if (was_blocked) clock.cancel(block_timeout_);
    blocked_until_.reset();
    if (error == ErrorCode::none) continue;
    records_.back().completed = world_.now();
    records_.back().error = error;
    ++failed_;
  }
}

void LabProducer::begin_send() {
  --due_;
  Record record{.partition = {options_.topic, PartitionIndex(-1)}, .sent = world_.now()};
  if (!options_.keys.empty()) record.key = options_.keys[records_.size() % options_.keys.size()];
  records_.push_back(std::move(record));
  // A setting may be so long that the sum would overflow.
  blocked_until_ = world_.world().clock().now() + std::min(options_.block_max, kUntilResumed);
}

ErrorCode LabProducer::append_last() {
  const size_t index = records_.size() - 1;
  Record& record = records_.back();
  std::string text = value(index);
  text.resize(std::max(text.size(), options_.value_size), ' ');
  RecordToAppend content{.timestamp = world_.wall_time(), .value = BytesView::of(text)};
  if (record.key) content.key = BytesView::of(*record.key);
  const size_t size = BatchBuilder::record_size_max(content);
  if (size > options_.producer.request_size_max) return ErrorCode::message_too_large;
  if (record.partition.partition < PartitionIndex(0)) {
    const ClientTopic* topic = client_.client().metadata().find(options_.topic);
    if (topic == nullptr || topic->partitions.empty()) return ErrorCode::queue_full;
    record.partition.partition = partitioner_.choose(topic->partitions, content.key, size, prng_);
  }
  return producer_.append(record.partition, content, index);
}

void LabProducer::take_deliveries() {
  producer_.take_deliveries(deliveries_);
  for (const Delivery& delivery : deliveries_) {
    Record& record = records_[delivery.token];
    record.completed = world_.now();
    record.error = delivery.error;
    record.offset = delivery.offset;
    ++(delivery.error == ErrorCode::none ? acknowledged_ : failed_);
  }
}

Table LabProducer::deliveries() const {
  using Kind = Table::Kind;
  Table table({{"record", Kind::text},
               {"key", Kind::text},
               {"partition", Kind::integer},
               {"sent_ms", Kind::decimal},
               {"acknowledged_ms", Kind::decimal},
               {"offset", Kind::integer},
               {"error", Kind::text}});
  for (size_t i = 0; i < records_.size(); ++i) {
    const Record& record = records_[i];
    const int32_t partition = record.partition.partition.value();
    const bool is_stored = record.completed.has_value() && record.error == ErrorCode::none;
    table.add(value(i), record.key, partition >= 0 ? std::optional(partition) : std::nullopt, ms_of(record.sent),
              is_stored ? std::optional(ms_of(*record.completed)) : std::nullopt,
              record.offset >= Offset(0) ? std::optional(record.offset.value()) : std::nullopt,
              record.error == ErrorCode::none ? std::nullopt : std::optional(std::string(error_name(record.error))));
  }
  return table;
}

}  // namespace ottla::sim
