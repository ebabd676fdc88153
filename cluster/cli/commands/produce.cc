// ottla produce: writes the lines of a file, or of standard input, to a topic.
//
//   echo hello | ottla produce greetings
//   ottla produce orders --key-separator ';' orders.csv
//   echo tea | ottla produce orders -p 2 -k ann -H source=shell
//   ottla consume orders --json | ottla produce copy --json
//
// If the topic has a subject, keys or values are JSON, and are encoded by its latest version.
#include <sys/stat.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/progress_bar.h"
#include "cluster/cli/record_client.h"
#include "cluster/cli/record_format.h"
#include "cluster/cli/topic_schemas.h"
#include "cluster/clients/records/message_json.h"
#include "cluster/clients/records/record_writer.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

constexpr size_t kInFlightMax = 1'000'000;
constexpr off_t kLongFileSize = 1 << 20;
constexpr Duration kWarnAfter = Duration::from_s(5);  // an election takes less
constexpr Duration kTimeoutWhenInterrupted = Duration::from_s(2);

struct ProduceOptions {
  RecordClientOptions client;
  std::string topic;
  std::string file;
  std::string key_separator;
  std::optional<std::string> key;
  std::vector<std::string> headers;
  int32_t partition = -1;  // -1: the key chooses it
  std::string message;
  bool json = false;
  bool raw = false;
  bool tombstones = false;
};

struct InputRecord {
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  std::optional<Timestamp> timestamp;
};

// The names and values of an object, or the items of an array, as they are written but without white space. `json` must
// be valid. The parser would turn long numbers into doubles.
std::vector<std::string> parts_of(std::string_view json) {
  std::vector<std::string> parts;
  std::string part;
  int depth = 0;
  bool in_string = false;
  for (size_t at = 0; at < json.size(); ++at) {
    const char character = json[at];
    if (in_string || character == '"') {
      part += character;
      if (character == '\\') part += json[++at];
      if (character == '"') in_string = !in_string;
      continue;
    }
    if (character == '}' || character == ']') --depth;
    if (depth == 0 || (depth == 1 && (character == ',' || character == ':'))) {
      if (!part.empty()) parts.push_back(std::exchange(part, {}));
    } else if (character > ' ') {
      part += character;
    }
    if (character == '{' || character == '[') ++depth;
  }
  return parts;
}

// The members of an object, each as JSON. One that is not known would be lost, so it is an error.
using JsonMembers = std::map<std::string, std::string>;
JsonMembers members_of(std::string_view object, std::initializer_list<std::string_view> known) {
  JsonMembers members;
  std::vector<std::string> parts = parts_of(object);
  for (size_t at = 0; at < parts.size(); at += 2) {
    const auto name = parse_json_or_throw(parts[at]).get<std::string>();
    if (std::ranges::find(known, name) == known.end()) {
      throw BadJson("has the unknown member " + parts[at] + "; put the data to store in \"value\"");
    }
    members[name] = std::move(parts[at + 1]);
  }
  return members;
}

// The text under `name`, or the bytes in base64 under `name`_bytes, as `ottla consume --json` prints them.
std::optional<std::string> read_cell(const JsonMembers& object, const std::string& name) {
  if (const auto bytes = object.find(name + "_bytes"); bytes != object.end()) {
    const nlohmann::json text = parse_json_or_throw(bytes->second);
    const auto decoded = text.is_string() ? base64_decode(text.get<std::string>()) : std::nullopt;
    if (!decoded) throw BadJson(name + "_bytes: must be base64");
    return std::string(decoded->view().text());
  }
  const auto text = object.find(name);
  if (text == object.end() || text->second == "null") return std::nullopt;
  return text->second.starts_with('"') ? parse_json_or_throw(text->second).get<std::string>() : text->second;
}

std::optional<Timestamp> read_timestamp(const JsonMembers& object) {
  const auto text = object.find("timestamp");
  if (text == object.end() || text->second == "null") return std::nullopt;
  const auto ms = read_integer(text->second);
  if (!ms || *ms < 0) throw BadJson("timestamp: must be milliseconds since 1970, not " + text->second);
  return Timestamp::from_ms(*ms);
}

