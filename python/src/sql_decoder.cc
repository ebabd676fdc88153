// Decodes the keys and values of records into the columns of a stream or table.
// ottla/sql/serialization/decoding.py is its only user.
#include <pybind11/stl.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <list>
#include <span>
#include <utility>

#include "python/src/arrow_buffers.h"
#include "python/src/module.h"
#include "python/src/sql_column.h"
#include "python/src/sql_connect.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

using sql::Column;

// A cell is a row of a column or of a part. Three bytes of JSON may stand for any number of them.
constexpr size_t kRecordCellsMax = 1 << 23;
constexpr size_t kBatchCellsMax = 1 << 20;  // a batch ends with the record that reaches this
constexpr size_t kShownSizeMax = 200;       // of a wrong value in a reason

Column::Kind kind_of(const std::string& name) {
  using enum Column::Kind;
  static const std::map<std::string, Column::Kind> kKinds = {
      {"boolean", boolean}, {"integer", integer},     {"digits", digits}, {"float32", float32}, {"float64", float64},
      {"decimal", decimal}, {"text", text},           {"string", string}, {"json", json},       {"bytes", bytes},
      {"date", date},       {"timestamp", timestamp}, {"time", time},     {"list", list},       {"map", map},
      {"tuple", tuple},     {"structure", structure}};
  return kKinds.at(name);
}

Column column_of(const py::handle& field, sql::Reading& reading) {
  std::vector<Column> parts;
  for (const py::handle part : field.attr("parts")) parts.push_back(column_of(part, reading));
  return {{.name = field.attr("name").cast<std::string>(),
           .kind = kind_of(field.attr("kind").cast<std::string>()),
           .low = field.attr("low").cast<int64_t>(),
           .high = field.attr("high").cast<int64_t>(),
           .minds_case = field.attr("minds_case").cast<bool>()},
          std::move(parts),
          reading};
}

// The beginning of a wrong value, in UTF-8.
std::string shown(std::string_view bytes, bool is_text) {
  std::string_view first = bytes.substr(0, kShownSizeMax);
  while (is_text && !sql::is_utf8(first)) first.remove_suffix(1);
  if (is_text) return std::string(first);
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string text;
  for (const char character : first) {
    const auto byte = static_cast<uint8_t>(character);
    text +=
        byte >= ' ' && byte <= '~' ? std::string{character} : std::string{'\\', 'x', kHex[byte / 16], kHex[byte % 16]};
  }
  return text;
}

bool is_object(std::string_view text) { return text.starts_with("{\"") && sql::json_value(text); }

size_t count_of_values(std::string_view object) {
  size_t count = 0;
  for (sql::JsonItems members(object); members.next();) count += members.value() == "null" ? 0U : 1U;
  return count;
}

// Whether columns are read from a layer around the row. `Layer` in connect.py describes the cases.
enum class Layer : uint8_t { never, also, only };

Layer layer_of(const py::handle& given) {
  const auto name = given.cast<std::string>();
  return name == "only" ? Layer::only : name == "also" ? Layer::also : Layer::never;
}

// The key or the value of each record, and the columns that it gives. `Payload` in decoding.py describes the fields.
class Payload {
 public:
  explicit Payload(const py::handle& given)
      : source_(given.attr("source").cast<std::string>()),
        what_(given.attr("what").cast<std::string>()),
        layout_(given.attr("layout").cast<std::string>()),
        delimiter_(given.attr("delimiter").cast<std::string>()),
        suffix_size_(given.attr("suffix_size").cast<size_t>()),
        places_(given.attr("places").cast<std::vector<size_t>>()),
        place_count_(given.attr("place_count").cast<size_t>()),
        expects_(given.attr("expects").cast<std::vector<std::string>>()),
        no_field_(given.attr("no_field").cast<std::string>()),
        key_field_count_(given.attr("key_field_count").cast<size_t>()),
        is_key_(what_ == "key"),
        is_table_(given.attr("is_table").cast<bool>()),
        obeys_deleted_(given.attr("obeys_deleted").cast<bool>()),
        wrapper_(layer_of(given.attr("wrapper"))),
        envelope_(layer_of(given.attr("envelope"))),
        reading_{.coerces = given.attr("is_ksqldb").cast<bool>(),
                 .quotes_json = given.attr("quotes_json").cast<bool>(),
                 .is_printed = given.attr("is_printed").cast<bool>(),
                 .refuses_placeholders = !is_key_,
                 .keeps_digits = given.attr("keeps_digits").cast<bool>(),
                 .unit_exponent = given.attr("unit_exponent").cast<int>(),
                 .small_letters = given.attr("small_letters").cast<decltype(sql::Reading::small_letters)>()},
        row_(column_of(given.attr("row"), reading_)),
        declared_(column_of(given.attr("declared"), reading_)),
        schemas_(row_, given.attr("logical_types").cast<sql::LogicalTypes>()) {}
  Payload(const Payload&) = delete;
  Payload& operator=(const Payload&) = delete;

