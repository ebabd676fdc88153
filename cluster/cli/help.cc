#include "cluster/cli/help.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <set>

namespace ottla::cli {
namespace {

constexpr size_t kHelpColumn = 30;  // where a description begins

std::string help_entry(const std::string& name, const std::string& description) {
  const std::string left = "  " + name;
  const std::string gap =
      left.size() < kHelpColumn ? std::string(kHelpColumn - left.size(), ' ') : "\n" + std::string(kHelpColumn, ' ');
  return left + gap + description + "\n";
}

std::string help_section(const std::string& heading, const std::string& entries) {
  return entries.empty() ? "" : "\n" + heading + ":\n" + entries;
}

// Names those of `all` that are in `related`, in the order of their declaration.
std::string help_relation(const std::string& label, const std::set<CLI::Option*>& related,
                          const std::vector<const CLI::Option*>& all) {
  std::string names;
  for (const CLI::Option* option : all) {
    if (std::ranges::count(related, option) > 0) names += " " + option->get_name();
  }
  return names.empty() ? "" : " " + label + ":" + names;
}

bool is_repeatable(const CLI::Option& option) {
  return option.get_expected_max() >= CLI::detail::expected_max_vector_size;
}

std::string option_entry(const CLI::Option& option, const std::vector<const CLI::Option*>& all) {
  std::string left = option.get_name(true, true);
  if (option.get_type_size() != 0) {
    if (!option.get_type_name().empty()) left += " " + option.get_type_name();
    if (!option.get_default_str().empty()) left += "=" + option.get_default_str();
    if (is_repeatable(option)) left += " ...";
    if (option.get_required()) left += " REQUIRED";
  }
  left += help_relation("Needs", option.get_needs(), all) + help_relation("Excludes", option.get_excludes(), all);
  return help_entry(left, option.get_description());
}

}  // namespace

std::string help_text(const CLI::App& command, const std::string& path) {
  std::string usage = "Usage: " + path + " [OPTIONS]";
  std::string positionals;
  std::string options;
  const std::vector<const CLI::Option*> all = own_options(command);
  for (const CLI::Option* option : all) {
    if (option->get_group().empty()) continue;  // hidden
    (option->get_positional() ? positionals : options) += option_entry(*option, all);
    if (!option->get_positional()) continue;
    const std::string name = option->get_name(true, false) + (is_repeatable(*option) ? "..." : "");
    usage += option->get_required() ? " " + name : " [" + name + "]";
  }
  std::string commands;
  for (const CLI::App* inner : command.get_subcommands([](const CLI::App*) { return true; })) {
    if (!inner->get_group().empty()) commands += help_entry(inner->get_name(), inner->get_description());
  }
  if (!commands.empty()) usage += command.get_require_subcommand_min() == 0 ? " [SUBCOMMAND]" : " SUBCOMMAND";
  const std::string footer = command.get_footer();
  return command.get_description() + "\n" + usage + "\n" + help_section("Positionals", positionals) +
         help_section("Options", options) + help_section("Subcommands", commands) + "\n" +
         (footer.empty() ? "" : footer + "\n");
}

std::vector<const CLI::Option*> own_options(const CLI::App& command) {
  std::vector<const CLI::Option*> options = command.get_options();
  if (const CLI::App* outer = command.get_parent()) {
    for (const CLI::Option* option : outer->get_options()) std::erase(options, option);
  }
  return options;
}

}  // namespace ottla::cli
