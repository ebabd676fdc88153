#include "cluster/schema/protobuf/source.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "cluster/schema/protobuf/imports.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

constexpr std::string_view kNoEditions = "editions are not supported; expects the syntax \"proto2\" or \"proto3\"";

// Parsers after 3.21 refuse the option map_entry, which Confluent's texts have. So they get it under this name.
constexpr std::string_view kMapEntry = "map_entry";
constexpr std::string_view kMapEntryAlias = "MAP_ENTRY";

// Refuses the texts on which libprotobuf's parser would overflow the stack, or take too much time or memory, and those
// on which its versions disagree.
class TokenCheck {
 public:
  explicit TokenCheck(std::string_view text)
      : text_(text), stream_(text.data(), static_cast<int>(text.size()), 1), tokens_(&stream_, &errors_) {}

  // Returns the text for the parser.
  std::string run(SchemaBudget& budget) {
    // The parser notes each token's place with a path, and linking copies the parser's result.
    constexpr size_t kTokenSize = 256;
    while (tokens_.Next()) {
      const size_t copies = open_.size() > range_depth_ ? std::max<size_t>(range_count_, 1) : 1;
      require_budget(budget.borrow(copies * (kTokenSize + 16 * open_.size() + 8 * token().size())));
      if (token() == "edition" && tokens_.previous().type == pb::io::Tokenizer::TYPE_START) refuse({kNoEditions});
      if (token() == "syntax" && tokens_.previous().type == pb::io::Tokenizer::TYPE_START) has_syntax_ = true;
      check_name();
      check_extension_ranges();
      check_optional_field();
      check_bracket();
      check_number();
      check_escapes();
      rename_map_entry();
      earlier_[1] = std::exchange(earlier_[0], previous());
    }
    return std::move(text_);
  }

  [[nodiscard]] bool has_syntax() const { return has_syntax_; }

 private:
  struct Block {
    char closing;
    std::set<std::string> optional_fields{};
  };

  const std::string& token() { return tokens_.current().text; }
  const std::string& previous() { return tokens_.previous().text; }
  static bool ends_statement(const std::string& text) { return text == ";" || text == "{" || text == "}"; }

  [[noreturn]] void fail(const std::string& message) {
    errors_.OTTLA_PROTOBUF_ON_ERROR(tokens_.current().line, tokens_.current().column, message);
  }

  void check_name() {
    if (token() != "." && previous() != ".") name_size_ = 0;
    if (token() == "." || tokens_.current().type == pb::io::Tokenizer::TYPE_IDENTIFIER) name_size_ += token().size();
    if (name_size_ <= limits::kProtobufNameSizeMax) return;
    fail("the name is too long; expects at most " + std::to_string(limits::kProtobufNameSizeMax) + " characters");
  }

  // Each range of an `extensions` statement gets a copy of its options.
  void check_extension_ranges() {
    if (range_count_ == 0) {
      if (previous() == "extensions" && tokens_.current().type == pb::io::Tokenizer::TYPE_INTEGER) {
        range_count_ = 1;
        range_depth_ = open_.size();
      }
    } else if (open_.size() > range_depth_) {
      copied_size_ += (range_count_ - 1) * token().size();
      if (copied_size_ > limits::kSchemaSizeMax) fail("too many extension ranges share these options");
    } else if (token() == ",") {
      ++range_count_;
    } else if (ends_statement(token())) {
      range_count_ = 0;
    }
  }

  // The parser looks for a free name for the oneof of each optional field. With equal names that takes cubic time.
  void check_optional_field() {
    if (is_in_optional_field_ && token() == "=" && !open_.back().optional_fields.insert(previous()).second) {
      fail("the field " + previous() + " is declared twice");
    }
    if (token() == "=" || ends_statement(token())) is_in_optional_field_ = false;
    if (token() == "optional" && ends_statement(previous()) && !open_.empty() && open_.back().closing == '}') {
      is_in_optional_field_ = true;
    }
  }

