#include "cluster/cli/command_line.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <utility>

#include "cluster/cli/commands/commands.h"
#include "cluster/cli/habits.h"
#include "cluster/cli/help.h"
#include "core/foundation/model/edit_distance.h"

namespace ottla::cli {
namespace {

constexpr std::string_view kBrokersSetting = "brokers=";  // rpk has no option for the addresses

// The Python package runs these itself, and passes the others on to this program.
constexpr std::string_view kPythonCommands[] = {"sql", "source", "sink", "verify", "sim"};

// "-" and "-1h" are arguments.
bool is_option_word(const std::string& word) {
  return word.size() > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9');
}

// An empty value, as from a variable that is not set, would choose the default cluster, or all topics or partitions.
bool chooses_target(const CLI::Option& option) {
  constexpr const char* kNames[] = {"--bootstrap-server", "--command-config", "--group", "--topic", "--partition"};
  return std::ranges::any_of(kNames, [&](const char* name) { return option.check_name(name); });
}

const CLI::App* find_subcommand(const CLI::App& command, const std::string& name) {
  for (const CLI::App* inner : command.get_subcommands(nullptr)) {
    if (inner->get_name() == name) return inner;
  }
  return nullptr;
}

std::vector<std::string> subcommand_names(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::App* inner : command.get_subcommands(nullptr)) {
    if (!inner->get_group().empty()) names.push_back(inner->get_name());  // otherwise it is hidden
  }
  if (command.get_parent() == nullptr)
    names.insert(names.end(), std::begin(kPythonCommands), std::end(kPythonCommands));
  return names;
}

std::vector<std::string> long_option_names(const CLI::App* command) {
  std::vector<std::string> names;
  for (; command != nullptr; command = outer_command(command)) {
    for (const CLI::Option* option : own_options(*command)) {
      if (!option->get_group().empty())
        names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
    }
  }
  return names;
}

// The name that a few typos explain, or else one that begins or ends with the word. Empty if there is none.
std::string nearest_name(const std::string& word, const std::vector<std::string>& names) {
  std::string nearest;
  size_t best = std::min<size_t>(word.size() / 3, 2) + 1;
  for (const std::string& name : names) {
    const size_t edits = edit_distance(word, name, best);
    if (edits < best) nearest = name, best = edits;
  }
  if (!nearest.empty() || word.size() < 2) return nearest;
  for (const std::string& name : names) {
    if (name.starts_with(word) || name.ends_with("-" + word) || word.starts_with(name + "-")) return name;
  }
  return "";
}

class CommandLineReader {
 public:
  CommandLineReader(const CLI::App& program, std::vector<std::string> words)
      : program_(program), command_(&program), words_(std::move(words)) {}

  std::vector<std::string> read() && {
    while (next_ < words_.size() && words_[next_] != "--") {
      const std::string word = words_[next_++];
      is_option_word(word) ? read_option(word) : read_argument(word);
      if (has("-h") || has("--help") || (path_.empty() && has("--version"))) return std::move(normalized_);
    }
    if (command_->get_require_subcommand_min() > 0)
      throw UsageError(title() + " needs a command: " + listed_subcommands() + "; see --help");
    refuse_other_meanings();
    while (next_ < words_.size()) normalized_.push_back(words_[next_++]);
    return std::move(normalized_);
  }

 private:
  [[nodiscard]] std::string title() const { return path_.empty() ? "ottla" : "ottla " + path_; }
  [[nodiscard]] std::string listed_subcommands() const { return CLI::detail::join(subcommand_names(*command_), ", "); }
  [[nodiscard]] bool has(const std::string& option) const { return std::ranges::count(typed_options_, option) > 0; }

  void read_argument(const std::string& word) {
    normalized_.push_back(word);
    if (const CLI::App* inner = find_subcommand(*command_, word)) {
      command_ = inner;
      path_.append(path_.empty() ? "" : " ").append(word);
      takes_values_ = false;
    } else if (!takes_values_) {
      ++argument_count_;
      const bool takes_arguments = std::ranges::any_of(own_options(*command_), &CLI::Option::get_positional);
      if (!takes_arguments && !subcommand_names(*command_).empty()) throw UsageError(unknown_command(word));
    }
  }

