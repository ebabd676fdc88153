#include "cluster/schema/protobuf/options.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <set>

#include "cluster/schema/protobuf/imports.h"
#include "cluster/schema/protobuf/source.h"
#include "cluster/schema/protobuf/wire.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/real_chars.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::protobuf {

namespace {

using Tokenizer = pb::io::Tokenizer;

constexpr int kUninterpretedNumber = pb::FileOptions::kUninterpretedOptionFieldNumber;

void check_option_depth(size_t depth) {
  if (depth <= limits::kProtobufOptionDepthMax) return;
  refuse({"an option's value is nested too deeply; expects at most ", std::to_string(limits::kProtobufOptionDepthMax),
          " levels"});
}

// A token that every version of protoc reads as this number. Older ones refuse -inf.
template <class Real>
std::string real_token(Real value) {
  if (std::isnan(value)) return "nan";
  if (std::isinf(value)) return value < 0 ? "-1e999" : "1e999";
  char digits[32];
  const std::string text(digits, std::to_chars(digits, std::end(digits), value).ptr);
  return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
}

// --- From the text

// Reads a value in braces, which is in Protobuf's text format.
class AggregateReader {
 public:
  AggregateReader(const std::string& text, const std::string& option)
      : stream_(text.data(), static_cast<int>(text.size())), tokens_(&stream_, &errors_), option_(option) {
    tokens_.Next();
  }

  // Up to the token `end`. The end of the text is an empty token.
  std::vector<Option> fields(std::string_view end, size_t depth) {
    check_option_depth(depth);
    std::vector<Option> found;
    while (!skip(end)) {
      Option& field = found.emplace_back();
      if (skip("[")) {
        field.name = "[" + take(Tokenizer::TYPE_IDENTIFIER, "a name");
        while (is_at(".") || is_at("/")) {
          field.name += take(Tokenizer::TYPE_SYMBOL, "");
          field.name += take(Tokenizer::TYPE_IDENTIFIER, "a name");
        }
        if (!skip("]")) fail("\"]\"");
        field.name += ']';
      } else {
        field.name = take(Tokenizer::TYPE_IDENTIFIER, "a field's name");
      }
      const bool has_colon = skip(":");
      if (skip("[")) {
        field.kind = Option::Kind::list;
        while (!skip("]")) {
          if (!field.parts.empty() && !skip(",")) fail("\",\"");
          value(field.parts.emplace_back(), has_colon, depth);
        }
      } else {
        value(field, has_colon, depth);
      }
      if (!skip(",")) skip(";");
    }
    return found;
  }

 private:
  void value(Option& into, bool has_colon, size_t depth) {
    if (const bool has_braces = skip("{"); has_braces || skip("<")) {
      into.kind = Option::Kind::message;
      into.parts = fields(has_braces ? "}" : ">", depth + 1);
    } else if (!has_colon) {
      fail("\":\"");
    } else if (tokens_.current().type == Tokenizer::TYPE_STRING) {
      into.kind = Option::Kind::string;
      for (; tokens_.current().type == Tokenizer::TYPE_STRING; tokens_.Next()) {
        Tokenizer::ParseStringAppend(tokens_.current().text, &into.text);
      }
    } else {
      if (skip("-")) into.text += '-';
      const Tokenizer::TokenType type = tokens_.current().type;
      const bool is_numeric = type == Tokenizer::TYPE_INTEGER || type == Tokenizer::TYPE_FLOAT;
      into.text += take(is_numeric ? type : Tokenizer::TYPE_IDENTIFIER, "a value");
    }
  }

  bool is_at(std::string_view token) { return tokens_.current().text == token; }

  bool skip(std::string_view token) {
    if (!is_at(token)) return false;
    tokens_.Next();
    return true;
  }

  std::string take(Tokenizer::TokenType type, std::string_view what) {
    if (tokens_.current().type != type) fail(what);
    tokens_.Next();
    return tokens_.previous().text;
  }

  [[noreturn]] void fail(std::string_view what) {
    refuse({"the option ", option_, " expects ", what, " before ", is_at("") ? "its end" : tokens_.current().text});
  }