  [[nodiscard]] const std::string& source() const { return source_; }
  [[nodiscard]] std::string name_of(size_t column) const { return "_" + what_ + std::to_string(column); }
  [[nodiscard]] std::vector<Column>& columns() { return row_.parts(); }
  // Of the last record: whether it had a schema or an envelope, and whether it stands for a tombstone.
  [[nodiscard]] bool is_from_connect() const { return is_from_connect_; }
  [[nodiscard]] bool is_deletion() const { return is_deletion_; }

  // Adds a row to each column, and returns the number of its cells. It sets `reason` only if that is empty.
  size_t add(std::optional<std::string_view> bytes, std::string& reason) {
    const size_t row = row_count_++;
    reading_.cells_left = kRecordCellsMax;
    reading_.hint = "";
    is_from_connect_ = is_deletion_ = false;
    std::string problem = bytes ? read(*bytes) : std::string();
    const size_t cell_count = kRecordCellsMax - reading_.cells_left;
    if (cell_count == kRecordCellsMax)
      problem = "the " + what_ + " has more than " + std::to_string(cell_count) + " cells";
    if (bytes && problem.empty() && !is_deletion_) return cell_count;
    reading_.cells_left = kRecordCellsMax;
    for (Column& column : columns()) {
      column.truncate(row);
      column.add_null();
    }
    if (reason.empty()) reason = std::move(problem);
    return kRecordCellsMax - reading_.cells_left;
  }

  void take(std::vector<ArrowArray>& arrays) {
    for (Column& column : columns()) arrays.push_back(column.take());
    row_count_ = 0;
  }

 private:
  // These return why the record is bad, or nothing.

  std::string read(std::string_view bytes) {
    if (bytes.size() < suffix_size_) return "the " + what_ + " has no window at its end";
    bytes.remove_suffix(suffix_size_);
    if (layout_[0] == 'k') return columns().empty() ? std::string() : read_kafka(bytes);
    if (layout_[0] == 'd') return sql::is_utf8(bytes) ? read_delimited(bytes) : "the " + what_ + " is not UTF-8";
    return read_json(bytes.substr(std::min(bytes.find_first_not_of(" \n\r\t"), bytes.size())));
  }

  std::string read_json(std::string_view text) {
    const sql::Meanings* meanings = nullptr;
    if (const std::optional<std::string_view> payload = payload_of(text)) {
      text = *payload;
      meanings = schemas_.meanings();
      is_from_connect_ = true;
      is_deletion_ = text == "null" && !is_key_;
      if (is_deletion_) return {};
    }
    if (text.starts_with('{') && (layout_[0] == 'o' || is_key_in_object(text))) {
      if (const auto envelope = is_key_ ? std::nullopt : sql::envelope_of(text))
        return read_change(text, *envelope, meanings != nullptr ? *meanings : schemas_.without_schema());
      return read_object(text, meanings != nullptr ? meanings->of_object : sql::Meaning::kNone);
    }
    const std::optional<std::string_view> value = sql::json_value(text);
    if (!value && is_key_ && layout_[0] == 'j' && !columns().empty()) return expects_[0] + shown(text, false);
    if (!value) return no_json(text);
    if (layout_[0] == 'o') return "the " + what_ + " is no object";
    if (value->starts_with('{') && !has_declared_field(*value)) return no_field_ + shown(*value, true);
    if (columns().empty()) return {};
    return add_value(0, *value, meanings != nullptr ? meanings->of_bare : sql::Meaning::kNone);
  }

