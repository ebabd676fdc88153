// Reads a payload by the reader's type (typed.h). JSON describes itself, so the writer's schema is not needed.
#include <charconv>

#include "cluster/schema/json_schema/typed.h"
#include "cluster/schema/value_text.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

// Whether the double, printed with as many digits or with the fewest that identify it, is that number again.
bool is_kept_by(double real, const std::string& text) {
  constexpr size_t kSafeDigits = 15;
  if (text.size() <= kSafeDigits && text.find_first_of("eE") == std::string::npos) return true;
  const Number number(text);
  char digits[800];  // no double has more
  const auto gives_number = [&](std::to_chars_result printed) {
    return printed.ec == std::errc() && Number({digits, printed.ptr}) == number;
  };
  return gives_number(std::to_chars(digits, std::end(digits), real, std::chars_format::scientific)) ||
         (number.digit_count() < sizeof(digits) &&
          gives_number(std::to_chars(digits, std::end(digits), real, std::chars_format::scientific,
                                     static_cast<int>(number.digit_count()) - 1)));
}

class JsonDecoder final : public Decoder {
 public:
  explicit JsonDecoder(const Type& type) : type_(type) {}

  Result<void, std::string> decode(BytesView payload, ValueSink& sink) override {
    OTTLA_TRY(const JsonValue value, parse_payload(payload));
    sink_ = &sink;
    steps_ = Steps::for_payload(payload.size());
    if (!read(type_, value, 0)) return Failure('$' + error_);
    return {};
  }

 private:
  using Kind = DataType::Kind;

  bool fail(std::string_view text) {
    error_.assign(": ").append(text);
    return false;
  }
  bool refuse(const JsonValue& value, std::string_view expected) {
    return fail("is " + abridged(value.dump()) + "; expects " + std::string(expected));
  }
  bool fail_in_member(std::string_view name) {
    error_ = '.' + abridged(name) + error_;
    return false;
  }
  bool fail_in_item(size_t index) {
    error_ = '[' + std::to_string(index) + ']' + error_;
    return false;
  }

  bool read(const DataType& type, const JsonValue& value, size_t depth) {
    // Defaults may contain defaults, so a small payload can stand for a huge value.
    if (!steps_.take(1 + value.text().size() / 64)) return fail("has too many defaults and missing properties");
    if (type.kind == Kind::choice) {
      const size_t index = value.is_null() ? 0 : 1;
      sink_->branch(index);
      return read(*type.children[index].type, value, depth);
    }
    if (type.kind != Kind::list && type.kind != Kind::map && type.kind != Kind::record) return read_scalar(type, value);
    if (depth == limits::kValueDepthMax) return fail("is nested too deeply; expects defaults that end");
    if (type.kind == Kind::list)
      return value.is_array() ? read_list(type, value, depth + 1) : refuse(value, "an array");
    if (!value.is_object()) return refuse(value, "an object");
    if (type.kind == Kind::map) return read_map(type, value, depth + 1);
    return read_record(static_cast<const Type&>(type), value, depth + 1);
  }

  bool read_list(const DataType& type, const JsonValue& value, size_t depth) {
    sink_->begin_list();
    for (size_t at = 0; at < value.elements().size(); ++at) {
      if (!read(*type.children[0].type, value.elements()[at], depth)) return fail_in_item(at);
    }
    sink_->end_list();
    return true;
  }

  bool read_map(const DataType& type, const JsonValue& value, size_t depth) {
    sink_->begin_map();
    for (const JsonValue::Member& member : value.members()) {
      steps_.take(member.name.size() / 64);
      sink_->text(member.name);
      if (!read(*type.children[1].type, member.value, depth)) return fail_in_member(member.name);
    }
    sink_->end_map();
    return true;
  }

  bool read_record(const Type& type, const JsonValue& value, size_t depth) {
    const size_t start = fields_.size();
    fields_.insert(fields_.end(), type.defaults.begin(), type.defaults.end());
    steps_.take(value.members().size());
    for (const JsonValue::Member& member : value.members()) {
      const auto found = type.field_indexes.find(member.name);
      if (found != type.field_indexes.end()) fields_[start + found->second] = &member.value;
    }
    sink_->begin_record();
    bool is_read = true;
    for (size_t at = 0; is_read && at < type.children.size(); ++at) {
      const DataType::Child& field = type.children[at];
      const JsonValue* given = fields_[start + at];
      sink_->field(at);
      is_read = given != nullptr || field.type->kind == Kind::choice || field.type->kind == Kind::null
                    ? read(*field.type, given != nullptr ? *given : null_, depth)
                    : fail("is missing; the schema requires it");
      if (!is_read) fail_in_member(field.name);
    }
    fields_.resize(start);
    if (is_read) sink_->end_record();
    return is_read;
  }

  bool read_scalar(const DataType& type, const JsonValue& value) {
    switch (type.kind) {
      case Kind::null:
        if (!value.is_null()) return refuse(value, "null");
        sink_->null();
        return true;
      case Kind::boolean:
        if (!value.is_boolean()) return refuse(value, "a boolean");
        sink_->boolean(value.is_true());
        return true;
      case Kind::int64: {
        auto number = value.integer();
        if (!number && kind_of(value) == kInteger) number = Number(value.text()).floor();
        if (!number) return refuse(value, "an integer that fits in 64 bits");
        sink_->integer(*number);
        return true;
      }
      case Kind::uint64: {
        const auto number =
            JsonValue::of_digits(value.is_number() ? Number(value.text()).text() : "").unsigned_integer();
        if (!number) return refuse(value, "a non-negative integer that fits in 64 bits");
        sink_->unsigned_integer(*number);
        return true;
      }
      case Kind::float64: {
        const auto number = value.real();
        if (!number) return refuse(value, "a number");
        if (!is_kept_by(*number, value.text())) return refuse(value, "a number that a 64-bit float does not round");
        sink_->real(*number);
        return true;
      }
      case Kind::json:
        text_.clear();
        value.write(text_);
        steps_.take_for_bytes(text_.size());
        sink_->text(text_);
        return true;
      default: return value.is_string() ? read_string(type, value) : refuse(value, "a string");
    }
  }

  bool read_string(const DataType& type, const JsonValue& value) {
    if (type.kind == Kind::string) {
      sink_->text(value.text());
      return true;
    }
    const auto time = read_time(type, value);
    if (!time.ok()) return fail("is " + in_quotes(value.text()) + "; " + time.error());
    sink_->integer(*time);
    return true;
  }

  const Type& type_;
  const JsonValue null_;
  ValueSink* sink_ = nullptr;
  Steps steps_{0};
  // The field values of all records that are being decoded.
  std::vector<const JsonValue*> fields_;
  std::string text_;
  std::string error_;
};

}  // namespace

std::unique_ptr<Decoder> make_decoder(const Type& type) { return std::make_unique<JsonDecoder>(type); }

Result<JsonValue, std::string> parse_payload(BytesView payload, SchemaBudget* budget) {
  const JsonOptions options{.depth_max = limits::kValueDepthMax};
  auto value = budget != nullptr ? budget->read_json(payload.text(), options) : parse_json(payload.text(), options);
  if (!value.ok()) return Failure("the value is not valid JSON: " + value.error());
  return value;
}

}  // namespace ottla::json_schema
