#include "capi/src/typed_column.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "capi/src/arrow_parts.h"
#include "cluster/schema/value_text.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla::capi {
namespace {

__extension__ using Unscaled = __int128;

constexpr int32_t kDecimal128Digits = 38;
constexpr uint8_t kIsSet = 1;    // push_back() of an lvalue is inlined, and that of a temporary is not
constexpr size_t kCellSize = 8;  // what a value or a null counts for, without its text

Unscaled ten_to_the(int32_t exponent) {
  Unscaled power = 1;
  while (exponent-- > 0) power *= 10;
  return power;
}

// Arrow wants an address even for no values.
template <class T>
const void* address_of(const std::vector<T>& values) {
  alignas(Unscaled) static constexpr uint8_t kNothing[sizeof(Unscaled)] = {};
  return values.empty() ? static_cast<const void*>(kNothing) : values.data();
}

}  // namespace

enum class TypedColumn::Layout : uint8_t {
  null,
  boolean,
  bits32,
  bits64,
  decimal,
  bytes,  // or text
  json,
  list,
  map,
  record,
  choice,
  optional,  // it has no cells, and stands for its only child
};

struct TypedColumn::Cells {
  std::vector<uint8_t> is_set;
  std::vector<uint8_t> bytes;   // or a byte for each boolean
  std::vector<int32_t> narrow;  // values, or the bounds of maps
  std::vector<int64_t> wide;    // values, two for each decimal, or the bounds of texts and lists
};

struct TypedColumn::Node {
  Layout layout = Layout::null;
  const DataType* type = nullptr;
  // The name of the nearest enclosing field, for error messages.
  std::string_view name;
  std::string format = "n";
  Cells cells;
  std::vector<std::unique_ptr<Node>> children;  // as those of the type; null for a choice's branch of the kind null
  Node* successor = nullptr;                    // in a list or a map: gets the value after this one
  size_t null_size = kCellSize;                 // a null in a struct is a null in each member
  // The range of an integer column.
  int64_t lowest = INT64_MIN;
  int64_t highest = INT64_MAX;
  Unscaled decimal_end = 0;

  [[nodiscard]] Node& only_child() const {
    return **std::ranges::find_if(children, [](auto& child) { return !!child; });
  }
  [[nodiscard]] size_t length() const {
    return layout == Layout::optional ? only_child().length() : cells.is_set.size();
  }

  // Whether the cells from `first` on all differ. The keys of a map are checked with this.
  [[nodiscard]] bool are_distinct(size_t first) const {
    const auto bytes_of = [](const auto* values, size_t count) {
      return std::string_view(reinterpret_cast<const char*>(values), count * sizeof(*values));
    };
    std::vector<std::string_view> keys;
    for (size_t at = first; at < length(); ++at) {
      switch (layout) {
        case Layout::boolean: keys.push_back(bytes_of(&cells.bytes[at], 1)); break;
        case Layout::bits32: keys.push_back(bytes_of(&cells.narrow[at], 1)); break;
        case Layout::bits64: keys.push_back(bytes_of(&cells.wide[at], 1)); break;
        case Layout::bytes:
          keys.push_back(
              bytes_of(cells.bytes.data() + cells.wide[at], static_cast<size_t>(cells.wide[at + 1] - cells.wide[at])));
          break;
        default: break;  // no schema has other keys
      }
    }
    std::ranges::sort(keys);
    return std::ranges::adjacent_find(keys) == keys.end();
  }

  void follow_with(Node* next) {
    successor = next;
    if (layout != Layout::choice && layout != Layout::optional) return;
    for (const auto& child : children) {
      if (child) child->follow_with(next);
    }
  }

  void append_null() {
    switch (layout) {
      case Layout::optional: return only_child().append_null();
      case Layout::null: break;
      case Layout::boolean: cells.bytes.push_back(0); break;
      case Layout::bits32: cells.narrow.push_back(0); break;
      case Layout::bits64: cells.wide.push_back(0); break;
      case Layout::decimal: cells.wide.resize(cells.wide.size() + 2); break;
      case Layout::bytes:
      case Layout::json:
      case Layout::list: cells.wide.push_back(cells.wide.back()); break;
      case Layout::map: cells.narrow.push_back(cells.narrow.back()); break;
      case Layout::record:
      case Layout::choice:
        for (const auto& child : children) {
          if (child) child->append_null();
        }
    }
    cells.is_set.push_back(0);
  }

