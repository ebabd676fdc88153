// The text of --help. CLI11's own layout differs between its versions, and the reference page is made from this one.
#pragma once

#include <CLI/App.hpp>
#include <string>
#include <vector>

namespace ottla::cli {

// `path` is the command as it is typed, such as "ottla topic create".
std::string help_text(const CLI::App& command, const std::string& path);

// The options and arguments that the command itself declares. Newer versions of CLI11 list the outer command's, too.
std::vector<const CLI::Option*> own_options(const CLI::App& command);

}  // namespace ottla::cli
