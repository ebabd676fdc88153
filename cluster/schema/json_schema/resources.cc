#include "cluster/schema/json_schema/resources.h"

#include <algorithm>
#include <charconv>

#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

constexpr size_t kNowhere = std::string_view::npos;

std::string_view string_member(const JsonValue& json, std::string_view name) {
  const JsonValue* found = json.find(name);
  return found != nullptr && found->is_string() ? std::string_view(found->text()) : std::string_view();
}

Draft draft_of(const JsonValue& json, Draft otherwise) {
  constexpr std::pair<std::string_view, Draft> kDrafts[] = {{"/draft-04/", Draft::v4},
                                                            {"/draft-06/", Draft::v6},
                                                            {"/draft-07/", Draft::v7},
                                                            {"/draft/2019-09/", Draft::v2019},
                                                            {"/draft/2020-12/", Draft::v2020}};
  const std::string_view url = string_member(json, "$schema");
  for (const auto& [part, draft] : kDrafts) {
    if (url.find(part) != kNowhere) return draft;
  }
  return otherwise;
}

// Returns the length of a URL's scheme with its colon, as in "https:", or 0 if it has none.
size_t scheme_size(std::string_view url) {
  const size_t at = url.find_first_of(":/?");
  return at != kNowhere && url[at] == ':' ? at + 1 : 0;
}

// RFC 3986, section 5.2, without fragments. The base may be relative, too.
std::string join_url(std::string_view base, std::string_view address) {
  if (address.empty()) return std::string(base);
  base = base.substr(0, base.find('?'));
  size_t path_start = scheme_size(base);
  if (scheme_size(address) > 0) return std::string(address);
  if (address.starts_with("//")) return std::string(base.substr(0, path_start)).append(address);
  if (address.starts_with('?')) return std::string(base).append(address);
  const bool has_host = base.substr(path_start).starts_with("//");
  if (has_host) path_start = std::min(base.find('/', path_start + 2), base.size());
  std::string path(base.substr(path_start));
  path.resize(address.starts_with('/') ? 0 : path.rfind('/') + 1);
  if (has_host && path.empty() && !address.starts_with('/')) path += '/';
  while (!address.empty()) {
    const std::string_view segment = address.substr(0, std::min(address.find('/'), address.size() - 1) + 1);
    address.remove_prefix(segment.size());
    if (segment == "../" || segment == "..") {
      if (path.size() > 1) path.resize(path.rfind('/', path.size() - 2) + 1);
    } else if (segment != "./" && segment != ".") {
      path += segment;
    }
  }
  return std::string(base.substr(0, path_start)) + path;
}

std::string percent_decoded(std::string_view text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    uint8_t byte = 0;
    const char* digits = text.data() + at + 1;
    const bool is_escape =
        text[at] == '%' && at + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
    out += is_escape ? static_cast<char>(byte) : text[at];
    if (is_escape) at += 2;
  }
  return out;
}

bool find_pointer(const JsonValue& json, const JsonValue* wanted, std::string& pointer) {
  const auto is_under = [&](const JsonValue& part, std::string_view name) {
    if (!find_pointer(part, wanted, pointer)) return false;
    pointer = '/' + abridged(name) + pointer;
    return true;
  };
  for (const JsonValue::Member& member : json.members()) {
    if (is_under(member.value, member.name)) return true;
  }
  for (size_t at = 0; at < json.elements().size(); ++at) {
    if (is_under(json.elements()[at], std::to_string(at))) return true;
  }
  return &json == wanted;
}

}  // namespace

Result<Place, std::string> Resources::load(const Document& document) {
  OTTLA_TRY(const size_t file, add_file(document, "", "", Draft::unnamed));
  return Place{&document.json, files_[file].root};
}

Result<size_t, std::string> Resources::add_file(const Document& document, const std::string& name, std::string url,
                                                Draft draft) {
  for (size_t at = 0; at < files_.size(); ++at) {
    if (files_[at].document == &document) return at;
  }
  const size_t number = files_.size();
  if (number == limits::kJsonSchemaDocumentsMax || value_count_ > limits::kJsonSchemaNodesMax) {
    return Failure("the references are too many or too large; expects at most " +
                   std::to_string(limits::kJsonSchemaDocumentsMax) + " schemas with " +
                   std::to_string(limits::kJsonSchemaNodesMax) + " parts in all");
  }
  File& file = files_.emplace_back(File{&document, name});
  Resource& root =
      resources_.emplace_back(Resource{number, std::move(url), draft_of(document.json, draft), &document.json});
  file.root = file.by_url[root.url] = by_root_[&document.json] = &root;
  index(document.json, &root);
  if (has_long_url_) {
    return Failure("an $id is too long; expects at most " + std::to_string(limits::kJsonSchemaUrlSizeMax) + " bytes");
  }
  file.reached.push_back(number);
  std::vector<bool> is_reached(limits::kJsonSchemaDocumentsMax);
  for (const auto& [its_name, referenced] : document.references) {
    const std::string address = its_name.substr(0, its_name.find('#'));
    const std::string its_url = join_url(root.url, address);
    if (!budget_.borrow(2 * kMapEntrySize + address.size() + its_url.size())) return Failure(budget_.excess());
    OTTLA_TRY(const size_t added, add_file(*referenced, its_name, its_url, root.draft));
    file.by_name.emplace(address, files_[added].root);
    file.by_url.emplace(its_url, files_[added].root);
    for (const size_t each : files_[added].reached) {
      if (!is_reached[each]) file.reached.push_back(each);
      is_reached[each] = true;
    }
  }
  return number;
}

