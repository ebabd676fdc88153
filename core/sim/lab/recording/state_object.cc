#include "core/sim/lab/recording/state_object.h"

#include <utility>

#include "core/foundation/base/json_writer.h"

namespace ottla::sim {

StateObject& StateObject::member(std::string_view name) {
  auto found = members_.find(name);
  if (found == members_.end()) {
    found = members_.emplace(name, std::make_unique<StateObject>()).first;
    found->second->parent_ = this;
    found->second->name_ = found->first;
  }
  StateObject& object = *found->second;
  if (!std::exchange(object.exists_, true)) object.mark_changed();
  return object;
}

StateObject& StateObject::operator[](std::string_view name) { return member(name); }

bool StateObject::set(std::string_view name, const JsonText& value) {
  if (value.empty()) return erase(name);
  StateObject& leaf = member(name);
  if (leaf.value_ == value) return false;
  leaf.value_ = value;
  leaf.mark_changed();
  return true;
}

bool StateObject::erase(std::string_view name) {
  const auto found = members_.find(name);
  if (found == members_.end() || !found->second->exists_) return false;
  found->second->clear();
  return true;
}

bool StateObject::has(std::string_view name) const {
  const auto found = members_.find(name);
  return found != members_.end() && found->second->exists_;
}

void StateObject::erase_all_but(const std::set<std::string>& names) {
  for (const auto& [name, object] : members_) {
    if (object->exists_ && !names.contains(name)) object->clear();
  }
}

void StateObject::clear() {
  exists_ = false;
  value_ = {};
  mark_changed();
  for (const auto& [name, object] : members_) object->clear();
}

void StateObject::mark_changed() {
  if (std::exchange(has_changed_, true) || parent_ == nullptr) return;
  parent_->changed_.push_back(this);
  parent_->mark_changed();
}

JsonText StateObject::take_patch() {
  std::string patch;
  write_patch(patch);
  return JsonText::verbatim(std::move(patch));
}

void StateObject::write_patch(std::string& out) {
  has_changed_ = false;
  if (!value_.empty()) return void(out += value_.text());
  out += '{';
  for (StateObject* object : std::exchange(changed_, {})) {
    if (out.back() != '{') out += ',';
    JsonWriter(out).string(object->name_);
    out += ':';
    if (object->exists_) {
      object->write_patch(out);
    } else {
      out += "null";
      members_.erase(members_.find(object->name_));
    }
  }
  out += '}';
}

}  // namespace ottla::sim
