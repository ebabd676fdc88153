#include "cluster/schema/json_sink.h"

#include <charconv>
#include <cmath>
#include <utility>

#include "cluster/schema/value_text.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/base/real_chars.h"

namespace ottla {

void JsonSink::begin(const DataType& type, std::string& out, size_t size_max) {
  out_ = &out;
  start_ = out.size();
  size_max_ = size_max;
  is_too_large_ = false;
  next_ = &type;
  open_.clear();
}

const DataType& JsonSink::before_value() {
  if (out_->size() - start_ > size_max_) {
    is_too_large_ = true;
    out_->resize(start_);
    value_start_ = start_;
  }
  if (next_ != nullptr) return *std::exchange(next_, nullptr);
  const Open& parent = open_.back();
  const size_t child = parent.type->kind == DataType::Kind::map ? parent.count % 2 : 0;
  if (parent.count > 0) *out_ += child == 0 ? ',' : ':';
  value_start_ = out_->size();
  return *parent.type->children[child].type;
}

void JsonSink::after_value() {
  for (; !open_.empty() && open_.back().type->kind == DataType::Kind::choice; open_.pop_back()) *out_ += '}';
  if (open_.empty()) return;
  const bool is_key = open_.back().type->kind == DataType::Kind::map && open_.back().count % 2 == 0;
  ++open_.back().count;
  if (!is_key || (*out_)[value_start_] == '"') return;
  out_->insert(value_start_, 1, '"');
  *out_ += '"';
}

void JsonSink::null() {
  before_value();
  *out_ += "null";
  after_value();
}

void JsonSink::boolean(bool value) {
  before_value();
  *out_ += value ? "true" : "false";
  after_value();
}

void JsonSink::integer(int64_t value) {
  const DataType& type = before_value();
  *out_ += '"';
  if (append_time_text(*out_, type, value)) {
    *out_ += '"';
  } else {
    out_->pop_back();
    JsonWriter(*out_).number(value);
  }
  after_value();
}

bool JsonSink::far_timestamp(int64_t seconds, int32_t nanos) {
  before_value();
  *out_ += '"';
  append_time_text(*out_, DataType{.kind = DataType::Kind::timestamp, .is_local = true}, seconds);
  if (nanos != 0) out_->append(".").append(std::to_string(1'000'000'000 + nanos).substr(1));
  *out_ += "Z\"";
  after_value();
  return true;
}

void JsonSink::unsigned_integer(uint64_t value) {
  before_value();
  JsonWriter(*out_).number(value);
  after_value();
}

void JsonSink::real(double value) {
  if (before_value().kind == DataType::Kind::float32 && std::isfinite(value)) {
    // The fewest digits that give this float: 0.1, and not 0.10000000149011612.
    char digits[32];
    reals::from_chars(digits, std::to_chars(digits, std::end(digits), static_cast<float>(value)).ptr, value);
  }
  JsonWriter(*out_).number(value);
  after_value();
}

void JsonSink::text(std::string_view value) {
  if (before_value().kind == DataType::Kind::json) {
    *out_ += value;
  } else if (!is_too_large_) {
    JsonWriter(*out_).string(value);
  }
  after_value();
}

void JsonSink::bytes(BytesView value) {
  if (const DataType& type = before_value(); type.kind == DataType::Kind::decimal) {
    append_decimal_text(*out_, value, type.scale);
  } else if (!is_too_large_) {
    JsonWriter(*out_).base64(value);
  }
  after_value();
}

void JsonSink::open(char bracket) {
  const DataType& type = before_value();
  open_.push_back({&type});
  *out_ += bracket;
}

void JsonSink::close(char bracket) {
  open_.pop_back();
  *out_ += bracket;
  after_value();
}

void JsonSink::field(size_t index) {
  const DataType::Child& child = open_.back().type->children[index];
  if (open_.back().count > 0) *out_ += ',';
  if (!is_too_large_) JsonWriter(*out_).string(child.name);
  *out_ += ':';
  next_ = child.type;
}

void JsonSink::branch(size_t index) {
  const DataType& choice = before_value();
  const DataType::Child& child = choice.children[index];
  next_ = child.type;
  if (child.type->kind == DataType::Kind::null || !is_ambiguous(choice)) return;
  open_.push_back({&choice});
  *out_ += '{';
  if (!is_too_large_) JsonWriter(*out_).string(child.name);
  *out_ += ':';
}

}  // namespace ottla
