#include "cluster/clients/admin/revival.h"

#include <algorithm>
#include <deque>
#include <tuple>

#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/settings.h"
#include "core/client/consumer/fetcher.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/shares.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/wire/messages/00_produce.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/1004_revive_records.h"

namespace ottla::admin {
namespace {

// Later versions of Fetch and Produce name a topic by its id.
constexpr wire::Version kLastVersionWithTopicNames = 12;
constexpr Duration kRoomWaitMax = Duration::from_s(3);
constexpr Duration kRoomPause = Duration::from_ms(50);
constexpr Duration kProgressTimeout = Duration::from_s(15);
constexpr size_t kRememberedLettersMax = 100'000;

// --- Letters

using NullableText = std::optional<std::string>;

NullableText copy_of(std::optional<BytesView> bytes) { return bytes ? NullableText(bytes->text()) : std::nullopt; }

std::optional<BytesView> view_of_text(const NullableText& text) {
  return text ? std::optional(BytesView::of(*text)) : std::nullopt;
}

struct Letter {
  Offset at{0};  // in the dead-letter topic
  TopicPartition source{};
  Offset offset{0};
  std::string topic_id{};  // empty in letters of Apache Kafka and of older nodes
  NullableText key{};
  NullableText value{};
  std::vector<std::pair<std::string, NullableText>> headers{};  // those of the job