  // Keeps the first cells. With 0 it also prepares a new node.
  void truncate(size_t count) {
    size_t child_count = count;
    switch (layout) {
      case Layout::boolean: cells.bytes.resize(count); break;
      case Layout::bits32: cells.narrow.resize(count); break;
      case Layout::bits64: cells.wide.resize(count); break;
      case Layout::decimal: cells.wide.resize(2 * count); break;
      case Layout::bytes:
      case Layout::json:
        cells.wide.resize(count + 1);
        cells.bytes.resize(static_cast<size_t>(cells.wide.back()));
        break;
      case Layout::list:
        cells.wide.resize(count + 1);
        child_count = static_cast<size_t>(cells.wide.back());
        break;
      case Layout::map:
        cells.narrow.resize(count + 1);
        child_count = static_cast<size_t>(cells.narrow.back());
        break;
      default: break;
    }
    if (layout != Layout::optional) cells.is_set.resize(count);
    for (const auto& child : children) {
      if (child) child->truncate(child_count);
    }
  }

  [[nodiscard]] ArrowSchema schema(std::string_view own_name, bool nullable = true) const {
    if (layout == Layout::optional) return only_child().schema(own_name, nullable);
    std::vector<ArrowSchema> parts;
    if (layout == Layout::list) {
      parts = {children[0]->schema("item")};
    } else if (layout == Layout::map) {
      parts = {make_schema("entries", "+s", {children[0]->schema("key", false), children[1]->schema("value")})};
    } else {
      for (size_t i = 0; i < children.size(); ++i) {
        if (children[i]) parts.push_back(children[i]->schema(type->children[i].name));
      }
    }
    return make_schema(own_name, format, std::move(parts), nullable);
  }

  ArrowArray take() {
    if (layout == Layout::optional) return only_child().take();
    const auto taken = std::make_shared<const Cells>(std::exchange(cells, {}));
    const size_t count = taken->is_set.size();
    const auto expect_as_many = [](auto& next, const auto& last) { next.reserve(last.size() + last.size() / 8); };
    expect_as_many(cells.is_set, taken->is_set);
    expect_as_many(cells.bytes, taken->bytes);
    expect_as_many(cells.narrow, taken->narrow);
    expect_as_many(cells.wide, taken->wide);
    auto parts = std::make_unique<ArrayParts>();
    if (layout == Layout::null) return make_array(count, static_cast<int64_t>(count), std::move(parts));
    parts->owner = taken;
    parts->buffers = {nullptr};
    if (layout == Layout::boolean) {
      parts->bits = pack_bits(taken->bytes);
      parts->buffers.push_back(address_of(parts->bits));
    } else if (layout == Layout::bits32 || layout == Layout::map) {
      parts->buffers.push_back(address_of(taken->narrow));
    } else if (layout != Layout::record && layout != Layout::choice) {
      parts->buffers.push_back(address_of(taken->wide));
    }
    if (layout == Layout::bytes || layout == Layout::json) parts->buffers.push_back(address_of(taken->bytes));
    for (const auto& child : children) {
      if (child) parts->children.push_back(child->take());
    }
    if (layout == Layout::map) {
      auto entries = std::make_unique<ArrayParts>();
      entries->buffers = {nullptr};
      entries->children = std::move(parts->children);
      parts->children = {make_array(static_cast<size_t>(taken->narrow.back()), 0, std::move(entries))};
    }
    const int64_t null_count = mark_nulls(taken->is_set, *parts);
    return make_array(count, null_count, std::move(parts));
  }
};

// Expands a type into a tree of nodes.
class TypedColumn::Planner {
 public:
  explicit Planner(bool is_strict) : is_strict_(is_strict) {}

