// Reads the command line before CLI11 does, which would only report that it did not expect a word.
#pragma once

#include <CLI/App.hpp>
#include <string>
#include <vector>

namespace ottla::cli {

// Returns the words after the program's name, with our spelling for each synonym (habits.h). An unknown command or
// option throws a UsageError that names the nearest right one. So does a line that means something else in another tool.
std::vector<std::string> normalize_command_line(const CLI::App& program, std::vector<std::string> words);

// The message for an error that CLI11 has thrown while it parsed the words for `program`.
std::string explain_parse_error(const CLI::App& program, const CLI::ParseError& error);

// The outer command whose options are also valid here; null if there is none.
const CLI::App* outer_command(const CLI::App* command);
// An option that is valid for the command, by a name with its dashes; null if there is none.
const CLI::Option* find_option(const CLI::App* command, const std::string& name);

}  // namespace ottla::cli
