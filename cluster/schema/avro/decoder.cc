#include "cluster/schema/avro/decoder.h"

#include "cluster/schema/avro/encoder.h"
#include "cluster/schema/avro/payload_reader.h"
#include "cluster/schema/avro/plan.h"
#include "cluster/schema/value_text.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

namespace {

class PlanDecoder final : public Decoder {
 public:
  explicit PlanDecoder(std::unique_ptr<Plan> plan) : plan_(std::move(plan)), root_(plan_->steps.front()) {}

  Result<void, std::string> decode(BytesView payload, ValueSink& sink) override {
    if (root_.writer->kind == Kind::bytes) {  // such a payload has no length
      with_length_.clear();
      write_varlong(with_length_.extend(varlong_size(std::ssize(payload))), std::ssize(payload));
      with_length_.append(payload);
      payload = with_length_.view();
    }
    default_steps_left_ = limits::kAvroStepsMax + limits::kAvroValuesPerByteMax * payload.size();
    PayloadReader in(payload, fault_);
    if (read(root_, in, sink) && in.finish()) return {};
    return Failure(fault_.text());
  }

 private:
  // The common cases, which the loops over fields and items have inline.
  [[gnu::always_inline]] bool read(const Step& first, PayloadReader& in, ValueSink& sink) {
    const Step* step = &first;
    if (step->action == Step::Action::writer_branch) {
      size_t index = 0;
      if (!in.read_index(*step->writer, index)) return false;
      step = step->parts[index].step;
    }
    if (step->action == Step::Action::reader_branch) {
      sink.branch(step->parts[0].index);
      step = step->parts[0].step;
    }
    int64_t integer = 0;
    double real = 0;
    std::string_view text;
    switch (step->action) {
      case Step::Action::null: sink.null(); return true;
      case Step::Action::int32:
        if (!in.read_int(integer)) return false;
        sink.integer(integer);
        return true;
      case Step::Action::int64:
        if (!in.read_long(integer)) return false;
        sink.integer(integer);
        return true;
      case Step::Action::float64:
        if (!in.read_real(real)) return false;
        sink.real(real);
        return true;
      case Step::Action::text:
        if (!in.read_text(*step->writer, text)) return false;
        sink.text(text);
        return true;
      case Step::Action::record: return read_record(*step, in, sink);
      case Step::Action::collection: return read_collection(*step, in, sink);
      default: return read_other(*step, in, sink);
    }
  }

  [[gnu::noinline]] bool read_record(const Step& step, PayloadReader& in, ValueSink& sink) {
    return in.read_record(*step.writer, [&] {
      sink.begin_record();
      const Field* written = step.writer->fields.data();
      for (const Step::Part& part : step.parts) {
        if (part.step != nullptr) sink.field(part.index);
        if (part.step != nullptr ? !read(*part.step, in, sink) : !in.skip(*written->type)) {
          return fault_.in_field(part.step != nullptr ? step.reader->fields[part.index].name : written->name);
        }
        ++written;
      }
      for (const Step::Part& part : step.defaults) {
        const Field& field = step.reader->fields[part.index];
        if (!read_default(field, part, in.depth(), sink)) return fault_.in_field(field.name);
      }
      sink.end_record();
      return true;
    });
  }

  [[gnu::noinline]] bool read_collection(const Step& step, PayloadReader& in, ValueSink& sink) {
    const bool is_map = step.writer->kind == Kind::map;
    is_map ? sink.begin_map() : sink.begin_list();
    const bool is_read = in.read_collection(*step.writer, [&](std::string_view key) {
      if (is_map) sink.text(key);
      return read(*step.parts[0].step, in, sink);
    });
    if (is_read) is_map ? sink.end_map() : sink.end_list();
    return is_read;
  }

  // A default is encoded at its first use, and then read like a payload.
  [[gnu::noinline]] bool read_default(const Field& field, const Step::Part& part, size_t depth, ValueSink& sink) {
    if (part.step == nullptr) return fault_.set(kMissingFieldProblem);
    auto found = defaults_.find(&field);
    if (found == defaults_.end()) {
      BytesBuffer bytes;
      const size_t steps_before = default_encoder_.step_count();
      const bool is_valid = default_encoder_.encode(*field.type, *field.default_value, bytes);
      Default made{std::move(bytes), default_encoder_.step_count() - steps_before,
                   is_valid ? "" : default_encoder_.fault().text()};
      found = defaults_.emplace(&field, std::move(made)).first;
    }
    if (!found->second.problem.empty()) return fault_.set("has an invalid default: " + found->second.problem);
    if (found->second.step_count > default_steps_left_) {
      return fault_.set("uses its default too often for a payload of this size; expects a smaller default");
    }
    default_steps_left_ -= found->second.step_count;
    PayloadReader in(found->second.bytes.view(), fault_, depth);
    sink.field(part.index);
    return read(*part.step, in, sink);
  }