  pb::io::ArrayInputStream stream_;
  SyntaxErrors errors_;
  Tokenizer tokens_;
  const std::string& option_;
};

std::vector<const pb::UninterpretedOption*> uninterpreted(const pb::Message& options) {
  const pb::FieldDescriptor* field = options.GetDescriptor()->FindFieldByNumber(kUninterpretedNumber);
  std::vector<const pb::UninterpretedOption*> found;
  for (int at = 0; at < options.GetReflection()->FieldSize(options, field); ++at) {
    found.push_back(
        static_cast<const pb::UninterpretedOption*>(&options.GetReflection()->GetRepeatedMessage(options, field, at)));
  }
  return found;
}

Option written_option(const pb::UninterpretedOption& written) {
  Option option;
  for (const auto& part : written.name()) {
    if (!option.name.empty()) option.name += '.';
    option.name += part.is_extension() ? "(" + part.name_part() + ")" : part.name_part();
  }
  if (written.has_aggregate_value()) {
    option.kind = Option::Kind::message;
    option.parts = AggregateReader(written.aggregate_value(), option.name).fields("", written.name_size());
  } else if (written.has_string_value()) {
    option.kind = Option::Kind::string;
    option.text = written.string_value();
  } else {
    option.text = written.has_positive_int_value()   ? std::to_string(written.positive_int_value())
                  : written.has_negative_int_value() ? std::to_string(written.negative_int_value())
                  : written.has_double_value()       ? real_token(written.double_value())
                                                     : written.identifier_value();
  }
  return option;
}

// --- To the binary form

std::string outer_scope(const std::string& scope) {
  const size_t dot = scope.rfind('.');
  return scope.substr(0, dot == std::string::npos ? 0 : dot);
}

std::optional<uint64_t> token_bits(const pb::FieldDescriptor& field, const std::string& token) {
  const bool is_negative = token.starts_with('-');
  std::string word = token.substr(is_negative ? 1 : 0);
  const bool is_word = Tokenizer::IsIdentifier(word);
  uint64_t magnitude = 0;
  const bool is_integer = !is_word && Tokenizer::ParseInteger(word, UINT64_MAX, &magnitude);
  if (field.type() == FieldType::TYPE_FLOAT || field.type() == FieldType::TYPE_DOUBLE) {
    auto value = static_cast<double>(magnitude);
    if (!is_integer) {  // from_chars() takes inf, infinity and nan, too
      const auto read = reals::from_chars(word.data(), word.data() + word.size(), value);
      if (read.ptr != word.data() + word.size()) return std::nullopt;
      if (read.ec != std::errc()) value = Tokenizer::ParseFloat(word);
    }
    return real_bits(field.type(), is_negative ? -value : value);
  }
  if (field.type() == FieldType::TYPE_BOOL && is_word) {
    if (token == "true" || token == "True" || token == "t") return 1;
    if (token == "false" || token == "False" || token == "f") return 0;
  }
  if (field.type() == FieldType::TYPE_ENUM && is_word) {
    if (const auto* named = field.enum_type()->FindValueByName(token)) return bits_of(field.type(), named->number());
  }
  const Integer value = is_negative ? -Integer{magnitude} : Integer{magnitude};
  if (!is_integer || !fits(field.type(), value)) return std::nullopt;
  return bits_of(field.type(), value);
}

// Encodes the options of one element.
class OptionEncoder {
 public:
  OptionEncoder(const pb::DescriptorPool* pool, const std::string& scope) : pool_(pool), scope_(scope) {}

  void add(const pb::UninterpretedOption& written, const pb::Descriptor& options) {
    if (pool_ == nullptr && written.name(0).is_extension()) return;
    check_option_depth(written.name_size());
    option_ = written_option(written);
    add_part(written, 0, options, "");
  }

  [[nodiscard]] BytesView bytes() const { return out_.view(); }

 private:
  // `path` has the numbers of the fields that lead to `message`.
  void add_part(const pb::UninterpretedOption& written, int at, const pb::Descriptor& message, std::string path) {
    const auto& part = written.name(at);
    const pb::FieldDescriptor& field =
        part.is_extension() ? extension(message, part.name_part(), scope_) : member(message, part.name_part(), at == 0);
    path += std::to_string(field.number()) + ".";
    if (at + 1 == written.name_size()) {
      if (!field.is_repeated() && !set_.insert(path).second) fail({"is set twice"});
      return put(field, option_);
    }
    if (field.message_type() == nullptr || field.is_repeated()) {
      fail({"names a part of ", field.name(), ", which is not a single message"});
    }
    put_nested(out_, field.number(), wire_type(field.type()),
               [&] { add_part(written, at + 1, *field.message_type(), path); });
  }

