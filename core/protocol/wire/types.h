// The types of a message's members: bool, int8_t to int64_t, uint16_t, uint32_t, double, Uuid, the views below,
// Nullable of a view or struct, and structs of these. None of them owns memory and all are trivially copyable, so an
// arena can drop messages without destructors.
//
// A view is valid as long as the bytes it points to. For a decoded message these are in the frame and the arena; for a
// built one, wherever the builder put them.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/uuid.h"
#include "core/protocol/wire/versions.h"

namespace ottla::wire {

// The place and the number of bytes or elements. Every view derives from this and adds no members, so the interpreter
// can read and write any view as a View. A count of kNull means null; only Nullable shows that to users.
struct View {
  static constexpr uint32_t kNull = UINT32_MAX;

  constexpr View() = default;
  constexpr View(const void* from, size_t size) : data(from), count(static_cast<uint32_t>(size)) {
    OTTLA_ASSERT(size < kNull, size);
  }

  const void* data = nullptr;
  uint32_t count = 0;
};

// Text. It should be UTF-8, but the codec does not check that, and neither does Kafka.
struct String : View {
  using Source = std::string_view;
  constexpr String() = default;
  // NOLINTBEGIN(google-explicit-constructor): text is text
  constexpr String(std::string_view text) : View(text.data(), text.size()) {}
  constexpr String(const char* text) : String(std::string_view(text)) {}
  operator std::string_view() const { return view(); }
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] std::string_view view() const { return {static_cast<const char*>(data), count}; }
  [[nodiscard]] constexpr size_t size() const { return count; }
  [[nodiscard]] constexpr bool empty() const { return count == 0; }
  friend bool operator==(String a, String b) { return a.view() == b.view(); }
  friend auto operator<=>(String a, String b) { return a.view() <=> b.view(); }
};

struct Bytes : View {
  using Source = BytesView;
  constexpr Bytes() = default;
  constexpr Bytes(BytesView bytes) : View(bytes.data(), bytes.size()) {}  // NOLINT(google-explicit-constructor)
  operator BytesView() const { return view(); }                           // NOLINT(google-explicit-constructor)

  [[nodiscard]] BytesView view() const { return {static_cast<const uint8_t*>(data), count}; }
  [[nodiscard]] constexpr size_t size() const { return count; }
  [[nodiscard]] constexpr bool empty() const { return count == 0; }
  friend bool operator==(Bytes a, Bytes b) { return a.view() == b.view(); }
};

// Record batches. Their bytes may be in a file instead of in memory. Then only their size is known here, and the sender
// inserts them where encode() left a gap (see codec.h).
struct Records : View {
  using Source = BytesView;
  constexpr Records() = default;
  constexpr Records(BytesView bytes) : View(bytes.data(), bytes.size()) {}  // NOLINT(google-explicit-constructor)
  static constexpr Records external(size_t size) {
    Records records;
    records.count = View(nullptr, size).count;
    return records;
  }

  [[nodiscard]] bool is_external() const { return data == nullptr && count > 0; }
  [[nodiscard]] BytesView view() const {
    OTTLA_ASSERT(!is_external());
    return {static_cast<const uint8_t*>(data), count};
  }
  [[nodiscard]] constexpr size_t size() const { return count; }
  [[nodiscard]] constexpr bool empty() const { return count == 0; }
};

template <class T>
struct Array : View {
  using Source = std::span<const T>;

  constexpr Array() = default;
  // Makes a view of anything contiguous that outlives the message: a span of the arena, a vector, a plain array.
  template <class Range>
    requires(!std::is_base_of_v<View, std::remove_cvref_t<Range>> && std::is_convertible_v<Range,
                                                                                           Source>)
  constexpr Array(Range&& elements)  // NOLINT(google-explicit-constructor,
                                     // bugprone-forwarding-reference-overload)
      : View(Source(elements).data(), Source(elements).size()) {}