  // Nothing if there is no schema around it, or if the columns are meant for both.
  std::optional<std::string_view> payload_of(std::string_view text) {
    const std::optional<std::string_view> payload = wrapper_ == Layer::only ? std::nullopt : schemas_.payload_of(text);
    if (!payload || wrapper_ == Layer::never) return payload;
    const sql::Meanings* meanings = schemas_.meanings();
    return meanings != nullptr && meanings->has_wrapper_name ? payload : std::nullopt;
  }

  // Connect puts even a single key column into an object.
  bool is_key_in_object(std::string_view text) {
    if (!is_key_ || columns().empty() || !columns()[0].parts().empty()) return false;
    sql::JsonItems members(text);
    return !row_.find_parts(members)[0].empty() &&
           (columns()[0].type().kind != Column::Kind::text || is_from_connect_ || count_of_values(text) <= 1);
  }

  [[nodiscard]] std::string no_json(std::string_view text) const {
    return "the " + what_ + (sql::is_utf8(text) ? " is not JSON" : " is not UTF-8");
  }

  static bool has_any(std::span<const std::string_view> values) {
    return !std::ranges::all_of(values, &std::string_view::empty);
  }

  // Fields of the key count only if they are all that the object has, because a wrapper often has an `id` of its own.
  bool has_declared_field(std::string_view object) {
    if (declared_.parts().empty()) return true;
    sql::JsonItems members(object);
    const std::span<const std::string_view> values = declared_.find_parts(members);
    if (has_any(values.first(values.size() - key_field_count_))) return true;
    size_t others = 0;
    for (sql::JsonItems all(object); all.next();) ++others;
    for (const std::string_view value : values) others -= value.empty() ? 0U : 1U;
    return has_any(values) && others == 0;
  }

  std::string add_value(size_t column, std::string_view value, const sql::Meaning& meaning) {
    if (columns()[column].add_json(value, meaning)) return {};
    return expects_[column] + shown(value, true) + reading_.hint;
  }

  std::string read_object(std::string_view text, const sql::Meaning& meaning) {
    sql::JsonItems members(text);
    const std::vector<std::string_view>& values = row_.find_parts(members);
    if (!members.is_complete()) return no_json(text);
    is_deletion_ = obeys_deleted_ && sql::is_marked_as_deleted(text);
    if (!is_deletion_ && !has_any(values) && !has_declared_field(text)) return no_field_ + shown(text, true);
    for (size_t at = 0; at < values.size() && !is_deletion_; ++at) {
      // Keys that differ would become the same.
      if (values[at].empty() && is_key_) return "the key lacks " + columns()[at].type().name;
      if (std::string problem = add_value(at, values[at], meaning.part(at)); !problem.empty()) return problem;
    }
    const bool may_have_more = reading_.coerces && layout_[0] == 'o';  // as in ksqlDB
    if (is_key_ && is_table_ && !may_have_more && count_of_values(text) > place_count_)
      return "the key has more fields than the primary key has columns: " + shown(text, true);
    return {};
  }

