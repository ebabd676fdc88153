// read_records: browses, searches and tails a topic.
//
// One request reads for a moment, and returns its records with a cursor: the offsets that are left. So the console keeps
// nothing of a search. A page shows progress between its requests, and cancels by sending no more.
//
// A request takes rounds. Each scans a window of every partition and notes the offsets that match. Then it chooses the next
// ones by their timestamps, and fetches only those again to decode them. So the number of partitions costs little memory.
#include <algorithm>
#include <deque>
#include <sstream>

#include "cluster/clients/admin/offset_spec.h"
#include "cluster/server/console/api.h"
#include "cluster/server/console/records/filter.h"
#include "cluster/server/console/records/scan.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/record/control_records.h"

namespace ottla::console {
namespace {

constexpr Duration kSliceTime = Duration::from_ms(200);  // then a request begins no further round
constexpr Duration kQuickRound = Duration::from_ms(50);
constexpr Duration kRoundTimeMax = Duration::from_ms(1500);
constexpr int64_t kSearchSpanMin = 1024;
// Decoding and escapes make a record larger. These hold for one that is read in full.
constexpr size_t kFullRecordSizeMax = 2 * limits::kConsoleRecordsSizeMax;
constexpr size_t kFullHeadersMax = 10'000;
// Stands for the end of a partition that has been unavailable since the search began.
constexpr Offset kUnknownEnd{INT64_MAX};
constexpr int64_t kSpanMax = int64_t{1} << 24;

// Its text is "span partition start end partition start end ...".
struct Cursor {
  int64_t span = 0;  // the offsets in the next window of a partition
  std::map<int32_t, Range> ranges{};

  static Cursor parse(const char* argument, const std::string& text) {
    Cursor cursor;
    std::istringstream words(text);
    bool is_valid = static_cast<bool>(words >> cursor.span) && cursor.span >= 1 && cursor.span <= kSpanMax;
    for (int32_t index = 0; is_valid && !words.eof();) {
      int64_t start = -1;
      int64_t end = -1;
      is_valid = static_cast<bool>(words >> index >> start >> end) && start >= 0 && end >= 0;
      cursor.ranges[index] = {Offset(start), Offset(end)};
    }
    if (!is_valid) admin::Arguments::refuse(argument, "the cursor from an earlier result");
    return cursor;
  }
  [[nodiscard]] std::string text() const {
    std::string out = std::to_string(span);
    for (const auto& [index, range] : ranges)
      out += " " + std::to_string(index) + " " + std::to_string(range.start.value()) + " " +
             std::to_string(range.end.value());
    return out;
  }
};

class Search {
 public:
  Search(Call& call, const admin::Arguments& given);
  std::string run();

 private:
  struct Match {
    Offset offset;
    Timestamp timestamp;
    size_t size;
  };
  // The part of one partition that the search reads in one round.
  struct Window {
    Range range;
    std::deque<Match> matches{};  // at most as many as are still wanted, in the order of their offsets
    bool has_more = false;        // matches than these
  };
  using Windows = std::map<TopicPartition, Window>;
  using Chosen = std::vector<std::pair<TopicPartition, Offset>>;

  void choose_ranges(const admin::Arguments& given);
  bool take_round();
  Windows scan_windows();
  Chosen choose(Windows& windows);
  void decode(const Chosen& chosen);
  std::string write_record(const ScannedRecord& scanned);
  [[nodiscard]] bool is_full() const { return records_.size() >= limit_ || size_ >= call_.budget().page_size; }
  [[nodiscard]] ScanOptions scan_options(Instant deadline) const {
    return {.deadline = deadline, .is_bulk = !filter_.is_empty(), .shows_aborted = shows_aborted_};
  }

