// The values of all schema formats in one model. A decoder passes a value to a ValueSink, which makes JSON or Arrow's
// columns of it.
//
//   kind        the sink gets                                       in plain JSON (json_sink.h), which encoders take
//   null        null()                                              null
//   boolean     boolean()                                           true
//   int32, int64, uint32    integer()                               7
//   uint64      unsigned_integer()                                  7
//   float32, float64        real()                                  1.5, "NaN", "Infinity", "-Infinity"
//   string, uuid, enumeration    text(), which is UTF-8             "text"
//   bytes       bytes()                                             base64
//   decimal     bytes(): unscaled, two's complement, big-endian     12.50, with all digits; encoders take a string, too
//   date        integer(): days since 1970                          "2026-01-31"
//   time        integer(): units since midnight                     "23:59:00.250"
//   timestamp   integer(): units since 1970                         "2026-01-31T23:59:00.250Z"; without Z if local
//   list        begin_list(), the elements, end_list()              [...]
//   map         begin_map(), key and value in turns, end_map()      {...}; a key that is no string is quoted
//   record      begin_record(), field(i) and its value, end_record()    {...}
//   choice      branch(i) and its value                             the value; or {"NAME": value}, see below
//   json        text(): any JSON value, well-formed                 itself
//
// Each field of a record comes exactly once, in any order. A choice is ambiguous if two of its branches may look alike
// in JSON (is_ambiguous()). Then a value other than null is written as {"NAME": value}, with the name of its branch.
// Encoders take that form for every choice, and otherwise use the first branch that fits.
//
// A date or timestamp beyond the years 0 to 9999, and a time beyond the day, are written as their number. Encoders take
// numbers for them, too. An encoder never rounds or drops anything: such a value, or an unknown member, is an error.
// (A float32 takes the nearest value, though.)
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"

namespace ottla {

// Types belong to their schema. They may be recursive, but only by way of a record.
struct DataType {
  enum class Kind : uint8_t {
    null,
    boolean,
    int32,
    int64,
    uint32,
    uint64,
    float32,
    float64,
    string,
    uuid,
    enumeration,
    bytes,
    decimal,
    date,
    time,
    timestamp,
    list,
    map,
    record,
    choice,
    json,
  };
  struct Child {
    // Only fields and branches have names.
    std::string name;
    const DataType* type = nullptr;
  };

  Kind kind = Kind::null;
  std::string name{};  // the full name of a record or an enumeration
  // A list's element; a map's key and value; a record's fields; a choice's branches. An optional value is a choice with
  // a branch of the kind null.
  std::vector<Child> children{};
  // Only a decimal has a precision.
  int32_t precision = 0;
  int32_t scale = 0;      // digits after the point: of a decimal; of the seconds of a time or timestamp (3, 6 or 9)
  bool is_local = false;  // a timestamp without a time zone
};

// Whether two branches of a choice may have the same kind of JSON value.
bool is_ambiguous(const DataType& choice);

// Views are valid during the call. After a decoder's error the value is incomplete, and the sink's owner discards it.
class ValueSink {
 public:
  virtual ~ValueSink() = default;
  virtual void null() = 0;
  virtual void boolean(bool value) = 0;
  virtual void integer(int64_t value) = 0;
  virtual void unsigned_integer(uint64_t value) = 0;
  virtual void real(double value) = 0;
  virtual void text(std::string_view value) = 0;
  virtual void bytes(BytesView value) = 0;
  virtual void begin_list() = 0;
  virtual void end_list() = 0;
  virtual void begin_map() = 0;
  virtual void end_map() = 0;
  virtual void begin_record() = 0;
  virtual void field(size_t index) = 0;
  virtual void end_record() = 0;
  virtual void branch(size_t index) = 0;
  // Comes in place of integer() for a timestamp in UTC, of the years 1 to 9999, whose nanoseconds do not fit 64 bits.
  // False: the sink cannot hold it, and the decoder fails.
  virtual bool far_timestamp(int64_t /*seconds*/, int32_t /*nanos*/) { return false; }
};

}  // namespace ottla
