#include <algorithm>
#include <tuple>

#include "cluster/schema/protobuf/payload.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

// A field may come at any place of a message and more than once, but a sink gets it once. So the decoder first notes
// where the values of a message are, and then passes them on field by field.
class MessageDecoder final : public Decoder {
 public:
  MessageDecoder(const MessageLayout& reader, const FileLayout& writer) : reader_(reader), writer_(writer) {}

  Result<void, std::string> decode(BytesView payload, ValueSink& sink) override {
    return catch_refusal([&] {
      const MessageLayout& written = writer_.indexed(payload);
      if (written.record.name != reader_.record.name) {
        refuse({"the record is a ", written.record.name, "; expects a ", reader_.record.name});
      }
      sink_ = &sink;
      fields_left_ = limits::kProtobufFieldsMin + limits::kProtobufFieldsPerByte * payload.size();
      notes_.clear();
      entries_.clear();
      notes_.push_back({.bytes = payload});
      record(reader_, &written, {0, 1}, 1);
    });
  }

 private:
  struct Note {
    const FieldLayout* field = nullptr;
    size_t order = 0;
    uint64_t bits = 0;
    BytesView bytes{};
    bool is_packed = false;
  };
  // A range of indexes in notes_.
  struct Span {
    size_t begin;
    size_t end;
  };
  struct Entry {
    // `bits` and `text` hold the key of the map entry.
    uint64_t bits;
    std::string_view text;
    size_t note;
  };
  // A field as the reader and the writer declare it. The reader's stands in if the writer has none.
  struct Pair {
    const FieldLayout& read;
    const FieldLayout& written;
  };

  static Pair pair_of(const FieldLayout& field, const MessageLayout* writer) {
    const FieldLayout* written = writer == nullptr ? nullptr : writer->find(field.number);
    return {field, written == nullptr ? field : *written};
  }

  // Notes the values of a message, whose parts are merged, in the order of their slots.
  Span scan(const MessageLayout& message, const MessageLayout* writer, Span parts) {
    const size_t begin = notes_.size();
    for (size_t part = parts.begin; part < parts.end; ++part) {
      for (WireReader reader(notes_[part].bytes, message.record.name); !reader.at_end();) {
        const WireField found = reader.field();
        const FieldLayout* field = message.find(found.number);
        if (field == nullptr) continue;
        const FieldLayout& written = pair_of(*field, writer).written;
        if (written.type != field->type && wire_class(written.type) != wire_class(field->type)) {
          refuse({field->name(), " was written as ", written.descriptor->type_name(), ", which cannot be read as ",
                  field->descriptor->type_name()});
        }
        if (!written.takes(found.type)) {
          refuse({field->name(), " has a value that is not of the type ", written.descriptor->type_name()});
        }
        const bool is_packed = found.type != wire_type(field->type);
        if (is_packed && found.bytes.empty()) continue;
        notes_.push_back({field, notes_.size(), found.bits, found.bytes, is_packed});
      }
    }
    const auto is_before = [](const Note& a, const Note& b) {
      return std::pair(a.field->slot, a.order) < std::pair(b.field->slot, b.order);
    };
    const auto first = notes_.begin() + static_cast<std::ptrdiff_t>(begin);
    if (!std::is_sorted(first, notes_.end(), is_before)) std::sort(first, notes_.end(), is_before);
    return {begin, notes_.size()};
  }

  // The values of a field. `rest` begins at its slot or before. Of a oneof only the last member counts.
  Span values_of(const FieldLayout& field, Span& rest) const {
    while (rest.begin < rest.end && notes_[rest.begin].field->slot < field.slot) ++rest.begin;
    const auto first = notes_.begin() + static_cast<std::ptrdiff_t>(rest.begin);
    const auto is_in_slot = [&](const Note& note) { return note.field->slot == field.slot; };
    size_t end = rest.begin;
    if (end < rest.end && is_in_slot(notes_[end]) && ++end < rest.end && is_in_slot(notes_[end])) {
      const auto last = notes_.begin() + static_cast<std::ptrdiff_t>(rest.end);
      end = static_cast<size_t>(std::partition_point(first, last, is_in_slot) - notes_.begin());
    }
    size_t begin = end;
    while (begin > rest.begin && notes_[begin - 1].field == &field) --begin;
    return {begin, end};
  }

