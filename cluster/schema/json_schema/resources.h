// Finds what a $ref means, in a document and in those that it references. Nothing is ever fetched.
#pragma once

#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

// A schema that names no draft is read as draft 7, with the keywords that later drafts have added.
enum class Draft : uint8_t { v4, v6, v7, unnamed, v2019, v2020 };

// A document's root, or a schema in it that has an $id.
struct Resource {
  size_t file = 0;
  std::string url;
  Draft draft = Draft::unnamed;
  const JsonValue* json = nullptr;
  std::map<std::string_view, const JsonValue*> anchors{};
  std::map<std::string_view, const JsonValue*> dynamic_anchors{};  // $recursiveAnchor has the empty name
};

struct Place {
  const JsonValue* json = nullptr;
  const Resource* resource = nullptr;
};

class Resources {
 public:
  explicit Resources(SchemaBudget& budget) : budget_(budget) {}

  // The document outlives this. The result is its root.
  Result<Place, std::string> load(const Document& document);

  // The place of a value that lies directly in `outer`.
  [[nodiscard]] Place inner(const Resource& outer, const JsonValue& json) const;
  Result<Place, std::string> resolve(const Resource& from, std::string_view reference);
  // For messages: "#/properties/id".
  [[nodiscard]] std::string describe(Place place) const;

 private:
  struct File {
    const Document* document = nullptr;
    std::string name;
    const Resource* root = nullptr;
    std::map<std::string, const Resource*> by_url{};   // its own resources, and its references
    std::map<std::string, const Resource*> by_name{};  // its references
    std::vector<size_t> reached{};                     // itself and all files that it references, in any way
  };

  Result<size_t, std::string> add_file(const Document& document, const std::string& name, std::string url, Draft draft);
  void index(const JsonValue& json, Resource* resource);
  const Resource* find_resource(const Resource& from, std::string_view address);
  const JsonValue* child(const JsonValue& json, const std::string& name);

  SchemaBudget& budget_;
  std::deque<File> files_;
  std::deque<Resource> resources_;
  std::map<const JsonValue*, const Resource*> by_root_;
  // An index by name of the members of each object that a JSON pointer has passed through.
  std::map<const JsonValue*, std::map<std::string_view, const JsonValue*>> members_;
  size_t value_count_ = 0;
  bool has_long_url_ = false;
};

}  // namespace ottla::json_schema
