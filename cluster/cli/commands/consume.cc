// ottla consume: prints the records of a topic.
//
//   ottla consume orders              all that are there now, a line for each
//   ottla consume orders -f           and new ones as they arrive
//   ottla consume orders -n 10        the last ten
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
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/admin/offset_spec.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/record_client.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/topic_schemas.h"
#include "cluster/client/group_reader.h"
#include "cluster/client/record_reader.h"
#include "cluster/embedded/callback_sink.h"
#include "core/base/json_writer.h"
#include "core/base/utf8.h"
#include "core/model/topic_name.h"
#include "core/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr Duration kRequestTimeout = Duration::from_s(30);
constexpr Duration kElectionMax = Duration::from_s(5);
constexpr Duration kPollInterval = Duration::from_ms(100);  // how long it may take until an interruption is noticed

struct ConsumeOptions {
  RecordClientOptions client;
  std::string topic;
  std::string group;
  std::optional<int32_t> partition;
  size_t last = 0;
  std::string start = "earliest";
  std::string end = "latest";
  bool follow = false;
  bool keys = false;
  bool json = false;
  bool raw = false;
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
      : options_(options) {
    keep_piped_output_exact();
    if (options.raw) return;
    values_.emplace(settings, client, options.topic, false);
    if (options.keys || options.json) keys_.emplace(settings, client, options.topic, true);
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
                            " does not decode: " + cell->error);
    }
    if (options_.json) {
      write_object(records, index, key, value, line.text);
      return line;
    }
    if (options_.keys) line.text.append(key.bytes.value_or("")).append("\t");
    line.text.append(value.bytes.value_or(""));
    return line;
  }

  void print(const Line& line) {
    (void)std::fwrite(line.text.data(), 1, line.text.size(), stdout);
    (void)std::fputc('\n', stdout);
    if (line.errors.empty()) return;
    ++bad_count_;
    (void)std::fflush(stdout);
    for (const std::string& error : line.errors) (void)std::fprintf(stderr, "ottla: %s\n", printable(error).c_str());
  }

  void print(const RecordColumns& records, size_t first, size_t count) {
    // Only these can get records that were written after the start.
    if (options_.follow || !options_.group.empty()) {
      if (keys_) keys_->forget_misses();
      if (values_) values_->forget_misses();
    }
    for (size_t i = first; i < first + count; ++i) print(line_of(records, i));
    if (std::fflush(stdout) != 0) throw CommandError("cannot write the output");
  }

  void throw_if_any_was_bad() const {
    if (bad_count_ > 0) throw CommandError("printed " + count_text(bad_count_, "record") + " without decoding");
  }

 private:
  using Cell = TopicDecoder::Cell;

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
  const auto found = ottla::find_offset(client, partition, at, monotonic_now() + kRequestTimeout);
  if (!found.ok()) throw CommandError(found.error().text);
  return *found;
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
      throw CommandError(topic == kAuditTopic
                             ? "the audit log has no entries; the setting ottla.audit.enable turns it on"
                             : "there is no topic " + topic);
    }
    if (known != nullptr && known->error != ErrorCode::none && !is_retriable(known->error)) {
      throw CommandError("topic " + topic + ": " + std::string(error_info(known->error).description));
    }
    if (!client.await_turn(deadline)) throw CommandError("the cluster does not return the leaders of topic " + topic);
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
                       "` says why, and --partition reads one that has a leader");
  }
}

Partitions find_partitions(SharedClient& client, const ConsumeOptions& options) {
  const size_t count = count_partitions(client, options.topic);
  if (options.partition && (*options.partition < 0 || static_cast<size_t>(*options.partition) >= count)) {
    throw CommandError("topic " + options.topic + " has no partition " + std::to_string(*options.partition) +
                       "; it has " + std::to_string(count) + ", counted from 0");
  }
  const admin::OffsetSpec start = admin::parse_offset_spec("--start", options.start);
  const admin::OffsetSpec end = admin::parse_offset_spec("--end", options.end);
  Partitions found;
  for (size_t i = 0; i < count; ++i) {
    const TopicPartition partition{options.topic, PartitionIndex(static_cast<int32_t>(i))};
    if (options.partition && *options.partition != partition.partition.value()) continue;
    await_leader(client, partition);
    Bounds& bounds = found[partition];
    bounds = {find_offset(client, partition, kOffsetEarliest), find_offset(client, partition, kOffsetLatest)};
    bounds.end = resolve_offset(client, partition, end, bounds);
    bounds.first = resolve_offset(client, partition, start, bounds);
  }
  return found;
}