  [[nodiscard]] bool has_record() const { return key || value || !headers.empty(); }
  [[nodiscard]] size_t record_hash() const {
    const std::hash<NullableText> hash;
    size_t all = hash(key) * 31 + hash(value);
    for (const auto& [name, text] : headers) all = (all * 31 + hash(name)) * 31 + hash(text);
    return all;
  }
  [[nodiscard]] std::string job() const {
    return "the job at offset " + std::to_string(offset.value()) + " of " + source.text();
  }
};

// Returns nothing unless the record is a letter of this group.
std::optional<Letter> read_letter(const RecordView& record, const std::string& group) {
  constexpr std::string_view kPrefix = "__dlq.errors.";
  Letter letter{.at = record.offset(), .key = copy_of(record.key()), .value = copy_of(record.value())};
  std::map<std::string_view, std::string_view> origin;
  for (const HeaderView header : record.headers()) {
    if (!header.key.text().starts_with(kPrefix)) {
      letter.headers.emplace_back(header.key.text(), copy_of(header.value));
    } else if (header.value) {
      origin[header.key.text().substr(kPrefix.size())] = header.value->text();
    }
  }
  const int32_t partition = parse_integer<int32_t>(origin["partition"]).value_or(-1);
  const int64_t offset = parse_integer<int64_t>(origin["offset"]).value_or(-1);
  if (origin["group"] != group || origin["topic"].empty() || partition < 0 || offset < 0) return std::nullopt;
  letter.source = {std::string(origin["topic"]), PartitionIndex(partition)};
  letter.offset = Offset(offset);
  letter.topic_id = origin["topic.id"];
  return letter;
}

// --- Requests

// The result has no records if the offset is out of range.
Future<CompletedFetch> fetch_batches(Admin admin, const TopicPartition& partition, Offset from) {
  using Request = wire::FetchRequest;
  const auto build = [=](Request& request, wire::Arena& arena) {
    Request::Topic& topic = add_only(request.topics, arena);
    topic.topic = std::string_view(partition.topic);
    Request::Partition& wanted = add_only(topic.partitions, arena);
    wanted.partition = partition.partition.value();
    wanted.fetch_offset = from.value();
    wanted.partition_max_bytes = 256 * limits::kKiB;
  };
  const auto read = [=](const wire::FetchResponse& response) {
    const std::string about = "partition " + partition.text();
    check_code(response.error_code, about);
    const auto& result = only_result(only_result(response.responses, about).partitions, about);
    CompletedFetch fetched;
    fetched.partition = partition;
    fetched.position = from;
    if (error_from_wire(result.error_code) == ErrorCode::offset_out_of_range) return fetched;
    check_code(result.error_code, about);
    BytesBuffer copy;
    copy.append(whole_batches(result.records.or_empty().view()));
    fetched.records = copy.freeze();
    return fetched;
  };
  return admin.send<Request, wire::FetchResponse>({.to = partition, .highest = kLastVersionWithTopicNames}, build,
                                                  read);
}

template <class Visit>
void visit_fetched(const CompletedFetch& fetched, Visit visit) {
  DecompressionScratch scratch;
  if (!for_each_record(fetched, scratch, [&](const BatchView&, const RecordView& record) { visit(record); }).ok())
    throw Error(ErrorCode::corrupt_message, "partition " + fetched.partition.text() + " has a damaged batch");
}

Future<Done> append_batch(Admin admin, const TopicPartition& partition, const Bytes& batch) {
  using Request = wire::ProduceRequest;
  const auto build = [=](Request& request, wire::Arena& arena) {
    request.acks = -1;
    request.timeout_ms = static_cast<int32_t>(admin.request_timeout.ms());
    Request::Topic& topic = add_only(request.topic_data, arena);
    topic.name = std::string_view(partition.topic);
    add_only(topic.partition_data, arena) = {partition.partition.value(), wire::Records(batch.view())};
  };
  const auto read = [about = "partition " + partition.text()](const wire::ProduceResponse& response) {
    const auto& result = only_result(only_result(response.responses, about).partition_responses, about);
    check_code(result.error_code, about, result.error_message);
    return Done();
  };
  return admin.send<Request, wire::ProduceResponse>(
      {.to = partition, .highest = kLastVersionWithTopicNames, .is_change = true, .is_idempotent = false}, build, read);
}

struct RevivedOffsets {
  size_t handled_count;
  int32_t revived_count;
  std::string obstacle;
};

Future<RevivedOffsets> revive_offsets(Admin admin, const std::string& group, const TopicPartition& partition,
                                      const Uuid& topic_id, const std::vector<int64_t>& offsets) {
  const auto build = [=](wire::ReviveRecordsRequest& request, wire::Arena&) {
    request = {std::string_view(group), topic_id, partition.partition.value(), offsets};
  };
  const auto read = [about = "group " + group + ", partition " + partition.text(),
                     count = std::ssize(offsets)](const wire::ReviveRecordsResponse& response) {
    check_code(response.error_code, about, response.error_message);
    if (response.handled_count < 0 || response.handled_count > count)
      throw Error(ErrorCode::malformed, about + ": the response is about other offsets");
    return RevivedOffsets{static_cast<size_t>(response.handled_count), response.revived_count,
                          std::string(response.obstacle.view())};
  };
  return admin
      .send<wire::ReviveRecordsRequest, wire::ReviveRecordsResponse>({.to = partition, .is_change = true}, build, read)
      .recover([](const Error& error) -> RevivedOffsets {
        if (error.code != ErrorCode::unsupported_version) throw Error(error);
        throw Error(error.code, std::string(error.what()) + ", which Apache Kafka and older nodes lack. With the " +
                                    "option append, the topic gets copies of the jobs instead");
      });
}

Future<std::string> find_dead_letter_topic(Admin admin, const RevivalGoal& goal) {
  if (!goal.dead_letters.empty()) return goal.dead_letters;
  return fetch_settings(admin, {"group", goal.group}, {}).then([goal](const std::vector<SettingInfo>& settings) {
    const auto found = std::ranges::find(settings, "errors.deadletterqueue.topic.name", &SettingInfo::name);
    if (found != settings.end() && !found->value.value_or("").empty()) return *found->value;
    throw Error(ErrorCode::invalid_state,
                "group " + goal.group + " has no dead-letter topic. If it had one before, name that topic");
  });
}

// --- A run

// A step reads letters, or handles the first few of them. They are about one partition, and its leader takes them in
// order, so the progress is always one offset.
class Reviver : public std::enable_shared_from_this<Reviver> {
 public:
  Reviver(Admin admin, RevivalGoal goal) : admin_(admin), goal_(std::move(goal)), counts_{goal_.group} {
    admin_.confirms_unknown_topics = true;
  }

  Future<RevivedJobs> run() {
    continue_after(prepare());
    return Future<RevivedJobs>(result_);
  }

 private:
  struct Unread {
    TopicPartition partition;
    Offset from;
    Offset end;
  };
  struct SourceTopic {
    Uuid id{};
    int32_t partition_count = 0;  // 0: it does not exist
  };
  // For each of the first letters, why its job cannot come back. An empty text means that it can.
  using Problems = std::vector<std::string>;

