// ottla consume: prints the records of a topic.
//
//   ottla consume orders              all that are there now, a line for each
//   ottla consume orders -f           and new ones as they arrive
//   ottla consume orders -n 10        the first ten
//   ottla consume orders --last 10    the last ten
//   ottla consume orders --start -1h  those of the last hour
//   ottla consume orders --group g    from the committed offsets of group g, and commits
//
// A key or value whose schema belongs to the topic's subject is printed as JSON.
//
// ottla audit does the same for the topic of the audit log.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/positions.h"
#include "cluster/cli/record_client.h"
#include "cluster/cli/record_format.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/topic_schemas.h"
#include "cluster/clients/records/group_reader.h"
#include "cluster/clients/records/record_reader.h"
#include "cluster/server/embedded/callback_sink.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/topic_name.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kRequestTimeout = Duration::from_s(30);
constexpr Duration kElectionMax = Duration::from_s(5);
constexpr Duration kPollInterval = Duration::from_ms(100);  // how long it may take until an interruption is noticed
// A reader such as `head` takes more from a pipe than it uses. So a group acknowledges records only if the pipe is
// still open this long after they were taken.
constexpr Duration kAckDelay = Duration::from_ms(250);
constexpr Duration kPipeCheckInterval = Duration::from_ms(10);

struct ConsumeOptions {
  RecordClientOptions client;
  std::string topic;
  std::string group;
  std::vector<int32_t> partitions;  // empty: all
  size_t count_max = SIZE_MAX;
  size_t last = 0;
  std::string start = "earliest";
  std::string end = "latest";
  std::vector<std::string> offsets;
  std::optional<RecordFormat> format;
  std::string key_separator = "\t";
  bool from_beginning = false;
  bool follow = false;
  bool keys = false;
  bool json = false;
  bool raw = false;
};

struct OutputError : CommandError {
  OutputError() : CommandError("cannot write the output") {}
};

// Text as text, and other bytes in base64 under another name.
void write_cell(JsonWriter& json, const std::string& name, std::optional<std::string_view> bytes) {
  if (bytes.has_value() && !is_utf8(*bytes)) {
    json.key(name + "_bytes"), json.base64(BytesView::of(*bytes));
    return;
  }
  json.key(name);
  bytes.has_value() ? json.string(*bytes) : json.null();
}

// Turns records into lines. It decodes the keys and values whose schema belongs to the topic.
class RecordPrinter {
 public:
  RecordPrinter(const ConsumeOptions& options, const ClientSettings& settings,
                const std::shared_ptr<SharedClient>& client)
      : options_(options), left_(options.count_max) {
    keep_piped_output_exact();
    if (options.raw) return;
    values_.emplace(settings, client, options.topic, false);
    if (options.keys || options.json || (options.format && options.format->has_key()))
      keys_.emplace(settings, client, options.topic, true);
  }

  struct Line {
    std::string text;
    std::vector<std::string> errors;  // why parts of it are not decoded
  };

  Line line_of(const RecordColumns& records, size_t index) {
    const Cell key = keys_ ? keys_->decode(records, index) : Cell{records.keys.cell(index)};
    const Cell value = values_ ? values_->decode(records, index) : Cell{records.values.cell(index)};
    Line line;
    for (const Cell* cell : {&key, &value}) {
      if (cell->error.empty()) continue;
      line.errors.push_back("partition " + records.partition.text() + ", offset " +
                            std::to_string(records.offsets[index]) + ": the " + (cell == &key ? "key" : "value") +
                            " cannot be decoded: " + cell->error);
    }
    if (options_.format) {
      line.text = options_.format->text_of(records, index, key.bytes.value_or(""), value.bytes.value_or(""));
      return line;
    }
    if (options_.json) {
      write_object(records, index, key, value, line.text);
    } else {
      if (options_.keys) line.text.append(key.bytes.value_or("")).append(options_.key_separator);
      line.text.append(value.bytes.value_or(""));
    }
    line.text += '\n';
    return line;
  }

  // How many more records it prints.
  [[nodiscard]] size_t left() const { return left_; }
  [[nodiscard]] uint64_t printed_size() const { return printed_size_; }

