// Makes random messages for tests, of any type and version, from their tables.
#pragma once

#include "core/foundation/base/prng.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/schema.h"

namespace ottla::wire {

// Limits the size of a random message.
struct RandomShape {
  uint32_t elements_max = 3;    // in one array
  uint32_t text_size_max = 24;  // of strings and bytes; a few are longer, so that their length takes two bytes
};

// Fills `out`, a struct of the message's type. Every field that the version has gets a random value, or null if that is
// allowed; the others get their default. Numbers are often at the bounds of their types, and text is UTF-8.
void random_message(const Message& message, Version version, Prng& prng, Arena& arena, void* out,
                    const RandomShape& shape = {});

}  // namespace ottla::wire