template <class Reader, class Poll, class Take>
void poll_until_end(Reader& reader, Poll poll, Take take) {
  while (!is_interrupted()) {
    const auto outcome = await_records(reader, kPollInterval, poll);
    if (!outcome.ok()) throw CommandError(outcome.error().text);
    if (*outcome == PollOutcome::end) return;
    if (*outcome == PollOutcome::records) take();
  }
}

template <class Take>
void read_all(RecordReader& reader, Take take) {
  RecordColumns records;
  poll_until_end(reader, [&] { return reader.poll(records); }, [&] { take(records); });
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
    read_all(reader, [&](const RecordColumns& records) {
      for (size_t i = 0; i < records.size(); ++i) {
        lines.push_back({records.timestamps[i], records.partition, records.offsets[i], printer.line_of(records, i)});
      }
    });
  }
  std::sort(lines.begin(), lines.end());
  const size_t skipped = lines.size() - std::min(lines.size(), options.last);
  for (size_t i = skipped; i < lines.size(); ++i) printer.print(lines[i].line);
}

void consume_as_group(const std::shared_ptr<SharedClient>& client, const ClientSettings& settings,
                      const ConsumeOptions& options, RecordPrinter& printer) {
  (void)count_partitions(*client, options.topic);  // throws if there is no such topic
  const auto warn = [](LogLevel, const std::string& line) {
    (void)std::fprintf(stderr, "ottla: %s\n", printable(line).c_str());
  };
  GroupReader reader(client, settings,
                     {.group = options.group,
                      .topics = {options.topic},
                      .is_unbounded = options.follow,
                      .log = std::make_shared<CallbackSink>(warn, LogLevel::warn)});
  RecordSlice records;
  const auto print = [&] {
    printer.print(*records.columns, records.first, records.count);
    reader.advance();
    reader.ack_processed();
  };
  poll_until_end(reader, [&] { return reader.poll(SIZE_MAX, records); }, print);
  const auto closed = await_close(reader, kRequestTimeout);
  if (!closed.ok()) throw CommandError(closed.error().text);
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
  read_all(reader, [&](const RecordColumns& records) { printer.print(records, 0, records.size()); });
}

void consume(const ConsumeOptions& options) {
  const ClientSettings settings = read_client_settings(options.client);
  const std::shared_ptr<SharedClient> client = connect_to_cluster(settings);
  RecordPrinter printer(options, settings, client);
  (options.group.empty() ? consume_ranges : consume_as_group)(client, settings, options, printer);
  (void)std::fflush(stdout);
  printer.throw_if_any_was_bad();
}

}  // namespace

void add_consume_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("consume", "Print the records of a topic, a line for each.");
  const auto options = std::make_shared<ConsumeOptions>();
  command->add_option("TOPIC", options->topic, "the topic")->required();
  CLI::Option* follow = command->add_flag("-f,--follow", options->follow, "keep printing new records");
  CLI::Option* last = command->add_option("-n,--last", options->last, "only this number of records, the newest ones");
  CLI::Option* partition = command->add_option("--partition", options->partition, "only this partition");
  CLI::Option* start =
      command->add_option("--start", options->start, std::string("where to begin: ") + admin::kOffsetSpecHelp)
          ->excludes(last);
  CLI::Option* end = command->add_option("--end", options->end, "where to stop, in the same format")->excludes(follow);
  command->add_option("--group", options->group, "read as a member of this group, and commit its offsets")
      ->excludes(last)
      ->excludes(partition)
      ->excludes(start)
      ->excludes(end);
  command->add_flag("--keys", options->keys, "print the key and a tab before each value");
  command->add_flag("--json", options->json,
                    "print an object for each record, with partition, offset, key and the rest");
  command->add_flag("--raw", options->raw, "print the bytes, also of records that the topic's schema would decode");
  add_client_options(*command, options->client);
  command->callback([options] { consume(*options); });
}

void add_audit_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("audit", "Print the audit log: who changed what, a line of JSON for each.");
  const auto options = std::make_shared<ConsumeOptions>();
  options->topic = kAuditTopic;
  options->last = 1000;
  options->raw = true;
  command->add_option("-n,--last", options->last, "the number of entries, the newest ones; 1000 by default, 0 for all");
  CLI::Option* follow = command->add_flag("-f,--follow", options->follow, "keep printing new entries");
  command->add_option("--start", options->start, "where to begin, such as -2h or a date");
  command->add_option("--end", options->end, "where to stop, in the same format")->excludes(follow);
  command->add_flag_callback(
      "--changes", [options] { options->partition = 0; }, "only changes that have or may have taken effect");
  add_client_options(*command, options->client);
  command->callback([options] { consume(*options); });
}

}  // namespace ottla::cli