  void print(const Line& line) {
    (void)std::fwrite(line.text.data(), 1, line.text.size(), stdout);
    check_output();
    --left_;
    printed_size_ += line.text.size();
    if (line.errors.empty()) return;
    ++bad_count_;
    (void)std::fflush(stdout);
    for (const std::string& error : line.errors) print_warning(error);
  }

  void print(const RecordColumns& records, size_t first, size_t count) {
    // Only these can get records that were written after the start.
    if (options_.follow || !options_.group.empty()) {
      if (keys_) keys_->forget_misses();
      if (values_) values_->forget_misses();
    }
    for (size_t i = first; i < first + count && left_ > 0; ++i) print(line_of(records, i));
    (void)std::fflush(stdout);
    check_output();
  }

  void throw_if_any_was_bad() const {
    if (bad_count_ > 0) throw CommandError("printed " + count_text(bad_count_, "record") + " without decoding");
  }

 private:
  using Cell = TopicDecoder::Cell;

  static void check_output() {
    if (std::ferror(stdout) != 0) throw OutputError();
  }

  static void write_object(const RecordColumns& records, size_t index, const Cell& key, const Cell& value,
                           std::string& text) {
    JsonWriter json(text);
    const auto write = [&](const std::string& name, const Cell& cell) {
      if (!cell.schema_id) return write_cell(json, name, cell.bytes);
      json.key(name + "_schema_id"), json.number(*cell.schema_id);
      if (!cell.message.empty()) json.key(name + "_message"), json.string(cell.message);
      text.append(",\"").append(name).append("\":").append(*cell.bytes);  // it is JSON already
    };
    json.begin_object();
    json.key("partition"), json.number(records.partition.partition.value());
    json.key("offset"), json.number(records.offsets[index]);
    json.key("timestamp"), json.number(records.timestamps[index]);
    write("key", key);
    write("value", value);
    json.key("headers"), json.begin_array();
    for (int64_t at = records.header_bounds[index]; at < records.header_bounds[index + 1]; ++at) {
      json.begin_object();
      json.key("name"), json.string(records.header_names.cell(static_cast<size_t>(at)).value_or(""));
      write_cell(json, "value", records.header_values.cell(static_cast<size_t>(at)));
      json.end_object();
    }
    json.end_array();
    json.end_object();
  }

  const ConsumeOptions& options_;
  size_t left_;
  uint64_t printed_size_ = 0;
  std::optional<TopicDecoder> keys_;
  std::optional<TopicDecoder> values_;
  size_t bad_count_ = 0;
};

// --- Ranges

struct Bounds {
  Offset first;
  Offset end;
};
using Partitions = std::map<TopicPartition, Bounds>;

Offset find_offset(SharedClient& client, const TopicPartition& partition, Timestamp at) {
  return expect_ok(ottla::find_offset(client, partition, at, monotonic_now() + kRequestTimeout));
}

// Resolves the spec to an offset within these bounds.
Offset resolve_offset(SharedClient& client, const TopicPartition& partition, const admin::OffsetSpec& spec,
                      const Bounds& bounds) {
  const auto* offset = std::get_if<Offset>(&spec);
  const Offset found = offset != nullptr ? *offset : find_offset(client, partition, std::get<Timestamp>(spec));
  return found < Offset(0) ? bounds.end
                           : std::clamp(found, bounds.first, bounds.end);  // -1: no record has such a late timestamp
}

size_t count_partitions(SharedClient& shared, const std::string& topic) {
  SharedClient::Locked client = shared.lock();
  client->metadata().add_topic(topic);
  const Instant deadline = monotonic_now() + kRequestTimeout;
  while (true) {
    const ClientTopic* known = client->metadata().find(topic);
    if (known != nullptr && !known->partitions.empty()) return known->partitions.size();
    if (known != nullptr && known->error == ErrorCode::unknown_topic_or_partition) {
      throw CommandError(topic == kAuditTopic ? "the audit log has no entries; set ottla.audit.enable to turn it on"
                                              : "there is no topic " + topic);
    }
    if (known != nullptr && known->error != ErrorCode::none && !is_retriable(known->error)) {
      throw CommandError(explain_denial(client->network(), known->error,
                                        "topic " + topic + ": " + std::string(error_info(known->error).description),
                                        {"read", topic}));
    }
    if (!client.await_turn(deadline)) throw CommandError("the cluster did not return the leaders of topic " + topic);
  }
}