  // The one value of a field that is not a message: the last, or the default.
  [[nodiscard]] Note single(Pair field, Span values) const {
    if (values.begin == values.end) return {};
    Note note = notes_[values.end - 1];
    if (note.is_packed) {
      WireReader packed(std::exchange(note.bytes, {}), field.read.name());
      note.bits = packed.number(wire_type(field.read.type));
      if (!packed.at_end()) refuse_several(field.read);
    }
    return note;
  }

  [[noreturn]] static void refuse_several(const FieldLayout& field) {
    refuse({field.name(), " was written with several values, but is not repeated"});
  }

  void record(const MessageLayout& message, const MessageLayout* writer, Span parts, size_t depth) {
    check_value_depth(depth, message.record.name);
    if (message.fields.size() > fields_left_) {
      refuse({message.record.name, " occurs too often without its fields, for a payload of this size"});
    }
    fields_left_ -= message.fields.size();
    if (writer == &message) writer = nullptr;
    const size_t mark = notes_.size();
    Span rest = scan(message, writer, parts);
    sink_->begin_record();
    for (const FieldLayout& each : message.fields) {
      const Span values = values_of(each, rest);
      const bool is_absent = values.begin == values.end;
      const Pair field = pair_of(each, is_absent ? nullptr : writer);
      sink_->field(each.index);
      if (each.is_repeated) {
        check_value_depth(depth + 1, each.name());
        each.is_map ? map(field, values, depth + 1) : list(field, values, depth + 1);
        continue;
      }
      if (is_absent && each.required_index >= 0) refuse({each.name(), " is required"});
      if (field.written.is_repeated && values.end - values.begin > 1) refuse_several(each);
      if (each.is_nullable) sink_->branch(is_absent ? 0 : 1);
      each.is_nullable&& is_absent ? sink_->null() : value(field, values, depth);
    }
    sink_->end_record();
    notes_.resize(mark);
  }

  void list(Pair field, Span values, size_t depth) {
    sink_->begin_list();
    for (size_t at = values.begin; at < values.end; ++at) {
      if (!notes_[at].is_packed) {
        value(field, {at, at + 1}, depth);
        continue;
      }
      for (WireReader packed(notes_[at].bytes, field.read.name()); !packed.at_end();) {
        scalar(field, packed.number(wire_type(field.read.type)), {});
      }
    }
    sink_->end_list();
  }

  // If several map entries have the same key, the last one wins.
  void map(Pair field, Span values, size_t depth) {
    const MessageLayout& entry = *field.read.message;
    const Pair key = pair_of(entry.fields[0], field.written.message);
    const Pair mapped = pair_of(entry.fields[1], field.written.message);
    const size_t mark = notes_.size();
    const size_t first = entries_.size();
    for (size_t at = values.begin; at < values.end; ++at) {
      Span rest = scan(entry, field.written.message, {at, at + 1});
      const Note found = single(key, values_of(key.read, rest));
      entries_.push_back({static_cast<uint64_t>(integer_of(key.written.type, found.bits)), found.bytes.text(), at});
      notes_.resize(mark);
    }
    const auto begin = entries_.begin() + static_cast<std::ptrdiff_t>(first);
    std::sort(begin, entries_.end(), [](const Entry& a, const Entry& b) {
      return std::tie(a.bits, a.text, b.note) < std::tie(b.bits, b.text, a.note);
    });
    const auto has_same_key = [](const Entry& a, const Entry& b) { return a.bits == b.bits && a.text == b.text; };
    const auto end = std::unique(begin, entries_.end(), has_same_key);
    std::sort(begin, end, [](const Entry& a, const Entry& b) { return a.note < b.note; });
    const auto last = static_cast<size_t>(end - entries_.begin());

    sink_->begin_map();
    for (size_t at = first; at < last; ++at) {
      Span rest = scan(entry, field.written.message, {entries_[at].note, entries_[at].note + 1});
      value(key, values_of(key.read, rest), depth);
      value(mapped, values_of(mapped.read, rest), depth);
      notes_.resize(mark);
    }
    sink_->end_map();
    entries_.resize(first);
  }