  [[gnu::noinline]] bool read_other(const Step& step, PayloadReader& in, ValueSink& sink) {
    const Type& writer = *step.writer;
    bool boolean = false;
    int64_t integer = 0;
    float single = 0;
    size_t index = 0;
    BytesView bytes;
    switch (step.action) {
      case Step::Action::boolean:
        if (!in.read_boolean(boolean)) return false;
        sink.boolean(boolean);
        return true;
      case Step::Action::float32:
        if (!in.read_real(single)) return false;
        sink.real(single);
        return true;
      case Step::Action::bytes:
        if (!in.read_bytes(writer, bytes)) return false;
        sink.bytes(bytes);
        return true;
      case Step::Action::decimal: return in.read_bytes(writer, bytes) && pass_decimal(step, bytes, sink);
      case Step::Action::fixed_uuid:
        if (!in.read_bytes(writer, bytes)) return false;
        pass_uuid(bytes, sink);
        return true;
      case Step::Action::enumeration:
        if (!in.read_index(writer, index)) return false;
        if (step.parts[index].step == nullptr) return refuse_symbol(step, index);
        sink.text(step.reader->symbols[step.parts[index].index]);
        return true;
      case Step::Action::integer_as_real:
      case Step::Action::time_in_other_unit:
        if (!(writer.kind == Kind::int32 ? in.read_int(integer) : in.read_long(integer))) return false;
        if (step.action == Step::Action::time_in_other_unit) return pass_time(step, integer, sink);
        sink.real(step.reader->kind == Kind::float32 ? static_cast<float>(integer) : static_cast<double>(integer));
        return true;
      default: return fault_.set(step.problem);
    }
  }

  [[gnu::cold]] bool refuse_symbol(const Step& step, size_t index) {
    return fault_.set(missing_symbol_problem(*step.reader, step.writer->symbols[index]));
  }

  [[gnu::cold]] bool refuse_conversion(const Step& step, const std::string& value) {
    return fault_.set("is " + value + " as " + describe(*step.writer) + ", which the reader's " +
                      describe(*step.reader) + " cannot hold exactly; read it with the writer's logical type");
  }

  bool pass_time(const Step& step, int64_t value, ValueSink& sink) {
    const int32_t more_digits = step.reader->data.scale - step.writer->data.scale;
    const int64_t factor = more_digits == 3 || more_digits == -3 ? 1000 : 1'000'000;
    int64_t converted = value / factor;
    const bool is_exact = more_digits < 0 ? value % factor == 0 : !__builtin_mul_overflow(value, factor, &converted);
    if (!is_exact) return refuse_conversion(step, std::to_string(value));
    sink.integer(converted);
    return true;
  }

  bool pass_decimal(const Step& step, BytesView unscaled, ValueSink& sink) {
    static constexpr uint8_t kZero = 0;
    if (unscaled.empty()) unscaled = {&kZero, 1};
    while (unscaled.size() > 1 && unscaled[0] == (unscaled[1] < 0x80 ? 0 : 0xff)) unscaled = unscaled.from(1);
    if (unscaled.size() > limits::kDecimalSizeMax) {
      return fault_.set("is too large; expects a decimal of at most " + std::to_string(limits::kDecimalSizeMax) +
                        " bytes");
    }
    const DataType& reader = step.reader->data;
    const DataType& writer = step.writer->data;
    if (writer.kind != reader.kind || (writer.scale == reader.scale && writer.precision <= reader.precision)) {
      sink.bytes(unscaled);
      return true;
    }
    std::string digits;
    append_decimal_text(digits, unscaled, writer.scale);
    const auto converted = read_decimal(reader, JsonValue::of_digits(digits));
    if (!converted.ok()) return refuse_conversion(step, digits);
    sink.bytes(BytesView::of(*converted));
    return true;
  }

  static void pass_uuid(BytesView bytes, ValueSink& sink) {
    char text[36];
    char* to = text;
    for (size_t at = 0; at < 16; ++at) {
      if (at == 4 || at == 6 || at == 8 || at == 10) *to++ = '-';
      *to++ = "0123456789abcdef"[bytes[at] >> 4];
      *to++ = "0123456789abcdef"[bytes[at] & 15];
    }
    sink.text({text, sizeof text});
  }

  struct Default {
    BytesBuffer bytes;
    size_t step_count;
    std::string problem;
  };

  std::unique_ptr<Plan> plan_;
  const Step& root_;
  Encoder default_encoder_{Encoder::Input::default_value};
  std::map<const Field*, Default> defaults_;  // only for lookups
  size_t default_steps_left_ = 0;  // in this payload: a few bytes may hold many records that lack a large default
  BytesBuffer with_length_;
  Fault fault_;
};

}  // namespace

Result<std::unique_ptr<Decoder>, std::string> make_decoder(const Type& reader, const Type& writer) {
  OTTLA_TRY(std::unique_ptr<Plan> plan, make_plan(reader, writer));
  if (plan->steps.front().action == Step::Action::fail) return Failure("the value " + plan->steps.front().problem);
  return std::unique_ptr<Decoder>(std::make_unique<PlanDecoder>(std::move(plan)));
}

}  // namespace ottla::avro
