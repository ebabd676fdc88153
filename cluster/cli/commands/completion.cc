// ottla completion: the script that makes a shell complete the command line of ottla.
//
//   source <(ottla completion bash)          in ~/.bashrc
//   source <(ottla completion zsh)           in ~/.zshrc, after compinit
//   ottla completion fish | source           in ~/.config/fish/config.fish
//
// The scripts know no verbs. They hand over what stands on the line, and `ottla completion words` answers what may come
// next, by the same table of verbs and options that reads command lines.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/admin/group_description.h"
#include "cluster/cli/commands/commands.h"
#include "core/model/settings.h"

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

// What stands on the line, as far as it says what may come next.
struct Line {
  const CLI::App* verb;                       // the innermost
  std::vector<std::string> given;             // its arguments without the options
  std::set<const CLI::Option*> used;          // options
  const CLI::Option* option = nullptr;        // wants the last word as its value
  std::string bootstrap = kDefaultBootstrap;  // the cluster that is meant
  std::string config{};
};

// The verb whose options may also stand here; null if there is none.
const CLI::App* outer(const CLI::App* verb) { return verb->get_fallthrough() ? verb->get_parent() : nullptr; }

const CLI::Option* find_option(const CLI::App* verb, const std::string& name) {
  for (; verb != nullptr; verb = outer(verb)) {
    for (const CLI::Option* option : verb->get_options()) {
      if (!option->get_positional() && option->check_name(name)) return option;
    }
  }
  return nullptr;
}

Line read_line(const CLI::App& program, const std::vector<std::string>& words) {
  Line line{.verb = &program, .given = {}, .used = {}};
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    const std::string& word = words[i];
    if (const CLI::Option* option = word.starts_with('-') ? find_option(line.verb, word) : nullptr) {
      line.used.insert(option);
      if (option->get_items_expected_max() == 0) continue;  // a flag
      if (i + 2 == words.size()) line.option = option;
      ++i;
      if (option->check_name("--bootstrap")) line.bootstrap = words[i];
      if (option->check_name("--config")) line.config = words[i];
      continue;
    }
    const auto verbs = line.verb->get_subcommands([&](const CLI::App* each) { return each->get_name() == word; });
    if (!verbs.empty()) {
      line.verb = verbs.front();
    } else if (!word.starts_with('-')) {
      line.given.push_back(word);
    }
  }
  return line;
}

struct Candidate {
  std::string word;
  std::string meaning;
};
using Candidates = std::vector<Candidate>;

void add_settings(SettingScope scope, Candidates& candidates) {
  for (const Setting& setting : all_settings()) {
    if (!setting.in(scope) || setting.support != SettingSupport::supported) continue;
    candidates.push_back({std::string(setting.name) + "=", std::string(setting.meaning)});
  }
}

// What the cluster knows. Without a cluster there is nothing to choose from.
void add_names(const Line& line, bool of_groups, Candidates& candidates) {
  try {
    ClusterClient client({.bootstrap = line.bootstrap, .config = line.config});
    if (of_groups) {
      for (const auto& [name, group] : fetch_groups(client).groups) candidates.push_back({name, group.state});
      return;
    }
    std::set<std::string> topics;
    for (const PartitionInfo& partition : fetch_cluster(client).partitions) topics.insert(partition.topic);
    for (const std::string& topic : topics) candidates.push_back({topic, ""});
  } catch (const Complaint&) {
  }
}

SettingScope scope_of(const Line& line) {
  const std::string& verb = line.verb->get_name();
  if (verb == "produce") return SettingScope::producer;
  if (verb == "consume") return SettingScope::consumer;
  if (verb == "create") return SettingScope::topic;
  if (line.given.empty() || line.given[0] == "node") return SettingScope::node;
  return line.given[0] == "group" ? SettingScope::group : SettingScope::topic;
}

// What an option or an argument may be, by its name in the help.
void add_values(const Line& line, const CLI::Option& option, Candidates& candidates) {
  const std::string type = option.get_type_name();
  const std::string name = option.get_positional() ? option.get_name() : type;
  if (const size_t open = type.find('{'); open != type.npos) {  // "TEXT:{topic,node,group}"
    for (size_t begin = open + 1; begin < type.size();) {
      const size_t end = type.find_first_of(",}", begin);
      if (end == type.npos) break;
      candidates.push_back({type.substr(begin, end - begin), ""});
      begin = end + 1;
    }
  } else if (name == "FILE") {
    candidates.push_back({kFiles, ""});
  } else if (option.check_name("--set") || name == "SETTING") {
    add_settings(scope_of(line), candidates);
  } else if (name == "TOPIC" || name == "GROUP") {
    add_names(line, name == "GROUP", candidates);
  } else if (name == "NAME" && !line.given.empty() && line.given[0] != "node") {  // of what has settings
    add_names(line, line.given[0] == "group", candidates);
  }
}

Candidates find_candidates(const Line& line, const std::string& last) {
  Candidates candidates;
  if (line.option != nullptr) {
    add_values(line, *line.option, candidates);
    return candidates;
  }
  if (last.starts_with('-')) {
    for (const CLI::App* verb = line.verb; verb != nullptr; verb = outer(verb)) {
      for (const CLI::Option* option : verb->get_options()) {
        if (option->get_positional() || line.used.contains(option)) continue;
        if (verb != line.verb && option->check_name("--help")) continue;
        for (const std::string& name : option->get_lnames())
          candidates.push_back({"--" + name, option->get_description()});
      }
    }
    return candidates;
  }
  for (const CLI::App* verb :
       line.verb->get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); })) {
    candidates.push_back({verb->get_name(), verb->get_description()});
  }
  size_t left = line.given.size();
  for (const CLI::Option* option :
       line.verb->get_options([](const CLI::Option* each) { return each->get_positional(); })) {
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
    std::printf("%s%s%s\n", candidate.word.c_str(), candidate.meaning.empty() ? "" : "\t", candidate.meaning.c_str());
  }
}

}  // namespace

void add_completion_command(CLI::App& program) {
  CLI::App* verb =
      program.add_subcommand("completion", "Prints the script that has a shell complete ottla's command line.");
  verb->require_subcommand(1);
  const auto add = [&](const char* shell, const char* what, const char* script) {
    verb->add_subcommand(shell, what)->callback([script] { std::printf("%s", script); });
  };
  add("bash", "For ~/.bashrc: source <(ottla completion bash)", kBash);
  add("zsh", "For ~/.zshrc, after compinit: source <(ottla completion zsh)", kZsh);
  add("fish", "For ~/.config/fish/config.fish: ottla completion fish | source", kFish);
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* answer = verb->add_subcommand("words", "Prints what may come next; the scripts ask for it.")->group("");
  answer->add_option("WORD", *words, "What stands on the line after ottla, up to the word that is not complete.");
  answer->callback([&program, words] { print_words(program, *words); });
}

}  // namespace ottla::cli
