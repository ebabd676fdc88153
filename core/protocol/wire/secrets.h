// Decides which values of settings a log of messages may show. See Secrecy in types.h.
#pragma once

#include <string_view>

#include "core/protocol/wire/schema.h"

namespace ottla::wire {

// Returns the name of the setting in a struct that has a field with Secrecy::setting_value.
std::string_view setting_name_in(const Schema& schema, const void* structure);

// An unknown setting is not public. It may be a password whose name is misspelled or has a listener's prefix.
bool is_public_setting(std::string_view name);

}  // namespace ottla::wire
