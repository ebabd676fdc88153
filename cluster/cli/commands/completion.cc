// ottla completion: the script that makes a shell complete the command line of ottla.
//
//   source <(ottla completion bash)          in ~/.bashrc
//   source <(ottla completion zsh)           in ~/.zshrc, after compinit
//   ottla completion fish | source           in ~/.config/fish/config.fish
//
// The scripts know no commands. They pass on the words of the line, and `ottla completion words` prints the candidates,
// from the same table of commands and options that parses command lines.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>
#include <set>

#include "cluster/cli/admin/registry_requests.h"
#include "cluster/cli/command_line.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/help.h"
#include "cluster/cli/output.h"
#include "cluster/cli/profiles.h"
#include "cluster/clients/admin/groups.h"
#include "cluster/clients/admin/tiering.h"
#include "core/foundation/model/settings.h"

namespace ottla::cli {
namespace {

constexpr const char* kFiles = ":files";  // has the shell complete the name of a file

constexpr const char* kBash = R"(_ottla() {
  local found IFS=$'\n'
  found=$("$1" completion words -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2> /dev/null)
  if [ "$found" = :files ]; then
    compopt -o filenames
    COMPREPLY=($(compgen -f -- "$2"))
    return
  fi
  COMPREPLY=($(cut -f 1 <<< "$found"))
  if [[ ${COMPREPLY[0]-} == *= ]]; then compopt -o nospace; fi
}
complete -F _ottla ottla
)";

constexpr const char* kZsh = R"(#compdef ottla
_ottla() {
  local found=$("${words[1]}" completion words -- "${(@)words[2,CURRENT]}" 2> /dev/null)
  if [[ $found == :files ]]; then
    _files
    return
  fi
  local -a lines=("${(@f)found}")
  lines=("${(@)lines//:/\\:}")
  lines=("${(@)lines/$'\t'/:}")
  _describe ottla lines
}
compdef _ottla ottla
)";

constexpr const char* kFish = R"(function __ottla_words
  set -l words (commandline -opc)
  set -l last (commandline -ct)
  set -l found ($words[1] completion words -- $words[2..-1] "$last" 2> /dev/null)
  if test "$found" = :files
    __fish_complete_path "$last"
  else
    string join \n -- $found
  end
end
complete -c ottla -f -a '(__ottla_words)'
)";

// The parts of the command line that determine the candidates.
struct CommandLine {
  const CLI::App* command;              // the innermost
  std::vector<std::string> given;       // its arguments without the options
  std::set<const CLI::Option*> used;    // options
  const CLI::Option* option = nullptr;  // wants the last word as its value
  std::string bootstrap{};              // the cluster that is meant
  std::string config{};
  std::string registry{};
  std::string profile{};

  [[nodiscard]] ConnectionOptions connection() const {
    return {.bootstrap = bootstrap, .config = profile.empty() ? config : find_profile(profile)};
  }
};

CommandLine read_line(const CLI::App& program, const std::vector<std::string>& words) {
  CommandLine line{.command = &program, .given = {}, .used = {}};
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    const std::string& word = words[i];
    if (const CLI::Option* option = word.starts_with('-') ? find_option(line.command, word) : nullptr) {
      line.used.insert(option);
      if (option->get_items_expected_max() == 0) continue;  // a flag
      if (i + 2 == words.size()) line.option = option;
      ++i;
      if (option->check_name("--bootstrap-server")) line.bootstrap = words[i];
      if (option->check_name("--command-config")) line.config = words[i];
      if (option->check_name("--profile")) line.profile = words[i];
      if (option->check_name(kRegistryOption)) line.registry = words[i];
      continue;
    }
    const auto commands = line.command->get_subcommands([&](const CLI::App* each) { return each->get_name() == word; });
    if (!commands.empty()) {
      line.command = commands.front();
    } else if (!word.starts_with('-')) {
      line.given.push_back(word);
    }
  }
  return line;
}

struct Candidate {
  std::string word;
  std::string description;
};
using Candidates = std::vector<Candidate>;

void add_settings(SettingScope scope, Candidates& candidates) {
  for (const Setting& setting : all_settings()) {
    if (!setting.in(scope) || setting.support != SettingSupport::supported) continue;
    candidates.push_back({std::string(setting.name) + "=", std::string(setting.description)});
  }
}

// The names of the cluster's topics or groups. Without a cluster there is nothing to choose from.
void add_names(const CommandLine& line, bool of_groups, Candidates& candidates) {
  try {
    ClusterClient client(line.connection());
    if (of_groups) {
      const admin::GroupList list = client.call(admin::fetch_groups);
      for (const admin::GroupListing& group : list.groups) candidates.push_back({group.name, group.state});
      return;
    }
    const admin::Metadata metadata = client.call(admin::fetch_metadata, {});
    for (const admin::TopicInfo& topic : metadata.topics) candidates.push_back({topic.name, ""});
  } catch (const CommandError&) {  // NOLINT(bugprone-empty-catch): without a cluster there is nothing to complete
  }
}

void add_bucket_topics(const CommandLine& line, Candidates& candidates) {
  const auto list_briefly =
      +[](admin::Admin admin) { return admin::list_remote_topics(admin.within(Duration::from_s(2)).once()); };
  try {
    for (const admin::RemoteTopicInfo& topic : ClusterClient(line.connection()).call(list_briefly).topics) {
      if (!topic.name.empty() && (candidates.empty() || candidates.back().word != topic.name))
        candidates.push_back({topic.name, ""});
    }
  } catch (const CommandError&) {  // NOLINT(bugprone-empty-catch): without a bucket there is nothing to complete
  }
}