// Makes the keys of records, or their values: by the latest version of the topic's subject, if it has one.
class CellEncoder {
 public:
  CellEncoder(const ProduceOptions& options, const ClientSettings& settings,
              const std::shared_ptr<SharedClient>& client, bool of_keys)
      : name_(of_keys ? "key" : "value"),
        header_(of_keys ? kKeySchemaHeader : kValueSchemaHeader),
        subject_(options.topic + "-" + name_),
        message_(of_keys ? "" : options.message) {
    const bool is_needed = !options.raw && (!of_keys || options.json || options.key || !options.key_separator.empty());
    if (is_needed) schema_ = TopicSubject(settings, client, options.topic, of_keys).latest();
    if (message_.empty()) return;
    if (schema_ == nullptr || schema_->definition.type != SchemaType::protobuf) {
      throw CommandError("--message needs a Protobuf schema in the subject " + subject_);
    }
    expect_ok(schema_->codec->data_type(message_), "--message: ");
  }

  // --message overrides the message that the line names.
  std::string from_text(std::string text, const std::string& message = "") {
    if (schema_ == nullptr) return text;
    buffer_.clear();
    const auto encoded = serialize(*schema_, message_.empty() ? message : message_, text, buffer_);
    if (encoded.ok()) return std::string(buffer_.view().text());
    throw BadJson("the " + name_ + " does not match version " + std::to_string(schema_->version) + " of subject " +
                  subject_ + ": " + encoded.error().text);
  }

  // From an object as `ottla consume --json` prints it.
  std::optional<std::string> from_object(const JsonMembers& object) {
    const bool was_decoded = object.contains(name_ + "_schema_id");
    if (schema_ == nullptr && was_decoded) {
      throw BadJson("the " + name_ + " was decoded by a schema, and would be stored as text; register the subject " +
                    subject_ + ", or copy the bytes with --raw in both commands");
    }
    if (schema_ == nullptr) return read_cell(object, name_);
    if (object.contains(name_ + "_bytes")) {
      throw BadJson(name_ + "_bytes would bypass the subject " + subject_ + "; --raw stores bytes as they are");
    }
    const auto text = object.find(name_);
    if (text == object.end() || (text->second == "null" && !was_decoded)) return std::nullopt;
    return from_text(text->second, read_cell(object, name_ + "_message").value_or(""));
  }

  // Whether a header names the schema of the input. It would override the id in front of the encoded bytes.
  [[nodiscard]] bool replaces(std::string_view header) const { return schema_ != nullptr && header == header_; }

 private:
  const std::string name_;
  const std::string_view header_;
  const std::string subject_;
  const std::string message_;
  ClientSchemaPtr schema_;
  BytesBuffer buffer_;
};

InputRecord read_record(const ProduceOptions& options, CellEncoder& keys, CellEncoder& values, std::string line) {
  InputRecord record;
  if (options.json) {
    if (!parse_json_or_throw(line).is_object()) throw BadJson("must be an object with key and value");
    const JsonMembers object =
        members_of(line, {"partition", "offset", "timestamp", "key", "key_bytes", "key_schema_id", "key_message",
                          "value", "value_bytes", "value_schema_id", "value_message", "headers"});
    record.key = keys.from_object(object);
    record.value = values.from_object(object);
    record.timestamp = read_timestamp(object);
    const std::string headers = read_cell(object, "headers") ? object.at("headers") : "[]";
    if (!headers.starts_with('[')) throw BadJson("headers: must be an array");
    for (const std::string& text : parts_of(headers)) {
      if (!text.starts_with('{')) throw BadJson("headers: each must be an object with name and value");
      const JsonMembers header = members_of(text, {"name", "value", "value_bytes"});
      const std::string name = read_cell(header, "name").value_or("");
      if (!keys.replaces(name) && !values.replaces(name)) record.headers.emplace_back(name, read_cell(header, "value"));
    }
    return record;
  }
  if (options.key) record.key = keys.from_text(*options.key);
  if (!options.key_separator.empty()) {
    const size_t end = line.find(options.key_separator);
    if (end == line.npos) throw BadJson("has no \"" + options.key_separator + "\" between key and value");
    if (end > 0 || !options.tombstones) record.key = keys.from_text(line.substr(0, end));
    line.erase(0, end + options.key_separator.size());
  }
  if (!line.empty() || !options.tombstones) record.value = values.from_text(std::move(line));
  return record;
}

