// A JSON object that knows what has changed in it, and writes that as a merge patch (RFC 7386).
//
//   state["nodes"][1].set("state", "killed");
//   state.take_patch();                           // {"nodes":{"1":{"state":"killed"}}}
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/sim/lab/recording/json_text.h"

namespace ottla::sim {

class StateObject {
 public:
  StateObject() = default;
  StateObject(const StateObject&) = delete;
  StateObject& operator=(const StateObject&) = delete;

  // The member that is an object, which is created if need be. The reference is valid until the member is erased.
  StateObject& operator[](std::string_view name);
  StateObject& operator[](int64_t number) { return (*this)[std::to_string(number)]; }
  // An empty value erases the member. Returns whether anything has changed.
  bool set(std::string_view name, const JsonText& value);
  bool erase(std::string_view name);
  [[nodiscard]] bool has(std::string_view name) const;
  void erase_all_but(const std::set<std::string>& names);

  [[nodiscard]] bool has_changed() const { return has_changed_; }
  // All changes since the last call.
  JsonText take_patch();

 private:
  StateObject& member(std::string_view name);
  void clear();
  void mark_changed();
  void write_patch(std::string& out);

  StateObject* parent_ = nullptr;
  std::string_view name_;  // its key in the parent
  JsonText value_;         // empty in an object
  // An erased member stays here until the next patch. If it comes back before, that patch must erase its old members.
  std::map<std::string, std::unique_ptr<StateObject>, std::less<>> members_;
  std::vector<StateObject*> changed_;
  bool exists_ = false;
  bool has_changed_ = false;
};

}  // namespace ottla::sim