  // The parser recurses at each brace. Brackets must match in kind, because the parser takes any token for a default
  // value, a closing brace too.
  void check_bracket() {
    constexpr std::string_view kOpening = "{[<(";
    constexpr std::string_view kClosing = "}]>)";
    if (const size_t kind = kOpening.find(token()[0]); kind != std::string_view::npos) {
      open_.push_back({kClosing[kind]});
      if (open_.size() <= limits::kProtobufBracketDepthMax) return;
      fail("the schema is nested too deeply; expects at most " + std::to_string(limits::kProtobufDepthMax) +
           " levels of messages");
    }
    if (kClosing.find(token()[0]) == std::string_view::npos) return;
    if (open_.empty()) fail("unmatched \"" + token() + "\"");
    if (open_.back().closing != token()[0]) {
      fail(std::string("expects \"") + open_.back().closing + "\" before \"" + token() + "\"");
    }
    open_.pop_back();
  }

  // Only versions after 3.21 read these as the value of an option.
  void check_number() {
    const bool is_negative = previous() == "-" && earlier_[0] == "=";
    if (!is_negative && previous() != "=") return;
    const bool is_signed = is_negative && earlier_[1] != "default";
    if (is_signed && (token() == "inf" || token() == "nan")) fail("expects -1e999 for -inf, and nan for -nan");
    uint64_t value = 0;
    if (tokens_.current().type == pb::io::Tokenizer::TYPE_INTEGER &&
        !pb::io::Tokenizer::ParseInteger(token(), is_signed ? uint64_t{1} << 63 : UINT64_MAX, &value)) {
      fail("the integer is out of range");
    }
  }

  // Only versions after 3.21 read \X as \x.
  void check_escapes() {
    if (tokens_.current().type != pb::io::Tokenizer::TYPE_STRING) return;
    for (size_t at = token().find('\\'); at != std::string::npos; at = token().find('\\', at + 2)) {
      if (token()[at + 1] == 'X') fail("expects \\x for \\X");
    }
  }

  void rename_map_entry() {
    if (previous() != "option" || !ends_statement(earlier_[0])) return;
    if (token() == kMapEntryAlias) fail("the option " + token() + " is unknown");
    if (token() != kMapEntry) return;
    // The stream gives one byte at a time, so the tokenizer has read at most one beyond the token.
    const size_t at = text_.rfind(kMapEntry, static_cast<size_t>(stream_.ByteCount()) - kMapEntry.size());
    text_.replace(at, kMapEntry.size(), kMapEntryAlias);
  }

  std::string text_;
  pb::io::ArrayInputStream stream_;
  SyntaxErrors errors_;
  pb::io::Tokenizer tokens_;
  std::vector<Block> open_;
  std::string earlier_[2];  // the tokens before previous(), the nearest first
  bool has_syntax_ = false;
  size_t name_size_ = 0;
  // The number of ranges in the current `extensions` statement.
  size_t range_count_ = 0;
  size_t range_depth_ = 0;
  size_t copied_size_ = 0;
  bool is_in_optional_field_ = false;  // between its label and its number
};

void restore_map_entry(pb::RepeatedPtrField<pb::DescriptorProto>& messages) {
  for (pb::DescriptorProto& message : messages) {
    for (int at = 0; at < message.options().uninterpreted_option_size(); ++at) {
      auto& name = *message.mutable_options()->mutable_uninterpreted_option(at)->mutable_name(0);
      if (!name.is_extension() && name.name_part() == kMapEntryAlias) name.set_name_part(std::string(kMapEntry));
    }
    restore_map_entry(*message.mutable_nested_type());
  }
}

// Clears the fields that the built-in descriptor.proto lacks, such as the features of editions. Version 3.21 ignores
// them, and later ones would act on them.
void clear_newer_fields(pb::Message& message) {
  const pb::Descriptor& known = *descriptor_pool().FindMessageTypeByName(message.GetDescriptor()->full_name());
  const pb::Reflection& reflection = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (known.FindFieldByNumber(field->number()) == nullptr) {
      if (!known.IsExtensionNumber(field->number())) reflection.ClearField(&message, field);
    } else if (field->message_type() != nullptr && field->is_repeated()) {
      for (int at = 0; at < reflection.FieldSize(message, field); ++at) {
        clear_newer_fields(*reflection.MutableRepeatedMessage(&message, field, at));
      }
    } else if (field->message_type() != nullptr) {
      clear_newer_fields(*reflection.MutableMessage(&message, field));
    }
  }
}

// Each full name is stored whole.
template <class Protos>
void check_names(const Protos& protos, const std::string& scope) {
  for (const auto& proto : protos) {
    if (scope.size() + proto.name().size() + 2 <= limits::kProtobufNameSizeMax) continue;
    refuse({"the full name that begins with ", qualified(scope, proto.name()).substr(0, 60),
            " is too long; expects fewer than ", std::to_string(limits::kProtobufNameSizeMax), " characters"});
  }
}

