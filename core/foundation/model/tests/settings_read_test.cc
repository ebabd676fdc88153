// Handles and rows belong together: a handle has the scope and the type of its row, and the code reads every setting
// that its row calls supported. The handles are taken from the text of the headers in handles/, so no list here
// has to be kept.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "core/foundation/base/tests/source_path.h"
#include "core/foundation/model/settings.h"

namespace ottla {
namespace {

struct Handle {
  std::string type;        // "Integer" of IntegerSetting
  std::string identifier;  // kNodeId
  std::string scope;
  std::string name;  // of the setting
};

std::string read_file(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::vector<Handle> read_handles(const std::string& header) {
  static const std::regex pattern(R"re(constexpr (\w+)Setting (\w+)\{\s*SettingScope::(\w+),\s*"([^"]+)"\})re");
  std::vector<Handle> handles;
  for (std::sregex_iterator at(header.begin(), header.end(), pattern), end; at != end; ++at) {
    handles.push_back({(*at)[1], (*at)[2], (*at)[3], (*at)[4]});
  }
  return handles;
}

std::vector<Handle> all_handles() {
  std::string headers;
  for (const auto& entry : std::filesystem::directory_iterator(source_path("core/foundation/model/handles"))) {
    headers += read_file(entry.path());
  }
  return read_handles(headers);
}

const Setting* row_of(const Handle& handle) {
  for (const SettingScope scope : kSettingScopes) {
    if (scope_name(scope) == handle.scope) return find_setting(scope, handle.name);
  }
  return nullptr;
}

// The sources of the libraries and the program; tests do not count as readers.
std::string library_text() {
  std::string text;
  for (const char* directory : {"core", "cluster", "capi"}) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(source_path(directory))) {
      const std::string name = entry.path().filename().string();
      const bool is_source = name.ends_with(".cc") || name.ends_with(".h");
      const std::string stem = entry.path().stem().string();
      const bool is_test = stem.ends_with("_test") || stem.ends_with("_testing") || stem.ends_with("_bench");
      if (is_source && !is_test) text += read_file(entry.path());
    }
  }
  return text;
}

std::set<std::string> identifiers_in(const std::string& text) {
  static const std::regex pattern(R"re(settings::(k\w+))re");
  std::set<std::string> found;
  for (std::sregex_iterator at(text.begin(), text.end(), pattern), end; at != end; ++at) found.insert((*at)[1]);
  return found;
}

// The supported settings that no code reads, neither by a handle, nor as the fallback or the limit of another setting.
std::set<std::string> unread_settings(const std::vector<Handle>& handles, const std::string& code) {
  const std::set<std::string> used = identifiers_in(code);
  std::set<const Setting*> read;
  std::vector<const Setting*> found;
  for (const Handle& handle : handles) {
    if (used.contains(handle.identifier)) found.push_back(row_of(handle));
  }
  // SettingValues::set reads the limits of every setting that has some.
  for (const Setting& setting : all_settings()) {
    for (const std::string_view limit : {setting.lower_limit, setting.upper_limit}) {
      if (!limit.empty()) found.push_back(find_setting(SettingScope::node, limit));
    }
  }
  while (!found.empty()) {
    const Setting* setting = found.back();
    found.pop_back();
    if (setting == nullptr || !read.insert(setting).second) continue;
    std::istringstream fallbacks{std::string(setting->fallbacks)};
    for (std::string name; fallbacks >> name;) found.push_back(find_setting(SettingScope::node, name));
  }
  std::set<std::string> unread;
  for (const Setting& setting : all_settings()) {
    if (setting.support == SettingSupport::supported && !read.contains(&setting)) unread.emplace(setting.name);
  }
  return unread;
}

TEST(SettingHandles, fit_their_rows) {
  using enum SettingType;
  const std::map<std::string, std::set<SettingType>> types = {{"Integer", {int32, int16, int64}},
                                                              {"Boolean", {boolean}},
                                                              {"Real", {float64}},
                                                              {"Text", {string, class_name, password}},
                                                              {"List", {list, string}}};
  const std::vector<Handle> handles = all_handles();
  ASSERT_GT(handles.size(), 50U);
  for (const Handle& handle : handles) {
    const Setting* row = row_of(handle);
    ASSERT_NE(row, nullptr) << handle.identifier << " names no " << handle.scope << " setting: " << handle.name;
    EXPECT_TRUE(types.at(handle.type).contains(row->type)) << handle.identifier << " has another type than its row";
  }
}

TEST(SettingHandles, are_all_used) {
  const std::set<std::string> used = identifiers_in(library_text());
  for (const Handle& handle : all_handles()) {
    EXPECT_TRUE(used.contains(handle.identifier)) << handle.identifier << " is used by no library";
  }
}

TEST(SupportedSettings, are_read_by_the_code) {
  const std::set<std::string> read_by_python = {"auto.register.schemas", "use.latest.version"};
  EXPECT_EQ(unread_settings(all_handles(), library_text()), read_by_python)
      << "Read them by a handle, or give their rows another kind of support (core/foundation/model/settings.h).";
}

TEST(SupportedSettings, that_no_code_reads_are_found) {
  const std::vector<Handle> handles = all_handles();
  const std::set<std::string> all = unread_settings(handles, "");
  EXPECT_TRUE(all.contains("num.partitions") && all.contains("log.retention.hours"));
  EXPECT_FALSE(all.contains("num.io.threads")) << "it is not supported";
  const std::set<std::string> rest = unread_settings(handles, "x.get(settings::kRetentionMs)");
  EXPECT_TRUE(rest.contains("num.partitions"));
  EXPECT_FALSE(rest.contains("log.retention.hours")) << "retention.ms falls back to it";
}

}  // namespace
}  // namespace ottla
