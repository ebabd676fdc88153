// The errors of a partition's log. The broker responds to clients with error_code(). Code that reacts in another way
// looks at code(). Rejections by producer state are here too, because the log does not know about requests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"
#include "core/foundation/io/io_error.h"
#include "core/foundation/model/errors.h"

namespace ottla {

class LogError {
 public:
  enum Code : uint8_t {
    // the state of the log
    not_ready,    // it is dormant, or a job has it (recovery, truncation): try again when it is ready
    quarantined,  // damage was found; the log serves nothing until an operator has inspected it
    offline,      // the disk failed, and the log cannot guarantee durability here
    io,           // one operation failed; the log is as it was, and the next operation may succeed
    no_space,     // the same, because the disk is full
    // the request
    offset_out_of_range,
    batch_too_large,       // does not fit a segment
    offset_not_after_end,  // a follower's batch starts below the log end, or a batch's offsets do not rise
    epoch_too_old,         // a batch of an older leader epoch than the log's latest
    batch_malformed,       // no valid batch has such a header
    // what a producer sent
    out_of_order_sequence,
    reused_sequence,  // of a batch whose transaction has ended
    invalid_producer_epoch,
    producer_fenced,       // a transaction marker of an older epoch than the producer's
    coordinator_fenced,    // a transaction marker of an older coordinator than the last
    invalid_transaction,   // a batch that the producer's open transaction does not allow
    too_many_producers,    // the limit is reached, and all of them have an open transaction
    no_room_for_producer,  // none of the others may be forgotten yet
    // what the partition's replicas allow
    not_enough_replicas,  // fewer replicas than min.insync.replicas would have the batch
  };

  // NOLINTNEXTLINE(google-explicit-constructor): `return Failure(LogError::not_ready);` is the point
  constexpr LogError(Code code) : code_(code) {}
  // A failed operation of the disk: no_space or io.
  explicit constexpr LogError(IoError cause) : cause_(cause), code_(cause == IoError::no_space ? no_space : io) {}

  [[nodiscard]] constexpr Code code() const { return code_; }
  [[nodiscard]] constexpr IoError cause() const { return cause_; }  // of io and no_space
  friend constexpr bool operator==(const LogError& error, Code code) { return error.code_ == code; }
  friend constexpr bool operator==(const LogError&, const LogError&) = default;

 private:
  IoError cause_ = IoError::io;
  Code code_;
};

template <class T = void>
using LogResult = Result<T, LogError>;

// The error code for clients. Never unknown_server_error, because a producer must know whether to try again.
ErrorCode error_code(LogError error);
std::string_view text(LogError::Code code);  // "offset out of range"

// The ways in which the bytes of a file can be wrong. The reaction is always the same: the file is not trusted. The
// reason is only for log messages.
enum class FormatError : uint8_t {
  too_short,
  size_mismatch,  // not a whole number of entries, or longer than it says
  too_large,
  bad_version,
  bad_checksum,
  bad_number,     // not a number, negative, or out of its range
  not_ascending,  // entries must rise and do not
  beyond_log,     // points above the end of what it describes
  bad_identity,   // belongs to something else
  bad_text,       // a line of the wrong form
};
std::string_view text(FormatError error);

template <class T>
using FormatResult = Result<T, FormatError>;

}  // namespace ottla