  std::string read_change(std::string_view text, const sql::Envelope& envelope, const sql::Meanings& meanings) {
    is_from_connect_ = true;
    if (envelope_ == Layer::only) return read_object(text, meanings.of_object);
    const bool keeps_events = !is_table_ && envelope_ == Layer::also;
    const bool has_row = envelope.op != R"("d")" && envelope.op != R"("t")";
    if (envelope.op == R"("t")" && !keeps_events)
      return "the database's table was truncated, but its earlier rows remain in the topic";
    is_deletion_ = !has_row && !keeps_events;
    if (is_deletion_) return {};
    if (has_row && !envelope.after.starts_with('{')) return "the change has no object in its field after";
    outer_.assign(columns().size(), {});
    if (sql::JsonItems members(text); envelope_ == Layer::also) outer_ = row_.find_parts(members);
    // The old row of a delete only tells which columns are the row's. Most of its values may be made up.
    sql::JsonItems members(has_row ? envelope.after : envelope.before.starts_with('{') ? envelope.before : "{}");
    const std::vector<std::string_view>& values = row_.find_parts(members);
    if (has_row && !has_any(values) && !has_declared_field(envelope.after) &&
        (envelope_ != Layer::also || !has_declared_field(text)))
      return no_field_ + shown(envelope.after, true);
    for (size_t at = 0; at < values.size(); ++at) {
      std::string problem = values[at].empty() ? add_value(at, outer_[at], meanings.of_object.part(at))
                                               : add_value(at, has_row ? values[at] : "", meanings.of_after.part(at));
      if (!problem.empty()) return problem;
    }
    return {};
  }

  // formats.py writes NULL and its escape. ksqlDB has neither.
  std::string read_kafka(std::string_view bytes) {
    constexpr std::string_view kNull("\0null", 5);
    Column& column = columns()[0];
    const bool has_escapes = !reading_.coerces;
    if (has_escapes && bytes == kNull) return column.add_null() ? std::string() : expects_[0];
    if (layout_ == "kafka number") return column.add_big_endian(bytes) ? "" : expects_[0] + shown(bytes, false);
    if (has_escapes && bytes.starts_with(kNull) && bytes.substr(kNull.size()).starts_with(kNull))
      bytes.remove_prefix(kNull.size());
    const Column::Kind kind = column.type().kind;
    const bool takes_objects = kind == Column::Kind::text || kind == Column::Kind::bytes ||
                               kind == Column::Kind::json || !column.parts().empty();
    if (!takes_objects && is_object(bytes))
      return is_key_ && has_escapes ? read_json(bytes) : expects_[0] + shown(bytes, true);
    const bool is_right =
        kind == Column::Kind::bytes ? column.add_bytes(bytes) : sql::is_utf8(bytes) && column.add_unquoted(bytes);
    return is_right ? std::string() : expects_[0] + shown(bytes, false);
  }

  // The quotes are those of RFC 4180. An empty field is NULL, in ksqlDB also one in quotes.
  std::string read_delimited(std::string_view rest) {
    if (rest.ends_with('\n')) rest.remove_suffix(rest.ends_with("\r\n") ? 2 : 1);
    if (rest.empty() && place_count_ == 0) return {};
    size_t count = 0;
    size_t next = 0;  // of the columns
    for (bool has_more = true; has_more; ++count) {
      std::string_view field = rest.substr(0, rest.find(delimiter_));
      const bool is_quoted = rest.starts_with('"');
      if (is_quoted) {
        for (unquoted_.clear(); rest.starts_with('"');) {
          const size_t end = rest.find('"', 1);
          if (end == rest.npos) return "the " + what_ + " has a quote without an end";
          unquoted_ += rest.substr(1, rest.substr(end + 1).starts_with('"') ? end : end - 1);
          rest.remove_prefix(end + 1);
        }
        field = unquoted_;
      } else {
        rest.remove_prefix(field.size());
      }
      has_more = rest.starts_with(delimiter_);
      if (!has_more && !rest.empty()) return "the " + what_ + " has text after a closing quote";
      if (has_more) rest.remove_prefix(delimiter_.size());
      if (next == places_.size() || places_[next] != count) continue;
      Column& column = columns()[next];
      const bool is_null = field.empty() && (!is_quoted || reading_.coerces);
      if (!(is_null ? column.add_null() : column.add_unquoted(field))) return expects_[next] + shown(field, true);
      ++next;
    }
    if (count == place_count_) return {};
    return "the " + what_ + " has " + std::to_string(count) + " fields, not " + std::to_string(place_count_);
  }