void Resources::index(const JsonValue& json, Resource* resource) {
  for (const JsonValue& element : json.elements()) index(element, resource);
  if (!json.is_object() || has_long_url_ || !budget_.spend(1 + 2 * json.members().size())) return;
  ++value_count_;
  // The older drafts ignore all that stands beside a $ref. People name their documents all the same.
  const bool has_id = resource->draft >= Draft::v2019 || json.find("$ref") == nullptr || &json == resource->json;
  const std::string_view id = has_id ? string_member(json, resource->draft == Draft::v4 ? "id" : "$id") : "";
  const std::string_view address = id.substr(0, id.find('#'));
  if (!address.empty()) {
    if (&json != resource->json) {
      resource =
          &resources_.emplace_back(Resource{resource->file, resource->url, draft_of(json, resource->draft), &json});
      by_root_[&json] = resource;
    }
    resource->url = join_url(resource->url, address);
    budget_.borrow(sizeof(Resource) + 2 * (kMapEntrySize + heap_size(resource->url)));
    has_long_url_ |= resource->url.size() > limits::kJsonSchemaUrlSizeMax;
    files_[resource->file].by_url.emplace(resource->url, resource);
  }
  if (id.size() > address.size() + 1) resource->anchors.emplace(id.substr(address.size() + 1), &json);
  for (const auto& [name, value] : json.members()) {
    if (name == "$anchor" || name == "$dynamicAnchor") resource->anchors.emplace(value.text(), &json);
    if (name == "$dynamicAnchor") resource->dynamic_anchors.emplace(value.text(), &json);
    if (name == "$recursiveAnchor" && value.is_true() && &json == resource->json) resource->dynamic_anchors[""] = &json;
    constexpr std::string_view kWithNamedSchemas[] = {"properties", "patternProperties", "definitions",
                                                      "$defs",      "dependencies",      "dependentSchemas"};
    constexpr std::string_view kWithSchemas[] = {"items",
                                                 "prefixItems",
                                                 "additionalItems",
                                                 "unevaluatedItems",
                                                 "contains",
                                                 "additionalProperties",
                                                 "unevaluatedProperties",
                                                 "propertyNames",
                                                 "allOf",
                                                 "anyOf",
                                                 "oneOf",
                                                 "not",
                                                 "if",
                                                 "then",
                                                 "else"};
    if (std::ranges::count(kWithSchemas, std::string_view(name)) > 0) index(value, resource);
    if (std::ranges::count(kWithNamedSchemas, std::string_view(name)) == 0) continue;
    for (const JsonValue::Member& member : value.members()) index(member.value, resource);
  }
}

Place Resources::inner(const Resource& outer, const JsonValue& json) const {
  const auto found = by_root_.find(&json);
  return {&json, found == by_root_.end() ? &outer : found->second};
}

const Resource* Resources::find_resource(const Resource& from, std::string_view address) {
  if (address.empty()) return &from;
  const std::string url = join_url(from.url, address);
  const std::string name(address);
  for (const size_t number : files_[from.file].reached) {
    budget_.spend(2 + url.size() / 64);
    const File& file = files_[number];
    if (const auto found = file.by_url.find(url); found != file.by_url.end()) return found->second;
    if (const auto found = file.by_name.find(name); found != file.by_name.end()) return found->second;
  }
  return nullptr;
}

const JsonValue* Resources::child(const JsonValue& json, const std::string& name) {
  if (json.is_array()) {
    const auto at = JsonValue::of_digits(name).unsigned_integer();
    return at && *at < json.elements().size() ? &json.elements()[*at] : nullptr;
  }
  auto& members = members_[&json];
  if (members.empty()) {
    budget_.borrow((1 + json.members().size()) * kMapEntrySize);
    for (const JsonValue::Member& member : json.members()) members[member.name] = &member.value;
  }
  const auto found = members.find(name);
  return found == members.end() ? nullptr : found->second;
}

Result<Place, std::string> Resources::resolve(const Resource& from, std::string_view reference) {
  const std::string_view address = reference.substr(0, reference.find('#'));
  const Resource* resource = find_resource(from, address);
  if (resource == nullptr) {
    return Failure(in_quotes(reference) + " is unknown, and nothing is fetched; register that schema, and add a " +
                   "reference with the name " + in_quotes(address));
  }
  const std::string fragment = percent_decoded(reference.substr(std::min(address.size() + 1, reference.size())));
  if (!fragment.empty() && fragment[0] != '/') {
    const auto found = resource->anchors.find(fragment);
    if (found != resource->anchors.end()) return Place{found->second, resource};
    return Failure(in_quotes(reference) +
                   " cannot be resolved; expects an $anchor, or a pointer such as \"#/$defs/name\"");
  }
  Place place{resource->json, resource};
  for (size_t at = 0; at < fragment.size();) {
    std::string name;
    for (++at; at < fragment.size() && fragment[at] != '/'; ++at) {
      const bool is_escape = fragment[at] == '~' && (fragment[at + 1] == '0' || fragment[at + 1] == '1');
      name += !is_escape ? fragment[at] : fragment[++at] == '0' ? '~' : '/';
    }
    const JsonValue* found = child(*place.json, name);
    if (found == nullptr) {
      return Failure(in_quotes(reference) + " cannot be resolved; expects " + in_quotes(name) + " in " +
                     describe(place));
    }
    place = inner(*place.resource, *found);
  }
  return place;
}

std::string Resources::describe(Place place) const {
  const File& file = files_[place.resource->file];
  std::string pointer;
  find_pointer(file.document->json, place.json, pointer);
  return abridged(file.name) + '#' + pointer;
}

}  // namespace ottla::json_schema