using NumberRanges = std::vector<std::pair<int64_t, int64_t>>;  // without their ends

// libprotobuf compares each range with each other, and words an error for each pair that overlaps.
void check_ranges(NumberRanges ranges, const std::string& name) {
  if (ranges.size() > limits::kProtobufRangesMax) {
    refuse({name, " has too many reserved and extension ranges; expects at most ",
            std::to_string(limits::kProtobufRangesMax)});
  }
  std::sort(ranges.begin(), ranges.end());
  int64_t free = INT64_MIN;
  for (const auto& [start, end] : ranges) {
    if (start < free || end <= start) {
      refuse({name, ": the range that begins at ", std::to_string(start), " is empty or overlaps another"});
    }
    free = end;
  }
}

template <class Parent>
void check_scope(const Parent& parent, const pb::RepeatedPtrField<pb::DescriptorProto>& messages,
                 const std::string& scope, size_t depth) {
  check_names(messages, scope);
  check_names(parent.enum_type(), scope);
  check_names(parent.extension(), scope);
  for (const pb::EnumDescriptorProto& enumeration : parent.enum_type()) {
    check_names(enumeration.value(), scope);
    NumberRanges ranges;
    for (const auto& range : enumeration.reserved_range()) ranges.emplace_back(range.start(), int64_t{range.end()} + 1);
    check_ranges(std::move(ranges), qualified(scope, enumeration.name()));
  }
  for (const pb::DescriptorProto& message : messages) {
    const std::string name = qualified(scope, message.name());
    if (depth > limits::kProtobufDepthMax) {
      refuse({name, " is nested too deeply; expects at most ", std::to_string(limits::kProtobufDepthMax),
              " levels of messages"});
    }
    check_names(message.field(), name);
    check_names(message.oneof_decl(), name);
    NumberRanges ranges;
    for (const auto& range : message.reserved_range()) ranges.emplace_back(range.start(), range.end());
    for (const auto& range : message.extension_range()) ranges.emplace_back(range.start(), range.end());
    check_ranges(std::move(ranges), name);
    check_scope(message, message.nested_type(), name, depth + 1);
  }
}

void check_bounds(const FileProto& file) {
  check_scope(file, file.message_type(), file.package(), 1);
  check_names(file.service(), file.package());
  for (const auto& service : file.service()) check_names(service.method(), qualified(file.package(), service.name()));
}

}  // namespace

void SyntaxErrors::OTTLA_PROTOBUF_ON_ERROR(int line, int column, ErrorText message) {
  refuse(
      {"line ", std::to_string(line + 1 - added_line_count_), ", column ", std::to_string(column + 1), ": ", message});
}

FileProto read_text(std::string_view text, SchemaBudget& budget) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  TokenCheck check(text);
  std::string checked = check.run(budget);
  if (!check.has_syntax()) checked.insert(0, "syntax = 'proto2';\n");  // the parser would log a warning
  pb::io::ArrayInputStream stream(checked.data(), static_cast<int>(checked.size()));
  SyntaxErrors errors(check.has_syntax() ? 0 : 1);
  pb::io::Tokenizer tokens(&stream, &errors);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&errors);
  FileProto file;
  if (!parser.Parse(&tokens, &file)) refuse({"the schema is not a .proto file"});
  if (!check.has_syntax()) file.clear_syntax();
  file.clear_source_code_info();
  check_bounds(file);
  restore_map_entry(*file.mutable_message_type());
  return file;
}

std::optional<FileProto> read_descriptor(std::string_view text, SchemaBudget& budget) {
  const std::optional<Bytes> bytes = base64_decode(text.substr(0, text.find_last_not_of(" \r\n") + 1));
  if (!bytes.has_value() || bytes->empty()) return std::nullopt;
  require_budget(budget.has_room(bytes->size() / 2 * sizeof(pb::DescriptorProto)));  // an empty one takes two bytes
  FileProto file;
  if (!file.ParsePartialFromArray(bytes->data(), static_cast<int>(bytes->size()))) {
    refuse({"the schema is neither a .proto file nor a FileDescriptorProto in base64, or it is nested too deeply"});
  }
  if (file.syntax() == "editions") refuse({kNoEditions});
  file.clear_source_code_info();
  clear_newer_fields(file);
  check_bounds(file);
  return file;
}

}  // namespace ottla::protobuf