  void value(Pair field, Span values, size_t depth) {
    const MessageLayout* message = field.read.message;
    if (message == nullptr) {
      const Note note = single(field, values);
      return scalar(field, note.bits, note.bytes);
    }
    if (message->shape == MessageLayout::Shape::record)
      return record(*message, field.written.message, values, depth + 1);
    const size_t mark = notes_.size();
    Span rest = scan(*message, field.written.message, values);
    const Pair first = pair_of(message->fields[0], field.written.message);
    if (message->shape == MessageLayout::Shape::wrapper) {
      value(first, values_of(first.read, rest), depth);
    } else {
      const Pair second = pair_of(message->fields[1], field.written.message);
      const Integer seconds = integer_of(first.written.type, single(first, values_of(first.read, rest)).bits);
      const Integer nanos = integer_of(second.written.type, single(second, values_of(second.read, rest)).bits);
      timestamp(field.read, seconds, nanos);
    }
    notes_.resize(mark);
  }

  void timestamp(const FieldLayout& field, Integer seconds, Integer nanos) {
    const Integer total = seconds * kNanosPerSecond + nanos;
    if (fits(FieldType::TYPE_INT64, total)) return sink_->integer(static_cast<int64_t>(total));
    const bool is_valid = is_timestamp_second(seconds) && nanos >= 0 && nanos < kNanosPerSecond;
    if (is_valid && sink_->far_timestamp(static_cast<int64_t>(seconds), static_cast<int32_t>(nanos))) return;
    refuse({field.name(), " is ", integer_text(seconds), " seconds from 1970; expects a timestamp between the years ",
            is_valid ? "1678 and 2261, which a column of nanoseconds holds"
                     : "1 and 9999, with nanos from 0 to 999999999"});
  }

  void scalar(Pair field, uint64_t bits, BytesView bytes) {
    const FieldType type = field.read.type;
    if (type == FieldType::TYPE_BYTES) return sink_->bytes(bytes);
    if (type == FieldType::TYPE_STRING) {
      if (!is_utf8(bytes.text())) refuse({field.read.name(), " is not UTF-8"});
      return sink_->text(bytes.empty() ? "" : bytes.text());
    }
    if (type == FieldType::TYPE_FLOAT || type == FieldType::TYPE_DOUBLE) return sink_->real(real_of(type, bits));
    const Integer number = integer_of(field.written.type, bits);
    if (field.written.type != type && !fits(type, number)) {
      refuse({field.read.name(), " is ", integer_text(number), ", which the type ", field.read.descriptor->type_name(),
              " cannot hold"});
    }
    if (type == FieldType::TYPE_BOOL) return sink_->boolean(number != 0);
    if (type == FieldType::TYPE_UINT64 || type == FieldType::TYPE_FIXED64) {
      return sink_->unsigned_integer(static_cast<uint64_t>(number));
    }
    if (type != FieldType::TYPE_ENUM) return sink_->integer(static_cast<int64_t>(number));
    const auto* named = field.read.descriptor->enum_type()->FindValueByNumber(static_cast<int>(number));
    named != nullptr ? sink_->text(named->name()) : sink_->text(integer_text(number));
  }

  const MessageLayout& reader_;
  const FileLayout& writer_;
  ValueSink* sink_ = nullptr;
  size_t fields_left_ = 0;
  // The notes of the messages that are being read, outermost first.
  std::vector<Note> notes_;
  // The entries of the maps that are being read, outermost first.
  std::vector<Entry> entries_;
};

}  // namespace

std::unique_ptr<Decoder> make_decoder(const MessageLayout& reader, const FileLayout& writer) {
  return std::make_unique<MessageDecoder>(reader, writer);
}

}  // namespace ottla::protobuf
