// What `ottla log dump` prints about one file: a line for each entry in it, and each problem.
//
//   DumpLine line = dump.line("batch");
//   line.number("position", position), line.boolean("crcValid", valid);
//   dump.print(std::move(line));
//
// The text output has the most important members in a table (dump_table.h). With --json a line is an object with all of
// them, which begins with the members "file" and "type". Names are camelCase, as in Kafka's tools.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/cli/dump/dump_table.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/time.h"
#include "core/foundation/io/io_error.h"
#include "core/protocol/record/record_iterator.h"
#include "core/storage/log/log_error.h"

namespace ottla::cli {

struct DumpOptions {
  bool records = false;  // also print what is inside batches and summaries
  bool json = false;
};

class DumpLine {
 public:
  void number(std::string_view name, int64_t value);
  void boolean(std::string_view name, bool value);
  void text(std::string_view name, std::string_view value);
  // JSON gets milliseconds since 1970. Tables get the date and the time, in UTC.
  void time(std::string_view name, Timestamp at);
  // JSON gets base64 or null. Tables get the text in quotes, or 0x and hexadecimal if it is not text.
  void bytes(std::string_view name, std::optional<BytesView> value);
  void headers(std::string_view name, HeadersView headers);

 private:
  friend class FileDump;
  DumpLine(std::string_view file, std::string_view type, bool json);
  void add(std::string_view name, std::string text) { members_.emplace_back(name, std::move(text)); }

  std::string type_;
  DumpTable::Members members_;        // for the table
  std::unique_ptr<std::string> out_;  // on the heap, since the writer keeps its address
  std::unique_ptr<JsonWriter> json_;  // null for the table
};

class FileDump {
 public:
  FileDump(std::string path, DumpOptions options);

  [[nodiscard]] bool records() const { return options_.records; }
  [[nodiscard]] bool damaged() const { return damaged_; }

  [[nodiscard]] DumpLine line(std::string_view type) const { return {path_, type, options_.json}; }
  void print(DumpLine line);

  // Reports a problem on standard error and, with --json, also in a line of type "problem".
  void problem(std::optional<int64_t> position, std::string_view what);
  void problem(FormatError error) { problem(std::nullopt, text(error)); }
  void problem(IoError error) { problem(std::nullopt, describe(error, path_)); }

 private:
  std::string path_;
  DumpOptions options_;
  bool damaged_ = false;
  DumpTable table_;
};

}  // namespace ottla::cli