// kcat has name=value, or only a name for a null value. rpk has name:value.
HeaderView read_header_option(std::string_view text) {
  const size_t end = text.find_first_of("=:");
  if (end == text.npos) return {BytesView::of(text), std::nullopt};
  if (text[end] == ':' && text.find('=') != text.npos) {
    throw UsageError(
        "--header " + std::string(text.substr(0, end)) +
        ":...: the name could end at either : or =; write name=value, or use --json for a name with a colon");
  }
  return {BytesView::of(text.substr(0, end)), BytesView::of(text.substr(end + 1))};
}

// What has become of the lines that were sent. Lines after a failed one are on their way already, and may be stored.
struct LineResults {
  uint64_t sent_count = 0;
  uint64_t stored_count = 0;
  uint64_t failed_count = 0;
  uint64_t first_failed = 0;
  std::string failure;
  uint64_t later_in_doubt_count = 0;
  bool is_first_in_doubt = false;

  [[nodiscard]] uint64_t in_flight() const { return sent_count - stored_count - failed_count; }

  // Takes the results that are there. Returns false if there are none.
  bool take(EventQueue& queue, Instant deadline) {
    Events events;
    if (!queue.take(events, deadline)) return false;
    for (size_t i = 0; i < events.tags.size(); ++i) {
      ++(events.codes[i] == 0 ? stored_count : failed_count);
      if (events.codes[i] == 0) continue;
      bool is_in_doubt = events.may_be_stored(i);
      if (failed_count == 1 || events.tags[i] < first_failed) {
        first_failed = events.tags[i];
        failure = std::string(error_name(static_cast<ErrorCode>(events.codes[i]))) + ": " + events.text(i);
        std::swap(is_first_in_doubt, is_in_doubt);
      }
      if (is_in_doubt) ++later_in_doubt_count;
    }
    return true;
  }

  void throw_if_failed() const {
    if (failed_count == 0) return;
    std::string text = "line " + std::to_string(first_failed) +
                       (is_first_in_doubt ? " may be stored: " : " was not stored: ") + failure;
    if (sent_count > first_failed) {
      text += "\nOf the later lines up to line " + std::to_string(sent_count) + ", " +
              std::to_string(stored_count - (first_failed - 1)) + " are stored, " +
              std::to_string(later_in_doubt_count) + " may be stored, and " +
              std::to_string(failed_count - 1 - later_in_doubt_count) + " are not. No line after those was sent.";
    }
    throw CommandError(text);
  }
};

// Returns when all records are stored. After an interruption it does not wait for ever, since the broker may never
// respond.
void finish(RecordWriter& writer, EventQueue& queue, LineResults& results, const std::string& topic) {
  writer.flush();
  Instant give_up = Instant::never();
  Instant warn_at = monotonic_now() + kWarnAfter;
  while (results.in_flight() > 0) {
    if (results.take(queue, monotonic_now() + Duration::from_ms(200))) warn_at = monotonic_now() + kWarnAfter;
    if (monotonic_now() >= warn_at) {
      warn_at = Instant::never();
      print_warning(writer.with_last_error(
          "the cluster is not accepting the records, retrying; `ottla topic describe " + topic + "` shows why"));
    }
    if (!is_interrupted()) continue;
    if (give_up == Instant::never()) give_up = monotonic_now() + kTimeoutWhenInterrupted;
    if (results.in_flight() > 0 && monotonic_now() >= give_up) {
      const uint64_t count =
          results.failed_count > 0 ? results.sent_count - results.first_failed + 1 : results.in_flight();
      throw CommandError(writer.with_last_error("interrupted; the last " + std::to_string(count) +
                                                " records may not have been stored"));
    }
  }
  results.throw_if_failed();
}

// The size of a file that deserves a progress bar, because it is long and somebody watches. Otherwise 0.
uint64_t watched_size(FILE* file) {
  struct stat status{};
  if (::isatty(STDERR_FILENO) == 0 || ::fstat(::fileno(file), &status) != 0) return 0;
  return status.st_size < kLongFileSize ? 0 : static_cast<uint64_t>(status.st_size);
}