  void put(const pb::FieldDescriptor& field, const Option& value) {
    if (value.kind == Option::Kind::list && field.is_repeated()) {
      for (const Option& element : value.parts) put(field, element);
      return;
    }
    if (value.kind == Option::Kind::message && field.message_type() != nullptr) {
      return put_nested(out_, field.number(), wire_type(field.type()),
                        [&] { put_parts(*field.message_type(), value.parts); });
    }
    if (value.kind == Option::Kind::string && wire_class(field.type()) == FieldType::TYPE_STRING) {
      return put_bytes(out_, field.number(), BytesView::of(value.text));
    }
    if (value.kind == Option::Kind::token && is_number(field.type())) {
      if (const auto bits = token_bits(field, value.text)) return put_field(out_, field.number(), field.type(), *bits);
    }
    fail({"expects a value of the type ",
          field.enum_type() != nullptr ? field.enum_type()->full_name() : field.type_name(), " for ", field.name()});
  }

  void put_parts(const pb::Descriptor& message, const std::vector<Option>& parts) {
    std::set<int> numbers;  // the members of a oneof count as its first
    for (const Option& part : parts) {
      const bool has_brackets = part.name.starts_with('[');
      const std::string name = has_brackets ? part.name.substr(1, part.name.size() - 2) : part.name;
      if (const size_t slash = name.rfind('/'); slash != std::string::npos) {
        const pb::Descriptor* packed =
            pool_ == nullptr ? nullptr : pool_->FindMessageTypeByName(name.substr(slash + 1));
        if (message.full_name() != "google.protobuf.Any" || packed == nullptr || part.kind != Option::Kind::message) {
          fail({"has ", part.name, ", which expects an Any and a message that is imported"});
        }
        put_bytes(out_, 1, BytesView::of(name));
        put_nested(out_, 2, WireType::bytes, [&] { put_parts(*packed, part.parts); });
        continue;
      }
      const auto& field =
          has_brackets ? extension(message, name, std::string(message.full_name())) : member(message, name, false);
      const int number = (field.containing_oneof() != nullptr ? field.containing_oneof()->field(0) : &field)->number();
      if (!field.is_repeated() && !numbers.insert(number).second) fail({"sets ", name, " or its oneof twice"});
      put(field, part);
    }
  }

  const pb::FieldDescriptor& member(const pb::Descriptor& message, const std::string& name, bool is_option) {
    const pb::FieldDescriptor* field = message.FindFieldByName(name);
    if (field == nullptr) {  // a group goes by the name of its type
      field = message.FindFieldByName(lower_case(name));
      if (field != nullptr && field->type() != FieldType::TYPE_GROUP) field = nullptr;
    }
    if (field != nullptr && !(is_option && field->number() == kUninterpretedNumber)) return *field;
    fail({"is unknown: ", message.full_name(), " has no field ", name});
  }

  const pb::FieldDescriptor& extension(const pb::Descriptor& message, const std::string& name, std::string scope) {
    const bool is_absolute = name.starts_with('.');
    for (; pool_ != nullptr; scope = outer_scope(scope)) {
      const auto* field = pool_->FindExtensionByName(is_absolute ? name.substr(1) : qualified(scope, name));
      if (field != nullptr && field->containing_type()->full_name() == message.full_name()) return *field;
      if (scope.empty()) break;
    }
    fail({"is unknown: import the file that extends ", message.full_name(), " with ", name});
  }

  [[noreturn]] void fail(std::initializer_list<std::string_view> parts) const {
    std::string text = "the option " + option_.name + (scope_.empty() ? " " : " in " + scope_ + " ");
    for (const std::string_view part : parts) text += part;
    refuse({text});
  }

