// The layout that Kafka's text checkpoints share: a line "0" for the version, a line with the number of entries, and
// one line for each entry. Every line ends with '\n'.
//
// Kafka's reader is more generous. It accepts a missing last '\n', any white space, signs, and an empty file for no
// entries. Ours accepts only what Kafka's writer writes, so that every truncation and most flipped bits show. A file
// that is rejected is made again from the log.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/storage/log/log_error.h"

namespace ottla {

// Parses a number from 0 to `last` in its shortest decimal form. Returns nothing for any other text.
std::optional<int64_t> read_decimal(std::string_view text, int64_t last = INT64_MAX);
void append_decimal(BytesBuffer& out, int64_t number);
void append_text(BytesBuffer& out, std::string_view text);

// Removes the text up to and including the first `delimiter` from the front of `rest`, and returns it without the
// delimiter. Returns nothing if `rest` has no delimiter.
std::optional<std::string_view> take_until(std::string_view& rest, char delimiter);

// Appends a checkpoint's first two lines, which have the version and the number of entries.
void append_checkpoint_header(BytesBuffer& out, size_t count);

struct CheckpointText {
  size_t count = 0;
  // The text has exactly `count` lines, each of which ends with '\n'.
  std::string_view lines;
};
// Reads a checkpoint of at most `size_max` bytes, and checks that it has exactly as many lines as its header says. So
// the caller may trust `count` when it allocates.
FormatResult<CheckpointText> read_checkpoint_text(BytesView bytes, size_t size_max, size_t count_max);

}  // namespace ottla
