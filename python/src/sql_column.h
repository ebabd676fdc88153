// A column of a stream or table, or a part of one. It reads values from JSON and collects them in Arrow's format.
// docs/reference/sql.md has the rule of each type.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <ottla/ottla.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "python/src/sql_json.h"
#include "python/src/sql_scalars.h"

namespace ottla::python::sql {

// What all columns of a key, or of a value, have in common.
struct Reading {
  bool coerces = false;               // as ksqlDB: a number may be in quotes, and an integer may be 7.0
  bool quotes_json = false;           // a value of the type JSON is a string
  bool is_printed = false;            // DuckDB has printed the JSON, so bytes are not in Base64
  bool refuses_placeholders = false;  // those of Debezium
  bool keeps_digits = false;          // nobody has declared its DOUBLEs, so they may not round a number
  int unit_exponent = -1;             // a time that is a number counts 10 to this power of nanoseconds; -1 if unknown
  std::map<std::string, std::string, std::less<>> small_letters;  // of the capitals beyond ASCII that names may have
  size_t cells_left = 0;                                          // of the record that is being read
  const char* hint = "";  // why a value is wrong, if the value does not show that
};

// What a schema of Kafka Connect says about the values of a column.
struct Meaning {
  enum class Kind : uint8_t {
    plain,
    unknown,  // it may be any of the others
    decimal,  // the bytes of an unscaled value
    scaled,   // an object with those bytes and their scale
    json,     // in a string
    instant,  // units since 1970
    time_of_day,
    duration,
    iso,  // a date or a time as Java prints it
  };
  static const Meaning kNone;

  // Of a part of the column.
  [[nodiscard]] const Meaning& part(size_t at) const {
    return kind == Kind::unknown ? *this : at < parts.size() ? parts[at] : kNone;
  }

  Kind kind = Kind::plain;
  int64_t unit_ns = 0;
  std::optional<int64_t> scale;
  std::vector<Meaning> parts;
};

class Column {
 public:
  // `low` and `high` mean what is said here.
  enum class Kind : uint8_t {
    boolean,
    integer,  // the range
    digits,   // a larger integer, as its text
    float32,
    float64,
    decimal,  // the precision and the scale
    text,     // the characters of a string, or the text of any other value
    string,   // a string that DuckDB will cast; the most places of a fraction in it or -1, and 1 for a time
    json,
    bytes,
    date,
    time,       // the places of its seconds
    timestamp,  // the same, and 1 if it has a time zone
    list,       // the size of an array, or -1
    map,
    structure,
    tuple,
  };

  struct Type {
    std::string name;
    Kind kind;
    int64_t low;
    int64_t high;
    bool minds_case;
  };

  // `reading` outlives it.
  Column(Type type, std::vector<Column> parts, Reading& reading);

  [[nodiscard]] const Type& type() const { return type_; }
  [[nodiscard]] std::vector<Column>& parts() { return parts_; }
  [[nodiscard]] size_t size() const { return is_set_.size(); }

  // Each of these adds a row. False says that the value is wrong, or that the record has no cells left. The caller
  // must then truncate().
  bool add_json(std::string_view value, const Meaning& meaning = Meaning::kNone);
  // A text in UTF-8 that is JSON, or the characters of a JSON string.
  bool add_unquoted(std::string_view text);
  bool add_null();
  bool add_bytes(std::string_view bytes);
  // Four or eight bytes, in the order of the network.
  bool add_big_endian(std::string_view bytes);
  void truncate(size_t size);

  // Of a structure: the value of each part in an object, which is empty if it is missing. It is valid until the next
  // call.
  const std::vector<std::string_view>& find_parts(JsonItems& members);

  [[nodiscard]] ArrowSchema schema(std::string name) const;
  // Hands the rows over, and is empty afterwards.
  ArrowArray take();

 private:
  [[nodiscard]] std::string format() const;
  [[nodiscard]] size_t width() const;
  [[nodiscard]] bool has_bounds() const { return !bounds_.empty(); }
  [[nodiscard]] bool has_items() const { return type_.kind == Kind::list || type_.kind == Kind::map; }

  bool add_string(std::string_view characters);
  bool add_number(std::string_view digits);
  bool add_time(std::optional<Int128> nanoseconds);
  bool add_time_in_units(std::string_view digits);
  bool add_array(std::string_view array, const Meaning& meaning);
  bool add_object(std::string_view object, const Meaning& meaning);
  // These return nothing if the column takes the value as it is written.
  std::optional<bool> add_logical(std::string_view value, const Meaning& meaning);
  std::optional<bool> add_unscaled(std::string_view value, std::optional<int64_t> scale);
  std::optional<bool> add_instant(std::optional<int64_t> count, int64_t unit_ns);
  bool refuse(const char* hint);
  template <class Cell>
  bool add_cell(std::optional<Cell> cell);
  bool end_row(bool is_set = true);

  bool has_distinct_rows(size_t first);
  void append_identity(size_t row, std::string& out) const;
  std::string_view folded(std::string_view name);

  Type type_;
  std::vector<Column> parts_;
  Reading* reading_;
  size_t width_;                 // of a cell in `data_`; 0 if it has none of a fixed size
  size_t cell_count_ = 1;        // of a NULL
  size_t array_cell_count_ = 0;  // those of them that only DuckDB makes: the elements of an array

  std::vector<uint8_t> is_set_;
  std::string data_;
  std::vector<int64_t> bounds_;  // of each row in `data_`, or in the parts

  std::multimap<std::string, size_t, std::less<>> parts_by_name_;  // in small letters
  uint64_t name_sizes_ = 0;                                        // a bit for each, which rules most other names out
  std::vector<std::string_view> found_;
  std::vector<uint8_t> is_exact_;  // of each that is found: its name had the part's own case
  std::vector<std::string> identities_;
  std::string characters_;
  std::string folded_;
};

}  // namespace ottla::python::sql