// An election may be under way, so it waits a while.
void await_leader(SharedClient& shared, const TopicPartition& partition) {
  SharedClient::Locked client = shared.lock();
  const Instant deadline = monotonic_now() + kElectionMax;
  while (true) {
    const ClientPartition* known = client->metadata().find(partition);
    if (known != nullptr && known->leader != kNoBroker) return;
    if (client.await_turn(deadline)) continue;
    throw CommandError("partition " + partition.text() + " has no leader; `ottla topic describe " + partition.topic +
                       "` shows why. Use --partition to read one that has a leader");
  }
}

PositionRange wanted_range(const ConsumeOptions& options) {
  if (options.offsets.empty()) return {read_position("--start", options.start), read_position("--end", options.end)};
  const PositionRange range = read_offset_options(options.offsets);
  if (range.end && options.follow)
    throw UsageError("--offset specifies an end, which cannot be combined with --follow");
  // kcat and rpk wait for new records by default.
  if (range.start == admin::OffsetSpec(kOffsetLatest) && range.shift == 0 && !options.follow)
    throw UsageError("--offset begins at the end, where there are no records yet; add --follow to wait for them");
  return range;
}

Partitions find_partitions(SharedClient& client, const ConsumeOptions& options) {
  const size_t count = count_partitions(client, options.topic);
  for (const int32_t index : options.partitions) {
    if (index >= 0 && static_cast<size_t>(index) < count) continue;
    throw CommandError("topic " + options.topic + " has no partition " + std::to_string(index) + "; it has " +
                       std::to_string(count) + ", numbered from 0");
  }
  const PositionRange range = wanted_range(options);
  Partitions found;
  for (size_t i = 0; i < count; ++i) {
    const TopicPartition partition{options.topic, PartitionIndex(static_cast<int32_t>(i))};
    if (!options.partitions.empty() && std::ranges::count(options.partitions, partition.partition.value()) == 0)
      continue;
    await_leader(client, partition);
    Bounds& bounds = found[partition];
    bounds = {find_offset(client, partition, kOffsetEarliest), find_offset(client, partition, kOffsetLatest)};
    if (range.end) bounds.end = resolve_offset(client, partition, *range.end, bounds);
    if (!range.start) continue;
    const Offset start = resolve_offset(client, partition, *range.start, bounds);
    bounds.first = start + std::clamp(range.shift, bounds.first - start, bounds.end - start);
  }
  return found;
}

template <class Reader, class Poll>
PollOutcome poll_briefly(Reader& reader, Poll poll) {
  if (is_interrupted()) return PollOutcome::end;
  return expect_ok(await_records(reader, kPollInterval, poll));
}

// Returns false at the end.
bool read_next(RecordReader& reader, RecordColumns& records) {
  while (true) {
    const PollOutcome outcome = poll_briefly(reader, [&] { return reader.poll(records); });
    if (outcome != PollOutcome::none_yet) return outcome == PollOutcome::records;
  }
}

struct OutputLine {
  int64_t timestamp;
  TopicPartition partition;
  int64_t offset;
  RecordPrinter::Line line;
  friend bool operator<(const OutputLine& a, const OutputLine& b) {
    return std::tie(a.timestamp, a.partition, a.offset) < std::tie(b.timestamp, b.partition, b.offset);
  }
};

// Prints the last records. It begins near the end, and earlier if too many of the offsets there have no record.
void print_last(const std::shared_ptr<SharedClient>& client, const ClientSettings& settings,
                const ConsumeOptions& options, const Partitions& partitions, RecordPrinter& printer) {
  std::vector<OutputLine> lines;
  bool is_all = false;
  for (int64_t window = static_cast<int64_t>(options.last); lines.size() < options.last && !is_all; window *= 8) {
    lines.clear();
    is_all = true;
    RecordReader reader(client, settings);
    for (const auto& [partition, bounds] : partitions) {
      const Offset start = std::max(bounds.first, Offset(bounds.end.value() - window));
      is_all &= start == bounds.first;
      reader.add(partition, start, bounds.end);
    }
    for (RecordColumns records; read_next(reader, records);) {
      for (size_t i = 0; i < records.size(); ++i) {
        lines.push_back({records.timestamps[i], records.partition, records.offsets[i], printer.line_of(records, i)});
      }
    }
  }
  std::sort(lines.begin(), lines.end());
  const size_t skipped = lines.size() - std::min(lines.size(), options.last);
  for (size_t i = skipped; i < lines.size(); ++i) printer.print(lines[i].line);
  (void)std::fflush(stdout);
}