  const std::string source_;
  const std::string what_;
  const std::string layout_;
  const std::string delimiter_;
  const size_t suffix_size_;
  const std::vector<size_t> places_;
  const size_t place_count_;
  const std::vector<std::string> expects_;
  const std::string no_field_;
  const size_t key_field_count_;
  const bool is_key_;
  const bool is_table_;
  const bool obeys_deleted_;
  const Layer wrapper_;
  const Layer envelope_;
  sql::Reading reading_;
  Column row_;
  Column declared_;  // only finds names, and gets no rows
  sql::ConnectSchemas schemas_;
  bool is_from_connect_ = false;
  bool is_deletion_ = false;
  std::vector<std::string_view> outer_;  // the value of each column in an envelope
  size_t row_count_ = 0;
  std::string unquoted_;
};

// A schema or an array that is released with its last user.
template <class Arrow>
std::shared_ptr<Arrow> shared_arrow() {
  return {new Arrow{}, [](Arrow* arrow) {
            if (arrow->release != nullptr) arrow->release(arrow);
            delete arrow;
          }};
}

// A child that keeps its parent alive. It is not moved out, because DuckDB's parents own the memory of their children.
template <class Arrow>
Arrow child_of(const std::shared_ptr<Arrow>& parent, int64_t index) {
  Arrow child = *parent->children[index];
  child.private_data = new std::shared_ptr<Arrow>(parent);
  child.release = [](Arrow* own) {
    delete static_cast<std::shared_ptr<Arrow>*>(own->private_data);
    own->release = nullptr;
  };
  return child;
}

class DecodedStream {
 public:
  DecodedStream(const py::capsule& records, const py::sequence& payloads) {
    for (const auto& payload : payloads) payloads_.emplace_back(payload);
    *records_ = std::exchange(*stream_in(records), ArrowArrayStream{});
    if (records_->get_schema(records_.get(), schema_.get()) != 0) throw py::value_error("the records have no schema");
    for (const Payload& payload : payloads_) sources_.push_back(find(payload.source()));
  }

  void get_schema(ArrowSchema& out) {
    auto table = std::make_unique<ArrowBuffers>();
    table->format = "+s";
    for (int64_t at = 0; at < schema_->n_children; ++at) table->schemas.push_back(child_of(schema_, at));
    for (Payload& payload : payloads_) {
      for (size_t at = 0; at < payload.columns().size(); ++at)
        table->schemas.push_back(payload.columns()[at].schema(payload.name_of(at)));
    }
    for (const Column* added : {&reasons_, &from_connect_, &deletions_})
      table->schemas.push_back(added->schema(added->type().name));
    out = finish_schema(std::move(table));
  }

  int get_next(ArrowArray& out) {
    out = ArrowArray{};
    while (next_row_ == batch_->length) {
      batch_ = shared_arrow<ArrowArray>();
      next_row_ = 0;
      const int error = records_->get_next(records_.get(), batch_.get());
      if (error != 0 || batch_->release == nullptr) {
        batch_->length = 0;
        return error;
      }
    }
    const int64_t first = next_row_;
    for (size_t cell_count = 0; next_row_ < batch_->length && cell_count < kBatchCellsMax; ++next_row_) {
      std::string reason;
      auto source = sources_.begin();
      for (Payload& payload : payloads_) cell_count += payload.add(bytes_of(*source++), reason);
      reason.empty() ? reasons_.add_null() : reasons_.add_bytes(reason);
      from_connect_.add_bytes({payloads_.back().is_from_connect() ? "\1" : "", 1});
      deletions_.add_bytes({payloads_.back().is_deletion() ? "\1" : "", 1});
    }
    auto table = std::make_unique<ArrowBuffers>();
    table->buffers = {nullptr};
    for (int64_t at = 0; at < batch_->n_children; ++at) {
      ArrowArray& column = table->arrays.emplace_back(child_of(batch_, at));
      column.offset += batch_->offset + first;
      column.length = next_row_ - first;
      if (column.null_count != 0) column.null_count = -1;  // not counted
    }
    for (Payload& payload : payloads_) payload.take(table->arrays);
    for (Column* added : {&reasons_, &from_connect_, &deletions_}) table->arrays.push_back(added->take());
    out = finish_array(std::move(table), next_row_ - first);
    return 0;
  }

