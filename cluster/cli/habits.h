// What users of kcat, rpk and Kafka's tools type. A spelling that has the same meaning here is a synonym of ours. Any
// other gets advice, and is never guessed. `command` is a path such as "topic create", and empty for the program.
#pragma once

#include <optional>
#include <string_view>

namespace ottla::cli {

// Our spelling of an option that the command does not declare:
//
//   --group                   another name
//   --to=latest               for a flag: our option with a fixed value
//   --set=compression.type=   our option, with the beginning of its value
//   (empty)                   a flag that asks for what the command does anyway
std::optional<std::string_view> find_synonym(std::string_view command, std::string_view option);

// What to type instead of an option or a subcommand.
std::optional<std::string_view> find_advice(std::string_view command, std::string_view word);

}  // namespace ottla::cli
