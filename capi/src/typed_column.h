// Builds a column of Arrow's format from decoded values (cluster/schema/data_type.h).
//
//   kind                                  column
//   boolean, numbers, bytes, date, time, timestamp    the same
//   string, uuid, enumeration             text
//   decimal                               decimal128; text if it may have more than 38 digits
//   list, map, record                     list, map, struct
//   a choice of null and one type         that type
//   any other choice                      a struct with a member for each branch but null; one member is set
//   json, a record without fields         JSON text
//
// Arrow's types are trees. So a record inside itself is JSON text, too, and so is whatever would exceed the limits on
// the depth and the number of columns. Every column is nullable, except the keys of a map.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "capi/ottla.h"
#include "cluster/schema/data_type.h"
#include "cluster/schema/json_sink.h"

namespace ottla::capi {

class TypedColumn final : public ValueSink {
 public:
  // The type outlives the column. With `is_strict` it also refuses the rows for which DuckDB would fail on the whole
  // table: those with the same key twice in a map, or with a timestamp beyond 64 bits of microseconds.
  TypedColumn(const DataType& type, bool is_strict);
  ~TypedColumn() override;

  [[nodiscard]] ArrowSchema schema(std::string_view name) const;

  // A row is begin_row(), a decoder's calls, and then keep_row() or null_row().
  void begin_row();
  // Why the columns cannot hold the row; empty if they can.
  [[nodiscard]] const std::string& error() const { return error_; }
  void keep_row() { ++row_count_; }
  // Replaces whatever the row has by a null.
  void null_row();

  // Roughly the bytes of all rows.
  [[nodiscard]] size_t size() const { return size_; }
  // Hands the rows over, and is empty afterwards.
  ArrowArray take();

  void null() override;
  void boolean(bool value) override;
  void integer(int64_t value) override;
  void unsigned_integer(uint64_t value) override;
  void real(double value) override;
  void text(std::string_view value) override;
  void bytes(BytesView value) override;
  void begin_list() override;
  void end_list() override;
  void begin_map() override;
  void end_map() override;
  void begin_record() override;
  void field(size_t index) override;
  void end_record() override;
  void branch(size_t index) override;

 private:
  enum class Layout : uint8_t;
  struct Cells;
  struct Node;
  class Planner;

  template <class Write>
  void write_json(Write write);
  void add_bytes(Node& node, std::string_view bytes);
  void add_decimal(Node& node, BytesView unscaled);
  void add_null(Node& node);
  void begin_items();
  void end_items();
  // Counts bytes that are about to be added. False: the row has failed.
  bool grow(size_t size);
  void fail(std::string why);

  const bool is_strict_;
  std::unique_ptr<Node> root_;
  std::unique_ptr<Node> nowhere_;   // gets the rest of a row that has failed
  std::unique_ptr<Node> no_value_;  // gets the null() of a choice, which branch() has added already
  Node* next_ = nullptr;            // gets the next value
  std::vector<Node*> open_;         // lists, maps and records
  bool is_in_json_ = false;         // next_ gets all calls, until its value is complete
  JsonSink json_;
  std::string text_;
  std::string error_;
  size_t row_count_ = 0;
  size_t size_ = 0;
  size_t row_start_ = 0;  // size_ before this row
};

}  // namespace ottla::capi
