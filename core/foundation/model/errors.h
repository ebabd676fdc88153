// All errors in one table: the 138 codes of Kafka's protocol and our own.
//
// A row of errors.inc has an error's number, name and class, and one sentence. The enumeration, Kafka's spelling
// of the name, the predicates, the reference page and the bindings' constants all come from the rows. There is a code
// of its own only where callers react differently. Other differences go into the text beside the code.
//
// Numbers from -1 up are Kafka's and travel on the wire. Numbers below -1 never leave the process: client
// libraries and embedded clusters use them for errors that no broker reported.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace ottla {

enum class ErrorCode : int16_t {
#define OTTLA_ERROR(number, name, class_, description) name = (number),
#include "core/foundation/model/errors.inc"
#undef OTTLA_ERROR
};

// The right reaction to an error, which holds for most requests. Code that handles a
// request with another rule must know that rule: a fenced static member, say, aborts the transaction that it was
// committing for.
enum class ErrorClass : uint8_t {
  success,
  refused,    // repeating the request will fail again, so change it or give up
  retriable,  // repeating the request on the same node may succeed later
  refresh,    // retriable after a metadata refresh: the request went to the wrong node
  abortable,  // abort the transaction, and go on with the producer; without a transaction: refused
  fatal,      // the producer, member or connection cannot go on; make a new one
};

struct ErrorInfo {
  ErrorCode code;
  std::string_view name;        // Kafka's spelling: OFFSET_OUT_OF_RANGE
  std::string_view identifier;  // ours: offset_out_of_range
  ErrorClass error_class;
  std::string_view description;  // one sentence
};

// All rows: Kafka's by ascending number from -1, then ours by descending number.
std::span<const ErrorInfo> errors();

// The row of a code; that of unknown_server_error for numbers without a row.
const ErrorInfo& error_info(ErrorCode code);

// Reads a code from the wire. Unknown numbers, which newer brokers may send, and our own numbers, which no correct peer
// sends, become unknown_server_error.
ErrorCode error_from_wire(int16_t number);

// Finds an error by Kafka's spelling or ours, ignoring case; null when there is none.
const ErrorInfo* find_error(std::string_view name);

inline std::string_view error_name(ErrorCode code) { return error_info(code).name; }
std::string_view error_class_name(ErrorClass error_class);

constexpr bool is_local(ErrorCode code) { return static_cast<int16_t>(code) < -1; }
inline bool is_retriable(ErrorCode code) {
  const ErrorClass c = error_info(code).error_class;
  return c == ErrorClass::retriable || c == ErrorClass::refresh;
}
inline bool needs_metadata_refresh(ErrorCode code) { return error_info(code).error_class == ErrorClass::refresh; }
inline bool is_abortable(ErrorCode code) { return error_info(code).error_class == ErrorClass::abortable; }
inline bool is_fatal(ErrorCode code) { return error_info(code).error_class == ErrorClass::fatal; }

}  // namespace ottla