void add_subjects(const CommandLine& line, Candidates& candidates) {
  try {
    const ConnectionOptions options = line.connection();
    if (line.registry.empty()) ClusterClient probe(options);  // gives up at once if no node is there
    for (const std::string& subject : fetch_subjects(*connect_to_registry(options, line.registry), false)) {
      candidates.push_back({subject, ""});
    }
  } catch (const CommandError&) {  // NOLINT(bugprone-empty-catch): without a cluster there is nothing to complete
  }
}

SettingScope scope_of(const CommandLine& line) {
  const std::string& command = line.command->get_name();
  if (command == "produce" || line.command->get_parent()->get_name() == "profile") return SettingScope::producer;
  if (command == "consume" || command == "work") return SettingScope::consumer;
  if (command == "create" || command == "attach") return SettingScope::topic;
  if (line.given.empty() || line.given[0] == "node") return SettingScope::node;
  return line.given[0] == "group" ? SettingScope::group : SettingScope::topic;
}

// What an option or an argument may be, by its name in the help.
void add_values(const CommandLine& line, const CLI::Option& option, Candidates& candidates) {
  const std::string type = option.get_type_name();
  const std::string name = option.get_positional() ? option.get_name(true) : type;
  if (const size_t open = type.find('{'); open != type.npos) {  // "TEXT:{topic,node,group}"
    for (size_t begin = open + 1; begin < type.size();) {
      const size_t end = type.find_first_of(",}", begin);
      if (end == type.npos) break;
      candidates.push_back({type.substr(begin, end - begin), ""});
      begin = end + 1;
    }
  } else if (name == "FILE") {
    candidates.push_back({kFiles, ""});
  } else if (name == "SETTING" && !line.given.empty() && line.given[0] == "logger") {
    candidates.push_back({"root=", "The level: TRACE, DEBUG, INFO, WARN, ERROR or FATAL."});
  } else if (option.check_name("--set") || name == "SETTING") {
    add_settings(scope_of(line), candidates);
  } else if (name == "TOPIC" || name == "GROUP") {
    add_names(line, name == "GROUP", candidates);
  } else if (name == "SOURCE" && line.command->get_name() == "attach") {
    add_bucket_topics(line, candidates);
  } else if (name == "PROFILE") {
    for (const std::string& profile : profile_names()) candidates.push_back({profile, ""});
  } else if (name == "SUBJECT") {
    add_subjects(line, candidates);
  } else if (name == "NAME" && !line.given.empty() && (line.given[0] == "topic" || line.given[0] == "group")) {
    add_names(line, line.given[0] == "group", candidates);
  }
}

Candidates find_candidates(const CommandLine& line, const std::string& last) {
  Candidates candidates;
  if (line.option != nullptr) {
    add_values(line, *line.option, candidates);
    return candidates;
  }
  if (last.starts_with('-')) {
    for (const CLI::App* command = line.command; command != nullptr; command = outer_command(command)) {
      for (const CLI::Option* option : own_options(*command)) {
        if (line.used.contains(option)) continue;
        if (command != line.command && option->check_name("--help")) continue;
        for (const std::string& name : option->get_lnames())
          candidates.push_back({"--" + name, option->get_description()});
      }
    }
    return candidates;
  }
  for (const CLI::App* command :
       line.command->get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); })) {
    candidates.push_back({command->get_name(), command->get_description()});
  }
  size_t left = line.given.size();
  for (const CLI::Option* option :
       line.command->get_options([](const CLI::Option* each) { return each->get_positional(); })) {
    if (line.used.contains(option)) continue;
    const auto most = static_cast<size_t>(option->get_items_expected_max());
    if (left < most) {
      add_values(line, *option, candidates);
      break;
    }
    left -= most;
  }
  return candidates;
}

void print_words(const CLI::App& program, std::vector<std::string> words) {
  if (words.empty()) words.emplace_back();
  const std::string& last = words.back();
  for (const Candidate& candidate : find_candidates(read_line(program, words), last)) {
    if (candidate.word != kFiles && !candidate.word.starts_with(last)) continue;
    if (printable(candidate.word) != candidate.word) continue;
    std::printf("%s%s%s\n", candidate.word.c_str(), candidate.description.empty() ? "" : "\t",
                candidate.description.c_str());
  }
}

}  // namespace

void add_completion_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("completion", "Prints a shell completion script for ottla.");
  command->require_subcommand(1);
  const auto add = [&](const char* shell, const char* what, const char* script) {
    command->add_subcommand(shell, what)->callback([script] { std::printf("%s", script); });
  };
  add("bash", "For ~/.bashrc: source <(ottla completion bash)", kBash);
  add("zsh", "For ~/.zshrc, after compinit: source <(ottla completion zsh)", kZsh);
  add("fish", "For ~/.config/fish/config.fish: ottla completion fish | source", kFish);
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* query =
      command->add_subcommand("words", "Prints the possible completions. Called by the scripts.")->group("");
  query->add_option("WORD", *words, "The words after ottla, up to the one being completed.");
  query->callback([&program, words] { print_words(program, *words); });
}

}  // namespace ottla::cli