  Future<Done> prepare();
  Future<Done> find_unread(const std::string& topic);
  void continue_after(const Future<Done>& previous);
  void fail(Error error);
  Future<Done> step();
  Future<Done> read_letters();
  Future<SourceTopic> find_source(const std::string& topic);
  Future<Done> check_appendable(const std::string& topic) const;
  [[nodiscard]] size_t run_length() const;
  Future<Problems> inspect(const SourceTopic& topic);
  [[nodiscard]] Problems compare(const CompletedFetch& fetched) const;
  Future<Done> handle(const SourceTopic& topic, const Problems& problems);
  Future<Done> revive(const SourceTopic& topic, size_t count);
  Future<Done> append(const SourceTopic& topic, size_t count_max);
  Future<Done> advance(size_t count);
  [[nodiscard]] std::string progress_group() const { return goal_.group + ".revived"; }
  [[nodiscard]] Instant now() const { return admin_.scheduler->now(); }

  Admin admin_;
  const RevivalGoal goal_;
  RevivedJobs counts_;
  const FutureState::Ptr result_ = std::make_shared<FutureState>();
  std::deque<Unread> unread_;
  std::deque<Letter> letters_;  // those of the first partition that are read and not handled
  // A failover of the job's leader may have written a letter twice. The hash tells jobs apart that had the same offset,
  // in a recreated topic whose id the letters lack, or in a truncated log.
  std::set<std::tuple<TopicPartition, std::string, Offset, size_t>> seen_;
  std::map<std::string, SourceTopic> sources_;
  Instant room_deadline_ = Instant::never();
};

// The steps may capture `this`, because continue_after() keeps the object until their future ends.
Future<Done> Reviver::prepare() {
  return fetch_existing_members(admin_, goal_.group)
      .then([this](const GroupDescription& group) {
        if (group.is_share()) return find_dead_letter_topic(admin_, goal_);
        throw Error(ErrorCode::invalid_argument, "group " + goal_.group + " is no share group, so it has no dead jobs");
      })
      .then([this](const std::string& topic) { return find_unread(topic); });
}

Future<Done> Reviver::find_unread(const std::string& topic) {
  return fetch_share_offsets(admin_, progress_group()).then([this, topic](const ShareOffsets& progress) {
    const OffsetQuery query{
        .topics = {topic}, .timestamps = {kOffsetEarliest, kOffsetLatest}, .reads_committed = false};
    return fetch_offsets(admin_, query).then([this, progress](const Metadata& found) -> Future<Done> {
      std::map<TopicPartition, Offset> starts;
      for (const PartitionInfo& partition : found.partitions) {
        const auto stored = progress.find(partition.id());
        const Offset handled = stored == progress.end() ? Offset(0) : stored->second.start.value_or(Offset(0));
        const Offset from = std::max(handled, *partition.offsets[0]);
        if (from >= *partition.offsets[1]) continue;
        unread_.push_back({partition.id(), from, *partition.offsets[1]});
        starts[partition.id()] = from;
      }
      if (starts.empty()) return Done();
      // A client that may not store its progress would repeat the same jobs in each run, so it has to fail here.
      return alter_share_offsets(admin_, progress_group(), std::move(starts), {});
    });
  });
}

// A chain of then() would grow with each step, and would end in as deep a recursion.
void Reviver::continue_after(const Future<Done>& previous) {
  previous.finally([self = shared_from_this()](const Result<Done, Error>& outcome) {
    if (!outcome.ok()) return self->fail(outcome.error());
    if (self->unread_.empty() || self->counts_.total() >= self->goal_.limit.value_or(INT64_MAX))
      return self->result_->complete(*Future<RevivedJobs>(self->counts_).state());
    self->continue_after(Future<Done>(Done()).then([&self](Done) { return self->step(); }));
  });
}

void Reviver::fail(Error error) {
  if (counts_.total() > 0) {
    error.caveat += (error.caveat.empty() ? "" : ". ") + std::string("Before that, this run has handled ") +
                    count_text(static_cast<size_t>(counts_.total()), "letter");
  }
  FutureState outcome{.error = std::move(error)};
  result_->complete(outcome);
}

Future<Done> Reviver::step() {
  if (now() >= admin_.deadline)
    throw Error(ErrorCode::timed_out, "group " + goal_.group + " has more dead letters; run this again to continue");
  if (letters_.empty()) return read_letters();
  return find_source(letters_.front().source.topic).then([this](const SourceTopic& topic) {
    return inspect(topic).then([this, topic](const Problems& problems) { return handle(topic, problems); });
  });
}

Future<Done> Reviver::read_letters() {
  return fetch_batches(admin_, unread_.front().partition, unread_.front().from).then([this](const auto& fetched) {
    Unread& unread = unread_.front();
    if (fetched.next() <= unread.from) {
      throw Error(ErrorCode::offset_out_of_range,
                  "partition " + unread.partition.text() + " has lost letters meanwhile; run this again to continue");
    }
    if (seen_.size() > kRememberedLettersMax) seen_.clear();
    visit_fetched(fetched, [&](const RecordView& record) {
      auto letter = record.offset() < unread.end ? read_letter(record, goal_.group) : std::nullopt;
      if (letter && seen_.emplace(letter->source, letter->topic_id, letter->offset, letter->record_hash()).second)
        letters_.push_back(std::move(*letter));
    });
    unread.from = std::min(fetched.next(), unread.end);
    return letters_.empty() ? advance(0) : Future<Done>(Done());
  });
}

Future<Reviver::SourceTopic> Reviver::find_source(const std::string& topic) {
  if (const auto known = sources_.find(topic); known != sources_.end()) return known->second;
  return fetch_metadata(admin_, {topic})
      .then([this, topic](const Metadata& found) {
        const SourceTopic source{found.topics.at(0).id, static_cast<int32_t>(found.partitions.size())};
        return check_appendable(topic).then([source](Done) { return source; });
      })
      .ignore_error([](const Error& error) { return !error.unknown_topic.empty(); })
      .then([this, topic](const SourceTopic& source) { return sources_[topic] = source; });
}

// Anybody who may write to the dead-letter topic can name a topic in a letter. So copies go only where the group reads.
Future<Done> Reviver::check_appendable(const std::string& topic) const {
  if (!goal_.appends) return Done();
  return fetch_share_offsets(admin_, goal_.group)
      .then([this, topic](const ShareOffsets& offsets) {
        if (offsets.contains({topic, PartitionIndex(0)}))
          return fetch_settings(admin_, {"topic", topic}, {"cleanup.policy"});
        throw Error(ErrorCode::invalid_state, "group " + goal_.group + " does not read the topic " + topic +
                                                  ", so it would not get the copies. Start a worker first");
      })
      .then([topic](const std::vector<SettingInfo>& policy) {
        if (!policy.at(0).value.value_or("").contains("compact")) return Done();
        throw Error(ErrorCode::invalid_argument,
                    "the topic " + topic +
                        " is compacted, so the copy of a job would replace newer records of its key. Leave out the "
                        "option append");
      });
}

// How many of the first letters one request can take.
size_t Reviver::run_length() const {
  const auto left = static_cast<size_t>(goal_.limit.value_or(INT64_MAX) - counts_.total());
  const size_t count_max = std::min({letters_.size(), limits::kRevivedOffsetsMax, left});
  const Letter& first = letters_.front();
  size_t count = 1;
  while (count < count_max && letters_[count].source == first.source && letters_[count].topic_id == first.topic_id)
    ++count;
  return count;
}

// The leader knows only which offsets its log spans. Whether a record is still there takes a read.
Future<Reviver::Problems> Reviver::inspect(const SourceTopic& topic) {
  const Letter& first = letters_.front();
  if (topic.partition_count == 0) return Problems(run_length(), "its topic was deleted");
  if (goal_.appends) {
    Problems problems(run_length());
    for (size_t i = 0; i < problems.size(); ++i) {
      if (!letters_[i].has_record()) problems[i] = "its letter has no copy of the record";
    }
    return problems;
  }
  if ((!first.topic_id.empty() && first.topic_id != topic.id.text()) ||
      first.source.partition.value() >= topic.partition_count) {
    return Problems(run_length(), "it was in an earlier topic of the same name");
  }
  return fetch_batches(admin_, first.source, first.offset).then([this](const auto& fetched) {
    return compare(fetched);
  });
}

Reviver::Problems Reviver::compare(const CompletedFetch& fetched) const {
  std::map<Offset, size_t> wanted{{fetched.position, 0}};
  const Offset end = fetched.next();
  for (size_t i = 1, count = run_length(); i < count; ++i) {
    if (letters_[i].offset < fetched.position || letters_[i].offset >= end) break;
    if (!wanted.emplace(letters_[i].offset, i).second) break;
  }
  Problems problems(wanted.size(), "retention or compaction has removed it");
  visit_fetched(fetched, [&](const RecordView& record) {
    const auto found = wanted.find(record.offset());
    if (found == wanted.end()) return;
    const Letter& letter = letters_[found->second];
    std::string& problem = problems[found->second];
    problem.clear();
    if (letter.has_record() && (letter.key != copy_of(record.key()) || letter.value != copy_of(record.value())))
      problem = "another record has its offset now";
    if (!letter.has_record() && letter.topic_id.empty())
      problem = "its letter has neither a copy of the record nor the id of the topic, so the record may be another one";
  });
  return problems;
}

Future<Done> Reviver::handle(const SourceTopic& topic, const Problems& problems) {
  const bool can_return = problems.front().empty();
  const auto other = std::ranges::find(problems, !can_return, &std::string::empty);
  const auto count = static_cast<size_t>(other - problems.begin());
  if (can_return) return goal_.appends ? append(topic, count) : revive(topic, count);
  if (!goal_.skips) {
    const bool can_append = !goal_.appends && topic.partition_count > 0 && letters_.front().has_record();
    throw Error(ErrorCode::invalid_state,
                letters_.front().job() + " cannot come back: " + problems.front() +
                    ". The option skip passes over such letters" +
                    (can_append ? ", and the option append adds their copies to the topic, for all its readers" : ""));
  }
  counts_.skipped += static_cast<int64_t>(count);
  return advance(count);
}

Future<Done> Reviver::revive(const SourceTopic& topic, size_t count) {
  std::vector<int64_t> offsets(count);
  for (size_t i = 0; i < count; ++i) offsets[i] = letters_[i].offset.value();
  return revive_offsets(admin_, goal_.group, letters_.front().source, topic.id, offsets)
      .then([this](const RevivedOffsets& result) {
        counts_.revived += result.revived_count;
        counts_.pending += static_cast<int64_t>(result.handled_count) - result.revived_count;
        room_deadline_ = result.handled_count > 0 ? Instant::never() : std::min(room_deadline_, now() + kRoomWaitMax);
        if (result.handled_count > 0) return advance(result.handled_count);
        if (now() < room_deadline_) return admin_.scheduler->wait(now() + kRoomPause, nullptr);
        throw Error(ErrorCode::invalid_state, letters_.front().job() + " has to wait, because " + result.obstacle +
                                                  ". Run this again when the workers have caught up");
      });
}

// A batch stays small, so that a low max.message.bytes of the topic refuses only a job that is too large itself.
Future<Done> Reviver::append(const SourceTopic& topic, size_t count_max) {
  constexpr size_t kBatchSize = limits::kKiB;
  BytesBuffer bytes;
  BatchBuilder builder;
  builder.start({}, bytes);
  size_t count = 0;
  for (; count < count_max; ++count) {
    const Letter& letter = letters_[count];
    std::vector<HeaderView> headers;
    headers.reserve(letter.headers.size());
    for (const auto& [key, value] : letter.headers) headers.push_back({BytesView::of(key), view_of_text(value)});
    const RecordToAppend copy{wall_now(), view_of_text(letter.key), view_of_text(letter.value), headers};
    const size_t size = builder.uncompressed_size() + BatchBuilder::record_size_max(copy);
    if (count > 0 && size > kBatchSize) break;
    if (size > limits::kBatchSizeMax) throw Error(ErrorCode::message_too_large, letter.job() + " is too large");
    builder.append(copy);
  }
  builder.finish();
  TopicPartition target = letters_.front().source;
  target.partition = PartitionIndex(target.partition.value() % topic.partition_count);
  return append_batch(admin_, target, bytes.freeze()).then([this, count](Done) {
    counts_.appended += static_cast<int64_t>(count);
    return advance(count);
  });
}

// Stores that the first letters are handled. That may outlast the deadline, because the next run would repeat them.
Future<Done> Reviver::advance(size_t count) {
  letters_.erase(letters_.begin(), letters_.begin() + static_cast<ptrdiff_t>(count));
  const Unread unread = unread_.front();
  if (letters_.empty() && unread.from == unread.end) unread_.pop_front();
  const Offset position = letters_.empty() ? unread.from : letters_.front().at;
  Admin patient = admin_;
  patient.deadline = now() + kProgressTimeout;
  return alter_share_offsets(patient, progress_group(), {{unread.partition, position}}, {})
      .recover([count](Error error) -> Done {
        if (count > 0) error.caveat = "The next run may handle the last " + count_text(count, "letter") + " again";
        throw Error(std::move(error));
      });
}

}  // namespace

Future<RevivedJobs> revive_jobs(Admin admin, RevivalGoal goal) {
  if (goal.limit && *goal.limit < 1) throw Error(ErrorCode::invalid_argument, "limit: expects a number of at least 1");
  return std::make_shared<Reviver>(admin, std::move(goal))->run();
}

}  // namespace ottla::admin