  std::unique_ptr<Node> plan(const DataType& type, std::string_view name) {
    using Kind = DataType::Kind;
    auto node = std::make_unique<Node>();
    node->type = &type;
    node->name = name;
    ++count_;
    const auto use = [&](Layout layout, std::string format) {
      node->layout = layout;
      node->format = std::move(format);
    };
    const std::string unit = type.scale == 3 ? "m" : type.scale == 6 ? "u" : "n";
    switch (can_expand(type) ? type.kind : Kind::json) {
      case Kind::null: break;
      case Kind::boolean: use(Layout::boolean, "b"); break;
      case Kind::int32: use(Layout::bits32, "i"); break;
      case Kind::int64: use(Layout::bits64, "l"); break;
      case Kind::uint32: use(Layout::bits32, "I"); break;
      case Kind::uint64: use(Layout::bits64, "L"); break;
      case Kind::float32: use(Layout::bits32, "f"); break;
      case Kind::float64: use(Layout::bits64, "g"); break;
      case Kind::string:
      case Kind::uuid:
      case Kind::enumeration: use(Layout::bytes, kArrowText); break;
      case Kind::bytes: use(Layout::bytes, kArrowBytes); break;
      case Kind::json: use(Layout::json, kArrowText); break;
      case Kind::decimal:
        if (type.precision < std::max(1, type.scale) || type.precision > kDecimal128Digits) {
          use(Layout::bytes, kArrowText);
          break;
        }
        use(Layout::decimal, "d:" + std::to_string(type.precision) + "," + std::to_string(type.scale));
        node->decimal_end = ten_to_the(type.precision);
        break;
      case Kind::date:
        use(Layout::bits32, "tdD");
        node->lowest = INT32_MIN;
        node->highest = INT32_MAX;
        break;
      case Kind::time:
        use(type.scale == 3 ? Layout::bits32 : Layout::bits64, "tt" + unit);
        node->lowest = 0;
        node->highest = static_cast<int64_t>(86'400 * ten_to_the(type.scale) - 1);
        break;
      case Kind::timestamp:
        use(Layout::bits64, "ts" + unit + (type.is_local ? ":" : ":UTC"));
        if (is_strict_ && type.scale == 3) {
          node->lowest = INT64_MIN / 1000;
          node->highest = INT64_MAX / 1000;
        }
        break;
      case Kind::list: use(Layout::list, "+L"); break;
      case Kind::map: use(Layout::map, "+m"); break;
      case Kind::record: use(Layout::record, "+s"); break;
      case Kind::choice: use(member_count(type) == 1 ? Layout::optional : Layout::choice, "+s"); break;
    }
    if (node->layout >= Layout::list) plan_children(*node);
    return node;
  }

 private:
  static bool is_member(const DataType& parent, const DataType::Child& child) {
    return parent.kind != DataType::Kind::choice || child.type->kind != DataType::Kind::null;
  }
  static size_t member_count(const DataType& type) {
    return static_cast<size_t>(
        std::ranges::count_if(type.children, [&](auto& child) { return is_member(type, child); }));
  }

  [[nodiscard]] bool can_expand(const DataType& type) const {
    if (type.kind != DataType::Kind::record && type.kind != DataType::Kind::choice && type.children.empty())
      return true;
    // The fields of the outermost record are always columns. An optional value adds none.
    const bool is_optional =
        type.kind == DataType::Kind::choice && type.children.size() == 2 && member_count(type) == 1;
    if (!is_optional && !path_.empty() && count_ + type.children.size() > limits::kArrowColumnsMax) return false;
    if (path_.size() >= limits::kArrowDepthMax || member_count(type) == 0) return false;
    return type.kind != DataType::Kind::record || std::ranges::find(path_, &type) == path_.end();
  }

  void plan_children(Node& node) {
    path_.push_back(node.type);
    const bool has_items = node.layout == Layout::list || node.layout == Layout::map;
    for (const DataType::Child& child : node.type->children) {
      auto& made = node.children.emplace_back();
      if (!is_member(*node.type, child)) continue;
      made = plan(*child.type, node.layout == Layout::record ? child.name : node.name);
      if (!has_items) node.null_size += made->null_size;
    }
    path_.pop_back();
    for (size_t i = 0; has_items && i < node.children.size(); ++i) {
      node.children[i]->follow_with(node.children[(i + 1) % node.children.size()].get());
    }
  }

  const bool is_strict_;
  std::vector<const DataType*> path_;
  size_t count_ = 0;
};

TypedColumn::TypedColumn(const DataType& type, bool is_strict)
    : is_strict_(is_strict),
      root_(Planner(is_strict).plan(type, "")),
      nowhere_(std::make_unique<Node>()),
      no_value_(std::make_unique<Node>()) {
  nowhere_->layout = Layout::json;
  root_->truncate(0);
}

TypedColumn::~TypedColumn() = default;

ArrowSchema TypedColumn::schema(std::string_view name) const { return root_->schema(name); }

void TypedColumn::begin_row() {
  next_ = root_.get();
  open_.clear();
  is_in_json_ = false;
  error_.clear();
  row_start_ = size_;
}

void TypedColumn::null_row() {
  root_->truncate(row_count_++);
  root_->append_null();
  size_ = row_start_ + root_->null_size;
}

ArrowArray TypedColumn::take() {
  const ArrowArray array = root_->take();
  root_->truncate(0);
  row_count_ = size_ = 0;
  return array;
}

void TypedColumn::fail(std::string why) {
  if (error_.empty()) error_ = std::move(why);
  next_ = nowhere_.get();
  is_in_json_ = true;
}

// A few bytes of a payload may stand for many nulls, or for long defaults.
inline bool TypedColumn::grow(size_t size) {
  size_ += size;
  if (size_ - row_start_ <= limits::kArrowRowSizeMax) [[likely]]
    return true;
  fail("it takes more than " + std::to_string(limits::kArrowRowSizeMax >> 20) + " MiB as columns");
  return false;
}

template <class Write>
[[gnu::noinline]] void TypedColumn::write_json(Write write) {
  if (!error_.empty()) return;
  if (!is_in_json_) {
    text_.clear();
    json_.begin(*next_->type, text_);
  }
  write();
  is_in_json_ = !json_.is_done();
  if (!is_in_json_) return add_bytes(*next_, text_);
  if (text_.size() > limits::kArrowRowSizeMax) grow(text_.size());
}

inline void TypedColumn::add_bytes(Node& node, std::string_view bytes) {
  if (!grow(kCellSize + bytes.size())) return;
  const auto* data = reinterpret_cast<const uint8_t*>(bytes.data());
  node.cells.bytes.insert(node.cells.bytes.end(), data, data + bytes.size());
  node.cells.wide.push_back(std::ssize(node.cells.bytes));
  node.cells.is_set.push_back(kIsSet);
  next_ = node.successor;
}

void TypedColumn::add_decimal(Node& node, BytesView unscaled) {
  Unscaled value = !unscaled.empty() && unscaled[0] >= 0x80 ? -1 : 0;
  bool fits = true;
  for (const uint8_t byte : unscaled) {
    fits &= (value << 8) >> 8 == value;
    value = value << 8 | byte;
  }
  if (!fits || value >= node.decimal_end || value <= -node.decimal_end) {
    return fail("field " + std::string(node.name) + " has more than the " + std::to_string(node.type->precision) +
                " digits of its type");
  }
  if (!grow(2 * kCellSize)) return;
  node.cells.wide.push_back(static_cast<int64_t>(value));
  node.cells.wide.push_back(static_cast<int64_t>(value >> 64));
  node.cells.is_set.push_back(kIsSet);
  next_ = node.successor;
}

void TypedColumn::add_null(Node& node) {
  if (grow(node.null_size)) node.append_null();
}

void TypedColumn::null() {
  Node& node = *next_;
  if (node.layout == Layout::json) return write_json([&] { json_.null(); });
  next_ = node.successor;
  if (&node != no_value_.get()) add_null(node);
}

void TypedColumn::boolean(bool value) {
  Node& node = *next_;
  if (node.layout == Layout::json) return write_json([&] { json_.boolean(value); });
  if (!grow(kCellSize)) return;
  node.cells.bytes.push_back(value ? 1 : 0);
  node.cells.is_set.push_back(kIsSet);
  next_ = node.successor;
}

void TypedColumn::integer(int64_t value) {
  Node& node = *next_;
  if (node.layout == Layout::json) return write_json([&] { json_.integer(value); });
  if (value < node.lowest || value > node.highest) [[unlikely]] {
    return fail("field " + std::string(node.name) + " is " + std::to_string(value) + ", which is not a valid " +
                (node.type->kind == DataType::Kind::time ? "time of day" : "date"));
  }
  if (!grow(kCellSize)) return;
  if (node.layout == Layout::bits32) {
    node.cells.narrow.push_back(static_cast<int32_t>(value));
  } else {
    node.cells.wide.push_back(value);
  }
  node.cells.is_set.push_back(kIsSet);
  next_ = node.successor;
}

void TypedColumn::unsigned_integer(uint64_t value) {
  if (next_->layout == Layout::json) return write_json([&] { json_.unsigned_integer(value); });
  integer(static_cast<int64_t>(value));
}

void TypedColumn::real(double value) {
  if (next_->layout == Layout::json) return write_json([&] { json_.real(value); });
  integer(next_->layout == Layout::bits32 ? std::bit_cast<int32_t>(static_cast<float>(value))
                                          : std::bit_cast<int64_t>(value));
}

void TypedColumn::text(std::string_view value) {
  if (next_->layout == Layout::json) return write_json([&] { json_.text(value); });
  add_bytes(*next_, value);
}

void TypedColumn::bytes(BytesView value) {
  Node& node = *next_;
  if (node.layout == Layout::json) return write_json([&] { json_.bytes(value); });
  if (node.layout == Layout::decimal) return add_decimal(node, value);
  if (node.type->kind != DataType::Kind::decimal) return add_bytes(node, value.text());
  text_.clear();
  append_decimal_text(text_, value, node.type->scale);
  add_bytes(node, text_);
}

void TypedColumn::begin_items() {
  open_.push_back(next_);
  next_ = next_->children[0].get();
}

void TypedColumn::end_items() {
  if (!grow(kCellSize)) return;
  Node& node = *open_.back();
  open_.pop_back();
  const size_t end = node.children[0]->length();
  if (node.layout == Layout::map) {
    if (is_strict_ && !node.children[0]->are_distinct(static_cast<size_t>(node.cells.narrow.back())))
      return fail("field " + std::string(node.name) + " has the same key twice");
    node.cells.narrow.push_back(static_cast<int32_t>(end));
  } else {
    node.cells.wide.push_back(static_cast<int64_t>(end));
  }
  node.cells.is_set.push_back(kIsSet);
  next_ = node.successor;
}

void TypedColumn::begin_list() {
  if (next_->layout == Layout::json) return write_json([&] { json_.begin_list(); });
  begin_items();
}

void TypedColumn::end_list() {
  if (is_in_json_) return write_json([&] { json_.end_list(); });
  end_items();
}

void TypedColumn::begin_map() {
  if (next_->layout == Layout::json) return write_json([&] { json_.begin_map(); });
  begin_items();
}

void TypedColumn::end_map() {
  if (is_in_json_) return write_json([&] { json_.end_map(); });
  end_items();
}

void TypedColumn::begin_record() {
  if (next_->layout == Layout::json) return write_json([&] { json_.begin_record(); });
  if (!grow(kCellSize)) return;
  next_->cells.is_set.push_back(kIsSet);
  open_.push_back(next_);
}

void TypedColumn::field(size_t index) {
  if (is_in_json_) return write_json([&] { json_.field(index); });
  next_ = open_.back()->children[index].get();
}

void TypedColumn::end_record() {
  if (is_in_json_) return write_json([&] { json_.end_record(); });
  next_ = open_.back()->successor;
  open_.pop_back();
}

void TypedColumn::branch(size_t index) {
  Node& node = *next_;
  if (node.layout == Layout::json) return write_json([&] { json_.branch(index); });
  Node* const member = node.children[index].get();
  if (member == nullptr) {
    next_ = no_value_.get();
    next_->successor = node.successor;
    return add_null(node);
  }
  next_ = member;
  if (node.layout == Layout::optional) return;
  node.cells.is_set.push_back(kIsSet);
  for (const auto& other : node.children) {
    if (other && other.get() != member) add_null(*other);
  }
}

}  // namespace ottla::capi
