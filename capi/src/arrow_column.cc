#include "capi/src/arrow_column.h"

#include <string_view>

#include "capi/src/table_rows.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla::capi {

ArrowColumn::ArrowColumn(const ArrowSchema& schema, std::string path, size_t depth)
    : path_(std::move(path)), format_(schema.format) {
  constexpr std::string_view kIntegers = "cCsSiIlL";  // signed and unsigned, from 1 to 8 bytes
  const std::string_view format = format_;
  if (depth > limits::kArrowDepthMax) return;
  if (const size_t at = format.size() == 1 ? kIntegers.find(format) : format.npos; at != format.npos) {
    kind_ = Kind::integer;
    width_ = 1 << at / 2;
    is_unsigned_ = at % 2 == 1;
    if (schema.dictionary == nullptr) return;
    layout_ = Layout::dictionary;
    kind_ = parts_.emplace_back(*schema.dictionary, path_, depth + 1).kind_;
    if (kind_ != Kind::bytes && kind_ != Kind::text) kind_ = Kind::other;
  } else if (format == "n") {
    kind_ = Kind::null;
  } else if (format == "z" || format == "Z" || format == "u" || format == "U") {
    kind_ = format == "z" || format == "Z" ? Kind::bytes : Kind::text;
    layout_ = Layout::bounds;
    width_ = format == "z" || format == "u" ? 4 : 8;
  } else if (format == "vz" || format == "vu") {
    kind_ = format == "vz" ? Kind::bytes : Kind::text;
    layout_ = Layout::views;
  } else if (format.starts_with("ts") && format.size() >= 4) {
    kind_ = Kind::timestamp;
    width_ = 8;
  } else if ((format == "+l" || format == "+L" || format == "+m") && schema.n_children == 1) {
    kind_ = Kind::list;
    width_ = format == "+L" ? 8 : 4;
    parts_.emplace_back(*schema.children[0], path_, depth + 1);
  } else if (format == "+s") {
    kind_ = Kind::structure;
    for (int64_t i = 0; i < schema.n_children; ++i) {
      const char* name = schema.children[i]->name;
      parts_.emplace_back(*schema.children[i], (path_.empty() ? "" : path_ + ".") + (name == nullptr ? "" : name),
                          depth + 1);
    }
  }
}

Failure<ClientError> ArrowColumn::malformed(const char* why) const {
  const std::string what = std::string("is not valid Arrow: ") + why;
  return Failure(path_.empty() ? ClientError{ErrorCode::invalid_argument, "the table " + what}
                               : column_error(path_, what));
}

Result<void, ClientError> ArrowColumn::bind(const ArrowArray& array, int64_t length) {
  if (array.offset < 0 || array.length < length) return malformed("it has fewer rows than are used");
  if (length == 0 || kind_ == Kind::null || kind_ == Kind::other) return {};
  const bool has_data = layout_ == Layout::bounds || layout_ == Layout::views;
  const bool is_nested = kind_ == Kind::list || kind_ == Kind::structure;
  const int64_t buffer_count = kind_ == Kind::structure ? 1 : has_data ? 3 : 2;
  if (array.n_buffers < buffer_count || (buffer_count > 1 && array.buffers[1] == nullptr) ||
      (array.null_count > 0 && array.buffers[0] == nullptr)) {
    return malformed("a buffer is missing");
  }
  if (is_nested && array.n_children != std::ssize(parts_)) return malformed("its children differ from its schema");
  const auto buffer = [&](int index) { return static_cast<const uint8_t*>(array.buffers[index]); };
  offset_ = array.offset;
  validity_ = array.null_count == 0 ? nullptr : buffer(0);
  if (kind_ == Kind::structure) {
    for (size_t i = 0; i < parts_.size(); ++i) OTTLA_TRY_DONE(parts_[i].bind(*array.children[i], offset_ + length));
    return {};
  }
  values_ = buffer(1);
  if (kind_ == Kind::list || layout_ == Layout::bounds) {
    if (!has_valid_bounds(length)) return malformed("its offsets are negative or decrease");
    if (kind_ == Kind::list) return parts_[0].bind(*array.children[0], integer(length));
    data_ = buffer(2);
    if (data_ == nullptr && integer(length) > 0) return malformed("a buffer is missing");
  } else if (layout_ == Layout::views) {
    if (!has_valid_views(array, length)) return malformed("a view lies outside its buffers");
    view_buffers_ = array.buffers + 2;
  } else if (layout_ == Layout::dictionary) {
    if (array.dictionary == nullptr) return malformed("its dictionary is missing");
    for (int64_t row = 0; row < length; ++row) {
      if (!is_null(row) && (integer(row) < 0 || integer(row) >= array.dictionary->length))
        return malformed("an index lies outside its dictionary");
    }
    return parts_[0].bind(*array.dictionary, array.dictionary->length);
  }
  return {};
}

bool ArrowColumn::has_valid_bounds(int64_t length) const {
  int64_t last = 0;
  for (int64_t row = 0; row <= length; ++row) {
    const int64_t bound = integer(row);
    if (bound < std::exchange(last, bound)) return false;
  }
  return true;
}

// The buffers are the validity, the views, any number with bytes, and the sizes of those.
bool ArrowColumn::has_valid_views(const ArrowArray& array, int64_t length) const {
  const auto* sizes = static_cast<const int64_t*>(array.buffers[array.n_buffers - 1]);
  for (int64_t row = 0; row < length; ++row) {
    if (is_null(row)) continue;
    const auto view = load<View>(row);
    if (view.size < 0) return false;
    if (view.size <= View::kInlineSizeMax) continue;
    if (view.buffer < 0 || view.buffer >= array.n_buffers - 3 || view.start < 0 || sizes == nullptr) return false;
    if (int64_t{view.start} + view.size > sizes[view.buffer] || array.buffers[2 + view.buffer] == nullptr) return false;
  }
  return true;
}

std::optional<BytesView> ArrowColumn::indirect_bytes(int64_t row) const {
  if (layout_ == Layout::dictionary) return parts_[0].bytes(integer(row));
  const auto view = load<View>(row);
  const uint8_t* start = view.size <= View::kInlineSizeMax
                             ? values_ + static_cast<size_t>(row + offset_) * sizeof(View) + sizeof(view.size)
                             : static_cast<const uint8_t*>(view_buffers_[view.buffer]) + view.start;
  return BytesView(start, static_cast<size_t>(view.size));
}

std::optional<int64_t> ArrowColumn::milliseconds(int64_t row) const {
  const int64_t count = integer(row);
  if (count < 0) return std::nullopt;
  switch (kind_ == Kind::timestamp ? format_[2] : 'm') {
    case 's': return count <= INT64_MAX / 1000 ? std::optional(count * 1000) : std::nullopt;
    case 'u': return count / 1000;
    case 'n': return count / 1'000'000;
    default: return count;
  }
}

}  // namespace ottla::capi