  const pb::DescriptorPool* pool_;
  const std::string& scope_;
  Option option_;
  std::set<std::string> set_;
  BytesBuffer out_;
};

// The declaration of a FileOptions or its like that has the options of newer versions, too.
const pb::Descriptor& declaration_of(const pb::Message& options) {
  return *descriptor_pool().FindMessageTypeByName(options.GetDescriptor()->full_name());
}

// Calls `visit` with the options of each element that has some, the scope, and the same element of `other`, which has
// the same elements. `other` may be const.
template <class Proto, class Other, class Visit>
void visit_options(const Proto& proto, Other& other, const std::string& scope, const Visit& visit) {
  if (proto.has_options()) visit(proto.options(), scope, other);
  const auto each = [&](const auto& list, const auto& others, const std::string& inner) {
    for (int at = 0; at < list.size(); ++at) {
      using Element = std::remove_cvref_t<decltype(list[at])>;
      using OtherElement = std::conditional_t<std::is_const_v<Other>, const Element, Element>;
      visit_options(list[at], const_cast<OtherElement&>(others[at]), inner, visit);
    }
  };
  if constexpr (std::is_same_v<Proto, FileProto>) {
    each(proto.message_type(), other.message_type(), scope);
    each(proto.enum_type(), other.enum_type(), scope);
    each(proto.extension(), other.extension(), scope);
    each(proto.service(), other.service(), scope);
  } else if constexpr (std::is_same_v<Proto, pb::DescriptorProto>) {
    const std::string name = qualified(scope, proto.name());
    each(proto.field(), other.field(), name);
    each(proto.oneof_decl(), other.oneof_decl(), name);
    each(proto.extension_range(), other.extension_range(), scope);
    each(proto.nested_type(), other.nested_type(), name);
    each(proto.enum_type(), other.enum_type(), name);
    each(proto.extension(), other.extension(), name);
  } else if constexpr (std::is_same_v<Proto, pb::EnumDescriptorProto>) {
    each(proto.value(), other.value(), scope);
  } else if constexpr (std::is_same_v<Proto, pb::ServiceDescriptorProto>) {
    each(proto.method(), other.method(), scope);
  } else {
    (void)each;
  }
}

void encode_options(const pb::Message& written, const pb::DescriptorPool* pool, const std::string& scope,
                    pb::Message& into) {
  const std::vector<const pb::UninterpretedOption*> options = uninterpreted(written);
  if (options.empty()) return;  // those of a map's entry are binary already
  OptionEncoder encoder(pool, scope);
  for (const pb::UninterpretedOption* option : options) encoder.add(*option, declaration_of(written));
  if (!into.ParseFromString(std::string(encoder.bytes().text()))) refuse({"the options in ", scope, " are invalid"});
}

// --- From the binary form

Option number_option(const pb::FieldDescriptor& field, uint64_t bits) {
  Option option;
  const Integer value = integer_of(field.type(), bits);
  const pb::EnumValueDescriptor* named =
      field.enum_type() == nullptr ? nullptr : field.enum_type()->FindValueByNumber(static_cast<int>(value));
  option.text = field.type() == FieldType::TYPE_FLOAT    ? real_token(static_cast<float>(real_of(field.type(), bits)))
                : field.type() == FieldType::TYPE_DOUBLE ? real_token(real_of(field.type(), bits))
                : field.type() == FieldType::TYPE_BOOL   ? (value != 0 ? "true" : "false")
                : named != nullptr                       ? std::string(named->name())
                                                         : integer_text(value);
  return option;
}

class OptionDecoder {
 public:
  OptionDecoder(const pb::DescriptorPool& pool, const std::string& scope) : pool_(pool), scope_(scope) {}

  // At the depth 0 the fields are the options themselves.
  std::vector<Option> fields(const pb::Descriptor& message, BytesView bytes, size_t depth) {
    check_option_depth(depth);
    std::map<uint32_t, std::vector<WireField>> numbered;
    for (WireReader reader(bytes, message.full_name()); !reader.at_end();) {
      const WireField found = reader.field();
      numbered[found.number].push_back(found);
    }
    std::vector<Option> options;
    for (const auto& [number, occurrences] : numbered) {
      const pb::FieldDescriptor* field = find(message, static_cast<int>(number));
      // An unknown built-in option comes from a newer Protobuf release, and is skipped.
      if (field == nullptr && depth == 0 && number < kUninterpretedNumber) continue;
      if (field == nullptr) {
        refuse({"an option in ", scope_.empty() ? "the file" : scope_, " has the field ", std::to_string(number),
                " of ", message.full_name(), ", which no import declares"});
      }
      std::vector<Option> found = values(*field, occurrences, depth);
      if (field->is_repeated() && depth > 0 && !found.empty()) {
        Option list{"", Option::Kind::list, "", std::move(found)};
        found.clear();
        found.push_back(std::move(list));
      }
      for (Option& option : found) {
        option.name = name_of(*field, depth);
        options.push_back(std::move(option));
      }
    }
    return options;
  }

 private:
  [[nodiscard]] const pb::FieldDescriptor* find(const pb::Descriptor& message, int number) const {
    if (const pb::FieldDescriptor* field = message.FindFieldByNumber(number)) return field;
    const pb::Descriptor* imported = pool_.FindMessageTypeByName(message.full_name());
    return imported == nullptr ? nullptr : pool_.FindExtensionByNumber(imported, number);
  }

