#include "cluster/cli/dump/file_dump.h"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <utility>

#include "core/foundation/base/hex.h"
#include "core/foundation/base/utf8.h"

namespace ottla::cli {
namespace {

bool is_readable(std::string_view text) {
  const bool plain = std::none_of(text.begin(), text.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; });
  return plain && is_utf8(text);
}

std::string readable_text(std::optional<BytesView> value) {
  if (!value) return "null";
  const std::string_view text = value->text();
  if (!is_readable(text)) return "0x" + hex_encode(*value);
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out += '"';
}

void write_bytes(JsonWriter& json, std::optional<BytesView> value) { value ? json.base64(*value) : json.null(); }

}  // namespace

DumpLine::DumpLine(std::string_view file, std::string_view type, bool json) : type_(type) {
  if (!json) return;
  out_ = std::make_unique<std::string>();
  json_ = std::make_unique<JsonWriter>(*out_);
  json_->begin_object();
  text("file", file);
  text("type", type);
}

void DumpLine::number(std::string_view name, int64_t value) {
  if (!json_) return add(name, std::to_string(value));
  json_->key(name), json_->number(value);
}

void DumpLine::boolean(std::string_view name, bool value) {
  if (!json_) return add(name, value ? "yes" : "no");
  json_->key(name), json_->boolean(value);
}

void DumpLine::text(std::string_view name, std::string_view value) {
  if (!json_) return add(name, std::string(value));
  json_->key(name), json_->string(value);
}

void DumpLine::time(std::string_view name, Timestamp at) {
  if (json_) return number(name, at.ms());
  const std::time_t seconds = at.ms() / 1000;
  std::tm parts{};
  char text[] = "-2147483648-01-31 23:59:59";
  const bool is_time = at.ms() >= 0 && ::gmtime_r(&seconds, &parts) != nullptr &&
                       std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &parts) > 0;
  add(name, is_time ? text : std::to_string(at.ms()));
}

void DumpLine::bytes(std::string_view name, std::optional<BytesView> value) {
  if (!json_) return add(name, readable_text(value));
  json_->key(name), write_bytes(*json_, value);
}

void DumpLine::headers(std::string_view name, HeadersView headers) {
  if (json_) {
    json_->key(name);
    json_->begin_array();
    for (const HeaderView& header : headers) {
      json_->begin_object();
      json_->key("key"), json_->base64(header.key);
      json_->key("value"), write_bytes(*json_, header.value);
      json_->end_object();
    }
    json_->end_array();
  } else if (headers.count() > 0) {
    std::string text;
    for (const HeaderView& header : headers) {
      text.append(text.empty() ? "[" : ", ")
          .append(readable_text(header.key))
          .append("=")
          .append(readable_text(header.value));
    }
    add(name, text + "]");
  }
}

FileDump::FileDump(std::string path, DumpOptions options) : path_(std::move(path)), options_(options) {
  if (!options_.json) std::printf("%s\n", path_.c_str());
}

void FileDump::print(DumpLine line) {
  if (!line.json_) return table_.add(line.type_, line.members_);
  line.json_->end_object();
  std::puts(line.out_->c_str());
}

void FileDump::problem(std::optional<int64_t> position, std::string_view what) {
  damaged_ = true;
  if (options_.json) {
    DumpLine found = line("problem");
    if (position) found.number("position", *position);
    found.text("problem", what);
    print(std::move(found));
  }
  const std::string place = position ? "position " + std::to_string(*position) + ": " : "";
  table_.flush();
  std::fflush(stdout);  // so that the message follows its line on a terminal
  std::fprintf(stderr, "ottla: %s: %s%.*s\n", path_.c_str(), place.c_str(), static_cast<int>(what.size()), what.data());
}

}  // namespace ottla::cli