  const char* get_last_error() { return records_->get_last_error(records_.get()); }

 private:
  struct Source {
    int64_t index;
    bool has_wide_bounds;
  };

  [[nodiscard]] Source find(const std::string& name) const {
    for (int64_t at = 0; at < schema_->n_children; ++at) {
      const ArrowSchema& column = *schema_->children[at];
      const std::string_view format = column.format;
      if (column.name == name && format.size() == 1 && std::string_view("zZuU").find(format) != format.npos)
        return {at, format == "Z" || format == "U"};
    }
    throw py::value_error("the records have no column " + name + " of bytes or text");
  }

  [[nodiscard]] std::optional<std::string_view> bytes_of(Source source) const {
    const ArrowArray& column = *batch_->children[source.index];
    const int64_t row = column.offset + batch_->offset + next_row_;
    const auto* validity = static_cast<const uint8_t*>(column.buffers[0]);
    if (column.null_count != 0 && validity != nullptr && (validity[row / 8] >> row % 8 & 1) == 0) return std::nullopt;
    const auto bound = [&](int64_t at) -> int64_t {
      return source.has_wide_bounds ? static_cast<const int64_t*>(column.buffers[1])[at]
                                    : static_cast<const int32_t*>(column.buffers[1])[at];
    };
    return std::string_view(static_cast<const char*>(column.buffers[2]) + bound(row),
                            static_cast<size_t>(bound(row + 1) - bound(row)));
  }

  std::list<Payload> payloads_;  // the value is the last
  std::vector<Source> sources_;  // of each payload
  sql::Reading no_limit_{.small_letters = {}, .cells_left = SIZE_MAX};
  Column reasons_{{"_reason", Column::Kind::text, 0, 0, false}, {}, no_limit_};
  Column from_connect_{{"_is_from_connect", Column::Kind::boolean, 0, 0, false}, {}, no_limit_};
  Column deletions_{{"_is_deletion", Column::Kind::boolean, 0, 0, false}, {}, no_limit_};
  const std::shared_ptr<ArrowArrayStream> records_ = shared_arrow<ArrowArrayStream>();
  const std::shared_ptr<ArrowSchema> schema_ = shared_arrow<ArrowSchema>();
  std::shared_ptr<ArrowArray> batch_ = shared_arrow<ArrowArray>();
  int64_t next_row_ = 0;
};

// An exception must not pass through the C interface.
template <class Call>
int with_stream(ArrowArrayStream* stream, Call call) {
  try {
    return call(*static_cast<DecodedStream*>(stream->private_data));
  } catch (const std::bad_alloc&) {
    return ENOMEM;
  }
}

// Takes an Arrow stream of records, and returns one with these columns added: those of each payload, `_reason`,
// which says why a record is bad, and the value's `_is_from_connect` and `_is_deletion`. The stream needs no GIL. No
// record makes it fail.
py::capsule decode_rows(const py::capsule& records, const py::sequence& payloads) {
  return capsule_of_stream({
      .get_schema =
          [](ArrowArrayStream* stream, ArrowSchema* out) {
            return with_stream(stream, [&](DecodedStream& own) {
              own.get_schema(*out);
              return 0;
            });
          },
      .get_next =
          [](ArrowArrayStream* stream, ArrowArray* out) {
            return with_stream(stream, [&](DecodedStream& own) { return own.get_next(*out); });
          },
      .get_last_error =
          [](ArrowArrayStream* stream) {
            const char* error = static_cast<DecodedStream*>(stream->private_data)->get_last_error();
            return error == nullptr ? "the records cannot be decoded: out of memory" : error;
          },
      .release =
          [](ArrowArrayStream* stream) {
            delete static_cast<DecodedStream*>(stream->private_data);
            stream->release = nullptr;
          },
      .private_data = new DecodedStream(records, payloads),
  });
}

}  // namespace

void add_sql_decoder(py::module_& module) {
  module.def("decode_rows", &decode_rows, py::arg("records"), py::arg("payloads"));
}

}  // namespace ottla::python