// Waits until the reader of the output has taken all of it. Returns false if the reader leaves before that or within
// `delay` after it, or if the wait is interrupted.
bool await_output_taken(Duration delay) {
  while (unread_output_size() > 0) {
    const bool gives_up = is_interrupted();
    if (is_output_closed(gives_up ? kAckDelay : kPipeCheckInterval) || gives_up) break;
  }
  return unread_output_size() == 0 && (delay == Duration() || !is_output_closed(delay));
}

// For a pipe, the records that count as processed are those of the first `processed_size` bytes. Printing continues
// while they wait for their acknowledgement. At the end, all printed records count as processed.
void print_and_acknowledge(GroupReader& reader, RecordPrinter& printer) {
  const bool is_piped = is_output_piped();
  RecordSlice records;
  uint64_t processed_size = 0;
  Instant ack_at = Instant::never();
  const auto poll = [&] {
    auto outcome = reader.poll(printer.left(), records);
    if (!outcome.ok()) reader.advance();
    return outcome;
  };
  while (true) {
    const PollOutcome outcome = poll_briefly(reader, poll);
    if (outcome == PollOutcome::records) printer.print(*records.columns, records.first, records.count);
    if (outcome == PollOutcome::end || printer.left() == 0) return reader.advance();
    if (!is_piped) {
      reader.advance();
      reader.ack_processed();
      continue;
    }
    const Instant now = monotonic_now();
    if (is_output_closed()) throw OutputError();
    if (now >= ack_at) reader.ack_processed();
    if (!reader.has_processed()) {
      reader.advance();
      processed_size = printer.printed_size();
      ack_at = Instant::never();
    }
    if (unread_output_size() <= printer.printed_size() - processed_size)
      ack_at = std::min(ack_at, monotonic_now() + kAckDelay);
  }
}

void consume_as_group(const std::shared_ptr<SharedClient>& client, const ClientSettings& settings,
                      const ConsumeOptions& options, RecordPrinter& printer) {
  (void)count_partitions(*client, options.topic);  // throws if there is no such topic
  const auto warn = [](LogLevel, const std::string& line) { print_warning(line); };
  GroupReader reader(client, settings,
                     {.group = options.group,
                      .topics = {options.topic},
                      .is_unbounded = options.follow,
                      .log = std::make_shared<CallbackSink>(warn, LogLevel::warn)});
  (void)std::signal(SIGPIPE, SIG_IGN);
  try {
    print_and_acknowledge(reader, printer);
    // With --max-messages, the reader may know the number, and leave after the last record.
    if (!reader.has_processed() || await_output_taken(printer.left() == 0 ? Duration() : kAckDelay)) {
      reader.ack_processed();
    } else if (is_output_closed()) {
      throw OutputError();
    }
  } catch (const CommandError&) {
    if (reader.has_processed() && await_output_taken(kAckDelay)) reader.ack_processed();
    (void)await_close(reader, kRequestTimeout);  // otherwise it keeps its partitions until its session times out
    throw;
  }
  expect_ok(await_close(reader, kRequestTimeout));
}

void consume_ranges(const std::shared_ptr<SharedClient>& client, const ClientSettings& settings,
                    const ConsumeOptions& options, RecordPrinter& printer) {
  const Partitions partitions = find_partitions(*client, options);
  if (options.last > 0) {
    print_last(client, settings, options, partitions, printer);
    if (!options.follow) return;
  }
  RecordReader reader(client, settings);
  for (const auto& [partition, bounds] : partitions) {
    reader.add(partition, options.last > 0 ? bounds.end : bounds.first,
               options.follow ? std::nullopt : std::optional(bounds.end));
  }
  RecordColumns records;
  while (printer.left() > 0 && read_next(reader, records)) printer.print(records, 0, records.size());
}