  Call& call_;
  const std::string topic_;
  const RecordFilter filter_;
  const size_t limit_;
  const bool is_whole_;  // no text is cut
  const bool shows_aborted_;
  RecordDecoder decoder_;
  bool is_backward_ = true;
  Bounds bounds_;
  Ranges left_;  // what is still to be read
  // What is still to be read from the partitions that are unavailable.
  Cursor waiting_;
  Cursor head_;  // where a tail goes on
  int64_t span_ = 0;
  int64_t read_count_ = 0;  // offsets
  // The total size of the records that were chosen.
  size_t size_ = 0;
  std::vector<std::string> records_;
};

Search::Search(Call& call, const admin::Arguments& given)
    : call_(call),
      topic_(given.text("topic")),
      filter_(call, given),
      limit_(given.count("limit", 50, 1, limits::kConsoleRowsMax)),
      is_whole_(given.flag("full")),
      shows_aborted_(given.flag("aborted")),
      decoder_(call, topic_),
      span_(filter_.is_empty() ? static_cast<int64_t>(limit_) : kSearchSpanMin) {
  choose_ranges(given);
}

void Search::choose_ranges(const admin::Arguments& given) {
  const admin::OffsetSpec from = admin::parse_offset_spec("from", given.text("from", "latest"));
  const auto* time = std::get_if<Timestamp>(&from);
  is_backward_ = time != nullptr && *time == kOffsetLatest;
  const bool continues = given.find("cursor") != nullptr;
  const bool tails = given.find("after") != nullptr;
  if (tails && (continues || !is_backward_)) admin::Arguments::refuse("after", "neither cursor nor from beside it");
  const Cursor cursor = continues ? Cursor::parse("cursor", given.text("cursor"))
                        : tails   ? Cursor::parse("after", given.text("after"))
                                  : Cursor{span_};
  const size_t count = given.find("partition") == nullptr ? limits::kConsolePartitionsMax : 1;
  BoundsQuery query{topic_, given.count("partition", 0, 0, INT32_MAX),
                    given.count("partitions", count, 1, limits::kConsolePartitionsMax)};
  // A time such as "-1h" moves on. So it counts once for each partition: when that is first available.
  const auto is_new = [&](int32_t index) {
    return !continues || (cursor.ranges.contains(index) && cursor.ranges.at(index).end == kUnknownEnd);
  };
  bounds_ = fetch_bounds(call_, query);
  const bool has_new =
      std::ranges::any_of(bounds_.ranges, [&](const auto& range) { return is_new(range.first.partition.value()); });
  if (time != nullptr && time->ms() >= 0 && has_new) {
    query.since = *time;
    const Ranges since = fetch_bounds(call_, query).ranges;
    std::erase_if(bounds_.ranges, [&](const auto& range) {
      const bool is_gone = is_new(range.first.partition.value()) && !since.contains(range.first);
      if (is_gone) bounds_.unavailable.push_back(range.first.partition.value());
      return is_gone;
    });
    for (auto& [partition, range] : bounds_.ranges) {
      if (is_new(partition.partition.value())) range.start = since.at(partition).start;
    }
  }
  if (continues) span_ = cursor.span;
  head_.span = 1;
  for (auto [partition, range] : bounds_.ranges) {
    head_.ranges[partition.partition.value()] = {range.end, range.end};
    const auto earlier = cursor.ranges.find(partition.partition.value());
    if (continues && earlier == cursor.ranges.end()) continue;
    if (earlier != cursor.ranges.end()) range.start = std::max(range.start, earlier->second.start);
    if (continues) range.end = std::min(range.end, earlier->second.end);
    if (time == nullptr) range.start = std::max(range.start, std::get<Offset>(from));
    if (range.size() > 0) left_[partition] = range;
  }
  for (const int32_t index : bounds_.unavailable) {
    if (cursor.ranges.contains(index)) (tails ? head_ : waiting_).ranges[index] = cursor.ranges.at(index);
    if (!continues && !tails) waiting_.ranges[index] = {Offset(0), kUnknownEnd};
  }
}

// Leaves out the partitions that were not read to the end of their windows.
Search::Windows Search::scan_windows() {
  Ranges ranges = left_;
  Windows windows;
  for (auto& [partition, range] : ranges) {
    const int64_t size = std::min(range.size(), span_);
    range = is_backward_ ? Range{range.end - size, range.end} : Range{range.start, range.start + size};
    windows[partition] = {range};
  }
  const size_t wanted = std::min(limit_ - records_.size(), call_.budget().matches_max / windows.size());
  const auto note = [&](const ScannedRecord& scanned) {
    if (!filter_.matches(scanned.record, decoder_)) return;
    Window& window = windows.at(scanned.partition);
    window.matches.push_back({scanned.record.offset(), scanned.record.timestamp(), scanned.record.size()});
    if (window.matches.size() <= wanted) return;
    window.has_more = true;
    is_backward_ ? window.matches.pop_front() : window.matches.pop_back();
  };
  for (const TopicPartition& late : scan(call_, std::move(ranges), scan_options(monotonic_now() + kRoundTimeMax), note))
    windows.erase(late);
  return windows;
}

// Takes the next matches of all windows, and moves left_ past what that has used up.
Search::Chosen Search::choose(Windows& windows) {
  const auto next_of = [this](const Window& window) {
    return is_backward_ ? window.matches.back() : window.matches.front();
  };
  const auto pass = [this](const TopicPartition& partition, Offset edge) {
    Range& range = left_.at(partition);
    const int64_t before = range.size();
    (is_backward_ ? range.end : range.start) = edge;
    read_count_ += before - range.size();
  };
  Chosen chosen;
  while (true) {
    Windows::value_type* best = nullptr;
    bool must_wait = false;  // the next record of all may lie beyond a window. A search does not wait for that
    for (auto& each : windows) {
      const auto& [partition, window] = each;
      if (window.matches.empty()) {
        if (!window.has_more) pass(partition, is_backward_ ? window.range.start : window.range.end);
        must_wait |= filter_.is_empty() && left_.at(partition).size() > 0;
        continue;
      }
      const Match next = next_of(window);
      pass(partition, is_backward_ ? next.offset + 1 : next.offset);
      if (best == nullptr || (is_backward_ ? next.timestamp > next_of(best->second).timestamp
                                           : next.timestamp < next_of(best->second).timestamp)) {
        best = &each;
      }
    }
    if (best == nullptr || must_wait || records_.size() + chosen.size() >= limit_ || size_ >= call_.budget().page_size)
      break;
    const Match taken = next_of(best->second);
    is_backward_ ? best->second.matches.pop_back() : best->second.matches.pop_front();
    pass(best->first, is_backward_ ? taken.offset : taken.offset + 1);
    chosen.emplace_back(best->first, taken.offset);
    size_ += is_whole_ ? taken.size : std::min(taken.size, 32 * limits::kConsolePreviewSizeMax);
  }
  std::erase_if(left_, [](const auto& range) { return range.second.size() == 0; });
  return chosen;
}

// A record that compaction has removed since the scan is left out.
void Search::decode(const Chosen& chosen) {
  Ranges ranges;
  std::map<TopicPartition, std::map<Offset, std::string>> texts;
  for (const auto& [partition, offset] : chosen) texts[partition][offset];
  for (const auto& [partition, offsets] : texts)
    ranges[partition] = {offsets.begin()->first, offsets.rbegin()->first + 1};
  const auto keep = [&](const ScannedRecord& scanned) {
    auto& wanted = texts.at(scanned.partition);
    if (const auto text = wanted.find(scanned.record.offset()); text != wanted.end())
      text->second = write_record(scanned);
  };
  const auto late = scan(call_, std::move(ranges), scan_options(monotonic_now() + kRoundTimeMax * 2), keep);
  if (!late.empty())
    throw admin::Error(ErrorCode::timed_out, "partition " + late.front().text() + " cannot be read now");
  for (const auto& [partition, offset] : chosen) {
    if (std::string& text = texts[partition][offset]; !text.empty()) records_.push_back(std::move(text));
  }
}

std::string Search::write_record(const ScannedRecord& scanned) {
  constexpr size_t kPreviewHeadersMax = 20;
  const RecordView& record = scanned.record;
  const auto too_large = [&] {
    return admin::Error(ErrorCode::record_list_too_large,
                        "partition " + scanned.partition.text() + ": the records at offset " +
                            std::to_string(record.offset().value()) +
                            " are too large for the console; `ottla consume` prints them");
  };
  if (is_whole_ && record.size() > kFullRecordSizeMax) throw too_large();
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("partition"), json.number(scanned.partition.partition.value());
  json.key("offset"), json.number(record.offset().value());
  json.key("timestamp"), json.number(record.timestamp().ms());
  if (scanned.batch.attributes().transactional())
    json.key("producerId"), json.number(scanned.batch.producer_id().value());
  if (scanned.kind == ScannedRecord::Kind::aborted) json.key("aborted"), json.boolean(true);
  if (scanned.kind == ScannedRecord::Kind::marker) {
    const auto type = read_control_key(record.key().value_or(BytesView()));
    const ControlRecordType known = type.ok() ? *type : ControlRecordType::unknown;
    json.key("marker"), json.string(known == ControlRecordType::commit  ? "commit"
                                    : known == ControlRecordType::abort ? "abort"
                                                                        : "unknown");
  }
  json.key("key"), decoder_.write(record, RecordDecoder::Part::key, is_whole_, json);
  json.key("value"), decoder_.write(record, RecordDecoder::Part::value, is_whole_, json);
  size_t header_count = 0;
  json.key("headers"), json.begin_array();
  for (const HeaderView header : record.headers()) {
    if (++header_count > kPreviewHeadersMax && !is_whole_) continue;
    if (header_count > kFullHeadersMax) throw too_large();
    json.begin_object();
    const std::string_view name = header.key.text().substr(0, is_whole_ ? SIZE_MAX : limits::kConsolePreviewSizeMax);
    decoder_.count_output(name, is_whole_ ? name.size() : 0);
    if (is_whole_ && !is_utf8(header.key.text())) json.key("nameBase64"), json.base64(header.key);
    json.key("name"), json.string(name);
    json.key("value"), decoder_.write_plain(header.value, is_whole_, json);
    json.end_object();
  }
  json.end_array();
  json.key("headerCount"), json.number(header_count);
  json.end_object();
  return text;
}

// Returns whether all partitions were read in time.
bool Search::take_round() {
  const Instant began = monotonic_now();
  Windows windows = scan_windows();
  const Duration took = monotonic_now() - began;
  const bool is_complete = windows.size() == left_.size();
  decode(choose(windows));
  if (took > kSliceTime) {
    span_ = std::max<int64_t>(span_ / (is_complete ? 2 : 8), 1);
  } else if (is_full() && filter_.is_empty()) {
    span_ = static_cast<int64_t>(limit_);
  } else if (took < kQuickRound || !is_full()) {
    span_ = std::min(span_ * (took < kQuickRound ? 4 : took < kQuickRound * 2 ? 2 : 1), kSpanMax);
  }
  return is_complete;
}

std::string Search::run() {
  const Instant until = monotonic_now() + kSliceTime;
  while (!left_.empty() && !is_full() && take_round() && monotonic_now() < until) {
  }
  Cursor cursor{span_, waiting_.ranges};
  for (const auto& [partition, range] : left_) cursor.ranges[partition.partition.value()] = range;
  int64_t left_count = 0;
  for (const auto& [index, range] : cursor.ranges) left_count += range.end == kUnknownEnd ? 0 : range.size();

  JsonArray records;
  for (std::string& record : records_) records.add(Json::verbatim(std::move(record)));
  return to_json(Fields{{"topicId", bounds_.topic_id.text()},
                        {"read", read_count_},
                        {"left", left_count},
                        {"cursor", admin::null_if(cursor.ranges.empty(), cursor.text())},
                        {"head", head_.text()},
                        {"partitions", bounds_.partition_count},
                        {"covered", bounds_.ranges.size() + bounds_.unavailable.size()},
                        {"unavailable", bounds_.unavailable},
                        {"registryError", admin::null_if_empty(decoder_.registry_error())},
                        {"records", std::move(records)}});
}

}  // namespace

std::string read_records(Call& call, const admin::Arguments& given) { return Search(call, given).run(); }

}  // namespace ottla::console