void produce(const ProduceOptions& options) {
  std::vector<HeaderView> common_headers;
  for (const std::string& header : options.headers) common_headers.push_back(read_header_option(header));
  const auto partition = options.partition < 0 ? std::nullopt : std::optional(PartitionIndex(options.partition));
  const ClientSettings settings = read_client_settings(options.client);
  const std::unique_ptr<FILE, int (*)(FILE*)> file(
      options.file.empty() ? stdin : std::fopen(options.file.c_str(), "re"), std::fclose);
  if (file == nullptr) {
    throw CommandError("cannot open " + options.file + ": " + std::strerror(errno) +
                       "; the records come from a file or from standard input");
  }
  const std::shared_ptr<SharedClient> client = connect_to_cluster(settings);
  CellEncoder values(options, settings, client, false);
  CellEncoder keys(options, settings, client, true);
  const auto queue = std::make_shared<EventQueue>(kInFlightMax);
  RecordWriter writer(client, settings, queue);

  const uint64_t whole_size = watched_size(file.get());
  ProgressBar bar(stderr, "written", whole_size);
  uint64_t read_size = 0;
  LineResults results;
  uint64_t number = 0;
  char* buffer = nullptr;
  size_t capacity = 0;
  const auto free_buffer = [](char** held) { std::free(*held); };
  const std::unique_ptr<char*, decltype(free_buffer)> held(&buffer, free_buffer);
  ssize_t size = 0;
  while (!is_interrupted() && results.failed_count == 0 && (size = ::getline(&buffer, &capacity, file.get())) >= 0) {
    ++number;
    read_size += static_cast<uint64_t>(size);
    if (read_size < whole_size) bar.show(read_size, number, read_size);
    if (size > 0 && buffer[size - 1] == '\n') --size;
    try {
      const InputRecord record = read_record(options, keys, values, {buffer, static_cast<size_t>(size)});
      const auto view = [](const std::optional<std::string>& text) {
        return text ? std::optional(BytesView::of(*text)) : std::nullopt;
      };
      std::vector<HeaderView> headers;
      for (const auto& [name, value] : record.headers) headers.push_back({BytesView::of(name), view(value)});
      headers.insert(headers.end(), common_headers.begin(), common_headers.end());
      const RecordToAppend made{.timestamp = record.timestamp.value_or(wall_now()),
                                .key = view(record.key),
                                .value = view(record.value),
                                .headers = headers};
      const auto sent = writer.send(options.topic, partition, made, number, settings.block_max());
      if (!sent.ok()) throw BadJson(sent.error().text);
    } catch (const BadJson& error) {
      finish(writer, *queue, results, options.topic);  // the lines before it are good
      throw CommandError("line " + std::to_string(number) + ": " + error.what());
    }
    ++results.sent_count;
    results.take(*queue, Instant());
  }
  if (std::ferror(file.get()) != 0 && !is_interrupted())
    throw CommandError("cannot read the input: " + std::string(std::strerror(errno)));
  finish(writer, *queue, results, options.topic);
  if (whole_size > 0 && !is_interrupted()) bar.show(whole_size, number, read_size);
}

}  // namespace

void add_produce_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("produce", "Writes the lines of a file, or of standard input, to a topic.");
  const auto options = std::make_shared<ProduceOptions>();
  command->add_option(kTopicArgument, options->topic, "The topic.")->required();
  command->add_option("FILE", options->file, "The file. Defaults to standard input.");
  CLI::Option* json = command->add_flag(
      "--json", options->json,
      "Read each line as an object in the format of `ottla consume --json`. Its partition and offset are ignored.");
  CLI::Option* separator = command->add_option("-K,--key-separator", options->key_separator,
                                               "The separator between a line's key and value, such as : or `\\t`.");
  separator->excludes(json);
  command
      ->add_option_function<std::string>(
          "-k,--key", [options](const std::string& key) { options->key = key; }, "The key for all records.")
      ->excludes(json)
      ->excludes(separator);
  command->add_option("-H,--header", options->headers, "A header for all records, as name=value or name:value.")
      ->allow_extra_args(false);
  command
      ->add_option("-p,--partition", options->partition,
                   "The partition. By default, or with -1, it is chosen by the key.")
      ->check(CLI::Range(-1, INT32_MAX));
  command->add_flag("-Z,--tombstone", options->tombstones, "Store an empty value or key as null.")->excludes(json);
  CLI::Option* raw =
      command->add_flag("--raw", options->raw, "Store the bytes unchanged, even if the topic has a schema.");
  command
      ->add_option("--message", options->message,
                   "The full name of the Protobuf message for values. Defaults to the first message.")
      ->excludes(raw);
  add_client_options(*command, options->client);
  command->callback([options] {
    options->key_separator = unescape("--key-separator", options->key_separator);
    produce(*options);
  });
}

}  // namespace ottla::cli