void consume(ConsumeOptions& options, bool may_join) {
  const ClientSettings settings = read_client_settings(options.client);
  if (options.group.empty() && may_join) options.group = settings.default_group();
  const std::shared_ptr<SharedClient> client = connect_to_cluster(settings);
  RecordPrinter printer(options, settings, client);
  try {
    (options.group.empty() ? consume_ranges : consume_as_group)(client, settings, options, printer);
  } catch (const OutputError&) {
    // A closed pipe ends it quietly, like any program in a pipeline.
    if (is_output_closed() && std::signal(SIGPIPE, SIG_DFL) != SIG_ERR) (void)std::raise(SIGPIPE);
    throw;
  }
  (void)std::fflush(stdout);
  printer.throw_if_any_was_bad();
}

}  // namespace

void add_consume_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("consume", "Prints the records of a topic, one per line.");
  const auto options = std::make_shared<ConsumeOptions>();
  command->add_option(kTopicArgument, options->topic, "The topic.")->required();
  CLI::Option* follow = command->add_flag("-f,--follow", options->follow, "Keep printing new records.");
  CLI::Option* last = command->add_option("--last", options->last, "Print only this many of the newest records.");
  command->add_option("-n,--max-messages", options->count_max, "Stop after this many records.")
      ->check(CLI::Range(1, INT32_MAX))
      ->excludes(last);
  CLI::Option* partition =
      command->add_option("-p,--partition", options->partitions, "Only these partitions, such as 0,1.");
  partition->delimiter(',')->allow_extra_args(false);
  CLI::Option* start =
      command->add_option("--start", options->start, std::string("Where to start: ") + admin::kOffsetSpecHelp)
          ->excludes(last);
  CLI::Option* end = command->add_option("--end", options->end, "Where to stop, in the same format.")->excludes(follow);
  CLI::Option* offset = command->add_option("-o,--offset", options->offsets,
                                            std::string("Where to read in each partition: ") + kOffsetOptionHelp);
  offset->allow_extra_args(false)->excludes(last)->excludes(start)->excludes(end);
  command
      ->add_flag("--from-beginning", options->from_beginning,
                 "Start at the earliest record, unless the group has an offset. This is the default.")
      ->excludes(last)
      ->excludes(start)
      ->excludes(offset);
  CLI::Option* group =
      command->add_option("-g,--group", options->group, "Read as a member of this group, and commit its offsets.");
  const std::vector<CLI::Option*> ranges{last, partition, start, end, offset};
  for (CLI::Option* other : ranges) group->excludes(other);
  CLI::Option* keys = command->add_flag("--keys", options->keys, "Print the key and a tab before each value.");
  CLI::Option* separator = command->add_option("-K,--key-separator", options->key_separator,
                                               "Print the key and this separator before each value.");
  CLI::Option* json = command->add_flag(
      "--json", options->json, "Print each record as an object, with its partition, offset, key and other fields.");
  CLI::Option* format = command->add_option_function<std::string>(
      "--format", [options](const std::string& text) { options->format.emplace(text); },
      std::string("Print each record in a format such as `%o %k %s\\n`: ") + kFormatHelp);
  format->excludes(keys)->excludes(separator)->excludes(json);
  command->add_flag("--raw", options->raw, "Print raw bytes, even if the topic's schema could decode them.");
  add_client_options(*command, options->client);
  command->callback([options, separator, ranges] {
    options->keys |= separator->count() > 0;
    options->key_separator = unescape("--key-separator", options->key_separator);
    if (options->from_beginning) options->client.settings.emplace_back("auto.offset.reset=earliest");
    consume(*options, std::ranges::none_of(ranges, [](const CLI::Option* range) { return range->count() > 0; }));
  });
}

void add_audit_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("audit", "Prints the audit log: who changed what, one JSON line per entry.");
  const auto options = std::make_shared<ConsumeOptions>();
  options->topic = kAuditTopic;
  options->last = 1000;
  options->raw = true;
  command->add_option("--last", options->last,
                      "Print this many of the newest entries, or 0 for all. Defaults to 1000.");
  CLI::Option* follow = command->add_flag("-f,--follow", options->follow, "Keep printing new entries.");
  command->add_option("--start", options->start, "Where to start, such as -2h or a date.");
  command->add_option("--end", options->end, "Where to stop, in the same format.")->excludes(follow);
  command->add_flag_callback(
      "--changes", [options] { options->partitions.push_back(0); }, "Only changes that took effect, or may have.");
  add_client_options(*command, options->client);
  command->callback([options] { consume(*options, /*may_join=*/false); });
}

}  // namespace ottla::cli