  [[nodiscard]] std::string name_of(const pb::FieldDescriptor& field, size_t depth) const {
    if (!field.is_extension())
      return std::string(field.type() == FieldType::TYPE_GROUP ? field.message_type()->name() : field.name());
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): later versions return a view
    const std::string name(field.full_name());
    if (depth > 0) return "[" + name + "]";
    // In the package io.confluent, protoc takes confluent.field_meta for io.confluent.field_meta.
    const std::string first = name.substr(0, name.find('.'));
    bool is_hidden = false;
    for (std::string scope = scope_; !scope.empty(); scope = outer_scope(scope)) {
      is_hidden |= pool_.FindFileContainingSymbol(qualified(scope, first)) != nullptr;
    }
    return (is_hidden ? "(." : "(") + name + ")";
  }

  std::vector<Option> values(const pb::FieldDescriptor& field, const std::vector<WireField>& occurrences,
                             size_t depth) {
    std::vector<Option> found;
    std::string merged;  // the occurrences of a single message
    bool is_default = false;
    for (const WireField& each : occurrences) {
      is_default = each.bytes.empty() && each.bits == 0;
      if (each.type == WireType::bytes && field.is_packable()) {
        for (WireReader packed(each.bytes, field.full_name()); !packed.at_end();) {
          found.push_back(number_option(field, packed.number(wire_type(field.type()))));
        }
      } else if (each.type != wire_type(field.type())) {
        refuse({"the option ", field.full_name(), " has a value that is not of the type ", field.type_name()});
      } else if (is_number(field.type())) {
        found.push_back(number_option(field, each.bits));
      } else if (field.message_type() == nullptr) {
        found.push_back({"", Option::Kind::string, std::string(each.bytes.text())});
      } else if (field.is_repeated()) {
        found.push_back({"", Option::Kind::message, "", fields(*field.message_type(), each.bytes, depth + 1)});
      } else {
        merged += each.bytes.text();
      }
    }
    if (field.is_map()) {
      const auto key = [](const Option& entry) {
        return !entry.parts.empty() && entry.parts[0].name == "key" ? std::string_view(entry.parts[0].text) : "";
      };
      std::stable_sort(found.begin(), found.end(), [&](const Option& a, const Option& b) { return key(a) < key(b); });
    }
    if (field.is_repeated()) return found;
    if (field.message_type() != nullptr) {
      return {{"", Option::Kind::message, "", fields(*field.message_type(), BytesView::of(merged), depth + 1)}};
    }
    // Encoders differ in whether they write such a default.
    const bool is_implied =
        !field.is_extension() && (!field.has_presence() || field.containing_type()->options().map_entry());
    if (is_default && is_implied) return {};
    return {found.back()};
  }

  const pb::DescriptorPool& pool_;
  const std::string& scope_;
};

}  // namespace

std::vector<Option> written_options(const pb::Message& options) {
  std::vector<Option> found;
  for (const pb::UninterpretedOption* written : uninterpreted(options)) found.push_back(written_option(*written));
  return found;
}

std::vector<Option> linked_options(const pb::Message& options, const pb::DescriptorPool& pool,
                                   const std::string& scope) {
  const std::string bytes = options.SerializeAsString();
  if (bytes.empty()) return {};
  return OptionDecoder(pool, scope).fields(declaration_of(options), BytesView::of(bytes), 0);
}

void interpret_options(const FileProto& written, const pb::DescriptorPool* pool, FileProto& file) {
  visit_options(written, file, written.package(),
                [&](const pb::Message& options, const std::string& scope, auto& into) {
                  encode_options(options, pool, scope, *into.mutable_options());
                });
}

void restore_options(const FileProto& original, FileProto& file) {
  visit_options(file, file, "", [](const auto&, const std::string&, auto& element) { element.clear_options(); });
  visit_options(original, file, "",
                [](const auto& options, const std::string&, auto& element) { *element.mutable_options() = options; });
}

void check_binary_options(const FileProto& file) {
  visit_options(file, file, file.package(), [](const auto& options, const std::string&, const auto&) {
    if (options.uninterpreted_option_size() > 0) {
      refuse({"the descriptor has uninterpreted options; expects one that protoc has linked, or the text"});
    }
    if constexpr (std::is_same_v<decltype(options), const pb::MessageOptions&>) {
      if (options.message_set_wire_format()) refuse({"the option message_set_wire_format is not supported"});
    }
  });
}

}  // namespace ottla::protobuf
