// What Kafka Connect and Debezium put around a row: a schema, and the envelope of a change. Each record is recognized
// by itself, so a topic may mix them with plain JSON.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "python/src/sql_column.h"

namespace ottla::python::sql {

// By the name in a schema: the name of a Meaning::Kind, and the nanoseconds of a unit.
using LogicalTypes = std::map<std::string, std::pair<std::string, int64_t>, std::less<>>;

// What a schema says about the columns of a row, depending on where they are read from.
struct Meanings {
  Meaning of_object;              // the members of the payload
  Meaning of_after;               // the row in an envelope
  Meaning of_bare;                // the whole payload, for the first column
  bool has_wrapper_name = false;  // the row itself has a field named schema or payload
};

// Reads {"schema": ..., "payload": ...}. It keeps the last schema, which the next record usually repeats.
class ConnectSchemas {
 public:
  // `row` outlives it.
  ConnectSchemas(Column& row, LogicalTypes types);

  // Nothing if the text has another form.
  std::optional<std::string_view> payload_of(std::string_view text);
  // Of the last payload. Null if its schema was null.
  [[nodiscard]] const Meanings* meanings() const { return schema_ == "null" ? nullptr : &meanings_; }
  // Of an envelope that has no schema.
  [[nodiscard]] const Meanings& without_schema() const { return without_schema_; }

 private:
  Meanings meanings_of(std::string_view schema);
  Meaning meaning_of(Column& column, std::string_view schema);

  Column& row_;
  const LogicalTypes types_;
  const Meanings without_schema_;
  std::string schema_;
  std::string prefix_;  // of a text with that schema, up to its payload; or empty
  Meanings meanings_;
};

struct Envelope {
  std::string_view op;  // with its quotes
  std::string_view before;
  std::string_view after;
};

// These take a text that begins with {, and may be invalid.
std::optional<Envelope> envelope_of(std::string_view text);
// Whether Debezium's ExtractNewRecordState has rewritten a delete to this row.
bool is_marked_as_deleted(std::string_view text);

// Whether Debezium has put this JSON value in the place of one that the database did not send.
bool is_placeholder(std::string_view value);

}  // namespace ottla::python::sql
