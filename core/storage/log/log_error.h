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
    // --- The state of the log
    // The log is dormant, or a job is recovering or truncating it. Try again when the log is ready.
    not_ready,
    // Damage was found. The log serves nothing until it is repaired or replaced.
    quarantined,
    // The disk has failed, and the log cannot guarantee durability on it.
    offline,
    // One disk operation has failed. The log is unchanged, and the next operation may succeed.
    io,
    // One operation has failed because the disk is full. The log is unchanged.
    no_space,

    // --- The request
    offset_out_of_range,
    // The batch does not fit into a segment.
    batch_too_large,
    // A follower's batch starts below the log end, or the offsets of a batch do not rise.
    offset_not_after_end,
    // The batch has an older leader epoch than the log's latest.
    epoch_too_old,
    // The batch has an invalid header.
    batch_malformed,

    // --- The producer
    out_of_order_sequence,
    // The batch reuses the sequence number of a batch whose transaction has ended.
    reused_sequence,
    invalid_producer_epoch,
    // A transaction marker has an older epoch than the producer.
    producer_fenced,
    // A transaction marker comes from an older coordinator than the last marker did.
    coordinator_fenced,
    // The producer's open transaction does not allow the batch.
    invalid_transaction,
    // The limit on producers is reached, and every producer has an open transaction.
    too_many_producers,
    // The limit on producers is reached, and no other producer may be forgotten yet.
    no_room_for_producer,

    // --- The partition's replicas
    // Fewer replicas than min.insync.replicas would have the batch.
    not_enough_replicas,
  };

  // NOLINTNEXTLINE(google-explicit-constructor): `return Failure(LogError::not_ready);` is the point
  constexpr LogError(Code code) : code_(code) {}
  // Wraps a failed disk operation. The code becomes no_space or io.
  explicit constexpr LogError(IoError cause) : cause_(cause), code_(cause == IoError::no_space ? no_space : io) {}

  [[nodiscard]] constexpr Code code() const { return code_; }
  // The cause is meaningful only for the codes io and no_space.
  [[nodiscard]] constexpr IoError cause() const { return cause_; }
  friend constexpr bool operator==(const LogError& error, Code code) { return error.code_ == code; }
  friend constexpr bool operator==(const LogError&, const LogError&) = default;

 private:
  IoError cause_ = IoError::io;
  Code code_;
};

template <class T = void>
using LogResult = Result<T, LogError>;

// Returns the error code for clients. It is never unknown_server_error, because a producer must know whether to retry.
ErrorCode error_code(LogError error);
// Returns a text for log messages, such as "offset out of range".
std::string_view text(LogError::Code code);

// The ways in which the bytes of a file can be wrong. The reaction is always the same: the file is not trusted. The
// reason is only for log messages.
enum class FormatError : uint8_t {
  too_short,
  // The file does not hold a whole number of entries, or is longer than its header says.
  size_mismatch,
  too_large,
  bad_version,
  bad_checksum,
  // A value is not a number, is negative, or is out of its range.
  bad_number,
  not_ascending,
  // An entry points beyond the end of the segment or log that the file describes.
  beyond_log,
  // The file is of another kind, or has an id that is invalid, repeated or unexpected.
  bad_identity,
  // A line of a text file has the wrong form.
  bad_text,
};
std::string_view text(FormatError error);

template <class T>
using FormatResult = Result<T, FormatError>;

}  // namespace ottla