  void read_option(const std::string& word) {
    const bool is_short = word[1] != '-';
    const std::string name = word.substr(0, is_short ? 2 : word.find('='));
    const std::string rest = word.substr(name.size());  // "=value"; after a short name, a value or more flags
    // Otherwise -topic would be the topic "opic".
    if (is_short && word.size() > 3 && find_option(command_, "-" + word) != nullptr)
      throw UsageError(title() + " has no option " + word + "; did you mean -" + word + "?");
    typed_options_.push_back(name);
    const std::string ours = our_spelling(name);
    const std::string our_name = ours.substr(0, ours.find('='));
    const CLI::Option* option = ours.empty() ? nullptr : find_option(command_, our_name);
    if (option == nullptr && !ours.empty()) throw UsageError(unknown_option(name));

    const bool is_flag =
        option == nullptr || option->get_items_expected_max() == 0 || (ours != our_name && !ours.ends_with('='));
    takes_values_ = !is_flag && (option->get_items_expected_min() == 0 || option->get_allow_extra_args());
    if (is_flag || option->get_items_expected_min() == 0) {
      if (!ours.empty()) normalized_.push_back(is_short ? ours : ours + rest);
      if (is_short && !rest.empty()) read_option("-" + rest);
      return;
    }
    // rpk drops the equals sign, and kcat keeps it.
    if (is_short && rest.size() > 1 && rest[0] == '=') throw UsageError(name + ": expects a space before its value");
    if (rest.empty() && next_ == words_.size()) throw UsageError(name + ": expects a value");
    const std::string value = rest.empty() ? words_[next_++] : rest.substr(is_short ? 0 : 1);
    if (value.empty() && chooses_target(*option)) throw UsageError(name + ": expects a non-empty value");
    normalized_.push_back(our_name);
    normalized_.push_back(ours == our_name ? value : ours.substr(our_name.size() + 1) + value);
  }

  std::string our_spelling(const std::string& name) {
    const bool is_client_setting = name == "-X" || (name == "--set" && path_ == "profile create");
    if (is_client_setting && next_ < words_.size() && words_[next_].starts_with(kBrokersSetting)) {
      words_[next_].erase(0, kBrokersSetting.size());
      return "--bootstrap-server";
    }
    return find_option(command_, name) != nullptr ? name : std::string(find_synonym(path_, name).value_or(name));
  }

  void refuse_other_meanings() const {
    if (path_ == "consume" && argument_count_ + (has("-t") || has("--topic") ? 1 : 0) > 1) {
      throw UsageError(has("-f") ? "-f is --follow, and takes no value; use --format for a format string, or --json"
                                 : "ottla consume reads one topic");
    }
    if (path_ == "node" && argument_count_ > 0)
      throw UsageError("ottla node takes no arguments; pass a configuration file with --config");
    if (path_ == "produce" && has("-t") && argument_count_ > 0 && !has("-l"))
      throw UsageError(
          "kcat would send the file as one record, but ottla sends one record per line; pass -l if that is what you "
          "want");
    if (path_ != "group reset" || has("--execute") || has("--dry-run")) return;
    // With these, Kafka's tool changes nothing by default.
    for (const char* option : {"--reset-offsets", "--to-earliest", "--to-latest", "--to-offset", "--shift-by"}) {
      if (has(option)) throw UsageError(std::string(option) + " needs --execute, or --dry-run to show the result");
    }
  }