  [[nodiscard]] const T* begin() const { return static_cast<const T*>(data); }
  [[nodiscard]] const T* end() const { return begin() + count; }
  [[nodiscard]] constexpr size_t size() const { return count; }
  [[nodiscard]] constexpr bool empty() const { return count == 0; }
  const T& operator[](size_t at) const {
    OTTLA_ASSERT(at < count, at, count);
    return begin()[at];
  }
};

struct Null {};
struct Empty {};
inline constexpr Null null;    // topics = null;
inline constexpr Empty empty;  // topics = empty: an array without elements, or a struct with its defaults

// A view that may be null, and is null until something is assigned. `if (topics) use(*topics);`
template <class T>
struct Nullable {
  static_assert(std::is_base_of_v<View, T> && sizeof(T) == sizeof(View), "views and structs may be nullable");

  constexpr Nullable() { value_.count = View::kNull; }
  // NOLINTBEGIN(google-explicit-constructor)
  constexpr Nullable(Null) : Nullable() {}
  constexpr Nullable(Empty) {}
  constexpr Nullable(T value) : value_(value) {}
  template <class U>
    requires(!std::is_same_v<std::remove_cvref_t<U>, Nullable> && std::is_convertible_v<U, typename T::Source>)
  constexpr Nullable(U&& value)  // NOLINT(bugprone-forwarding-reference-overload)
      : value_(typename T::Source(std::forward<U>(value))) {}
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] constexpr bool is_null() const { return value_.count == View::kNull; }
  constexpr explicit operator bool() const { return !is_null(); }
  constexpr const T& operator*() const {
    OTTLA_ASSERT(!is_null());
    return value_;
  }
  constexpr const T* operator->() const { return &**this; }
  // The value, or an empty one if it is null.
  [[nodiscard]] constexpr T or_empty() const { return is_null() ? T() : value_; }

 private:
  T value_;
};

template <class T>
inline constexpr T kEmpty{};

// A struct that may be null is stored elsewhere, usually in the arena. The pointer is untyped, because the interpreter
// writes it without knowing T.
template <class T>
  requires(std::is_class_v<T> && !std::is_base_of_v<View, T>)
struct Nullable<T> {
  constexpr Nullable() = default;
  // NOLINTBEGIN(google-explicit-constructor)
  constexpr Nullable(Null) {}
  constexpr Nullable(Empty) : value_(&kEmpty<T>) {}
  constexpr Nullable(const T* value) : value_(value) {}
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] constexpr bool is_null() const { return value_ == nullptr; }
  constexpr explicit operator bool() const { return !is_null(); }
  const T& operator*() const {
    OTTLA_ASSERT(!is_null());
    return *static_cast<const T*>(value_);
  }
  const T* operator->() const { return &**this; }
  // Compares the pointers. To compare the contents, use equal() of codec.h.
  friend constexpr bool operator==(const Nullable&, const Nullable&) = default;

 private:
  const void* value_ = nullptr;
};

// A request or response says which API it belongs to ...
struct Api {
  int16_t key;
  Versions versions;
  Versions flexible = never;
};

// ... and a record says its family and type. internal_records.h says what they mean and what stands before the fields.
enum class RecordFamily : uint8_t {
  group_key,
  group_value,
  transaction_key,
  transaction_value,
  share_key,
  share_value,
  metadata,   // __cluster_metadata
  versioned,  // an int16 version, then the fields: consumer protocol, control records
  plain,      // the fields alone; the reader must know the version
};

struct Record {
  RecordFamily family;
  int16_t type = -1;  // apiKey in Kafka's definitions; -1 if there is none
  Versions versions;
  Versions flexible = never;
};

// Whether a log of messages has to hide a field.
enum class Secrecy : uint8_t {
  none,
  secret,         // a credential, which is never shown
  setting_value,  // shown only if the setting is public (secrets.h). The struct's first field names the setting
};

}  // namespace ottla::wire