  [[nodiscard]] std::string unknown_command(const std::string& word) const {
    if (path_.empty() && std::ranges::count(kPythonCommands, word) > 0)
      return word + " comes with the Python package; after `make venv` it is .venv/bin/ottla " + word;
    const std::string text = title() + " has no command \"" + word + "\"";
    const auto suggest = [&](const std::string& line) { return text + "; did you mean `" + line + "`?"; };
    if (const auto advice = find_advice(path_.empty() ? "ottla" : path_, word))
      return text + "; " + std::string(*advice);
    if (next_ < words_.size()) {  // "create topic"
      const CLI::App* outer = find_subcommand(*command_, nearest_name(words_[next_], subcommand_names(*command_)));
      if (outer != nullptr && find_subcommand(*outer, word) != nullptr)
        return suggest(title() + " " + outer->get_name() + " " + word);
    }
    if (find_subcommand(program_, word) != nullptr) return suggest("ottla " + word);
    if (find_option(command_, "--" + word) != nullptr) return suggest(title() + " --" + word);
    const std::string nearest = nearest_name(word == "ls" ? "list" : word, subcommand_names(*command_));
    return nearest.empty() ? text + "; its commands are " + listed_subcommands() : suggest(title() + " " + nearest);
  }

  [[nodiscard]] std::string unknown_option(const std::string& name) const {
    const std::string text = title() + " has no option " + name + "; ";
    // Kafka's tools choose their action by an option, which may come late.
    const bool needs_command = command_->get_require_subcommand_min() > 0;
    for (size_t at = next_ - 1; needs_command && at < words_.size(); ++at) {
      const std::string& word = words_[at];
      if (const auto advice = find_advice(path_, word)) return text + std::string(*advice);
      if (find_subcommand(*command_, word) != nullptr) return text + "put options after the command " + word;
      if (!path_.empty() && word.starts_with("--") && find_subcommand(*command_, word.substr(2)) != nullptr)
        return text + "did you mean `" + title() + " " + word.substr(2) + "`?";
    }
    const std::string bare = name.substr(2);
    if (bare == command_->get_name()) return text + "leave it out";
    if (const auto advice = find_advice(path_, name)) return text + std::string(*advice);
    if (const std::string nearest = nearest_name(bare, long_option_names(command_)); !nearest.empty())
      return text + "did you mean --" + nearest + "?";
    if (needs_command) return text + "it needs a command first: " + listed_subcommands();
    return text + (command_->get_allow_extras() ? "put the command after --" : "--help lists its options");
  }

  const CLI::App& program_;
  const CLI::App* command_;  // the innermost so far
  std::string path_;         // its words, without "ottla"
  std::vector<std::string> words_;
  size_t next_ = 0;
  bool takes_values_ = false;  // the next word may belong to the last option
  size_t argument_count_ = 0;
  std::vector<std::string> typed_options_;
  std::vector<std::string> normalized_;
};

}  // namespace

std::vector<std::string> normalize_command_line(const CLI::App& program, std::vector<std::string> words) {
  return CommandLineReader(program, std::move(words)).read();
}

std::string explain_parse_error(const CLI::App& program, const CLI::ParseError& error) {
  const CLI::App* command = &program;
  std::string title = program.get_name();
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    title += " " + command->get_name();
  }
  const std::string help = "; see `" + title + " --help`";
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::RequiredError)) {
    std::vector<std::string> missing;
    for (const CLI::Option* option : own_options(*command)) {
      // An argument that is also an option has the name that the usage line shows.
      if (option->get_required() && option->count() == 0) missing.push_back(option->get_name(option->get_positional()));
    }
    if (!missing.empty()) return title + " needs " + CLI::detail::join(missing, " ") + help;
  }
  if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError)) {
    for (const std::string& word : program.remaining(true)) {
      if (word != "--") return title + " does not expect the argument \"" + word + "\"" + help;
    }
  }
  return error.what() + help;
}

const CLI::App* outer_command(const CLI::App* command) {
  return command->get_fallthrough() ? command->get_parent() : nullptr;
}

const CLI::Option* find_option(const CLI::App* command, const std::string& name) {
  for (; command != nullptr; command = outer_command(command)) {
    for (const CLI::Option* option : command->get_options()) {
      if (option->nonpositional() && option->check_name(name)) return option;
    }
  }
  return nullptr;
}

}  // namespace ottla::cli
