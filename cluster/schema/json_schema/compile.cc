// Turns documents into a Graph (graph.h).
#include <algorithm>

#include "cluster/schema/json_schema/resources.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::json_schema {

namespace {

class Compiler {
 public:
  Compiler(Graph& graph, SchemaBudget& budget) : graph_(graph), budget_(budget), resources_(budget) {}

  Result<void, std::string> run() {
    OTTLA_TRY(const Place root, resources_.load(*graph_.document));
    node_at(root);
    // The queue grows while it is read. It spares us a recursion along references.
    for (size_t at = 0; at < queue_.size() && error_.empty(); ++at) {
      current_ = queue_[at];
      read_node();
      charge_rules(*current_.node);
    }
    if (error_.empty()) finish_nodes();
    if (!error_.empty()) return Failure(std::move(error_));
    return {};
  }

 private:
  // What the names of dynamic anchors mean on the way to a node. A schema gets a node for each scope in which it is
  // used, so that $dynamicRef becomes a plain reference.
  using Scope = std::map<std::string_view, Place>;
  struct Task {
    Node* node = nullptr;
    Place place{};
    const Scope* scope = nullptr;
  };

  void fail(const JsonValue& json, const std::string& text) {
    if (error_.empty()) error_ = resources_.describe({&json, current_.place.resource}) + ": " + text;
  }
  bool expect(bool holds, const JsonValue& json, std::string_view expected) {
    if (!holds && error_.empty()) fail(json, "is " + abridged(json.dump()) + "; expects " + std::string(expected));
    return holds;
  }
  void count_parts(size_t count) {
    part_count_ += count;
    if (part_count_ <= limits::kJsonSchemaNodesMax || !error_.empty()) return;
    error_ = "the schema is too large; expects at most " + std::to_string(limits::kJsonSchemaNodesMax) +
             " parts, with those of its references";
  }

  void keep(size_t size) {
    if (!budget_.keep(size) && error_.empty()) error_ = budget_.excess();
  }
  void charge_rules(Node& node) {
    node.rules.shrink_to_fit();
    keep(heap_size(node.rules));
    for (const Rule& rule : node.rules) {
      keep(heap_size(rule.names) + heap_size(rule.schemas) + 2 * rule.number.digit_count());
    }
  }

  const Scope* enter(const Resource& resource) {
    if (resource.dynamic_anchors.empty() || !error_.empty()) return current_.scope;
    const Scope*& entered = entered_[{current_.scope, &resource}];
    if (entered != nullptr) return entered;
    Scope scope = *current_.scope;
    for (const auto& [name, json] : resource.dynamic_anchors) scope.emplace(name, Place{json, &resource});
    budget_.borrow((1 + scope.size()) * kMapEntrySize);
    count_parts(scope.size());
    entered = scope.size() == current_.scope->size() ? current_.scope : &scopes_.emplace_back(std::move(scope));
    return entered;
  }
  Node& new_node() {
    count_parts(1);
    budget_.borrow(2 * (kMapEntrySize + sizeof(Task)));
    keep(sizeof(Node) + kAllocationOverhead / 2);
    return graph_.nodes.emplace_back();
  }
  const Node* node_at(Place place) {
    if (!error_.empty()) return nullptr;
    const Scope* scope = enter(*place.resource);
    Node*& node = nodes_[{place.json, scope}];
    if (node == nullptr) {
      node = &new_node();
      node->json = place.json;
      queue_.push_back({node, place, scope});
    }
    return node;
  }
  const Node* node_of(const JsonValue& json) { return node_at(resources_.inner(*current_.place.resource, json)); }

  [[nodiscard]] Draft draft() const { return current_.place.resource->draft; }
  [[nodiscard]] const JsonValue* member(std::string_view name, Draft since = Draft::v4) const {
    return draft() >= since ? current_.place.json->find(name) : nullptr;
  }
  std::span<const JsonValue::Member> members_of(std::string_view name) {
    const JsonValue* json = member(name);
    if (json == nullptr || !expect(json->is_object(), *json, "an object")) return {};
    return json->members();
  }
  // The result is valid until the next call.
  Rule& add(Keyword keyword) { return current_.node->rules.emplace_back(Rule{keyword}); }

  const Regex* regex_of(const std::string& text) {
    return &graph_.regexes.try_emplace(text, text, pattern_memory_left_, budget_).first->second;
  }
  size_t count_of(const JsonValue& json) {
    if (!expect(kind_of(json) == kInteger && Number(json.text()) >= Number(), json, "a non-negative integer")) return 0;
    return static_cast<size_t>(Number(json.text()).floor().value_or(INT64_MAX));
  }
  static void sort_names(Rule& rule) {
    std::ranges::sort(rule.names);
    rule.names.erase(std::unique(rule.names.begin(), rule.names.end()), rule.names.end());
  }
  Rule required_rule(const JsonValue& json) {
    Rule rule{Keyword::required};
    expect(json.is_array(), json, "an array of property names");
    for (const JsonValue& name : json.elements()) {
      if (expect(name.is_string(), name, "the name of a property")) rule.names.push_back(name.text());
    }
    sort_names(rule);
    return rule;
  }

  void read_count(std::string_view name, Keyword keyword) {
    if (const JsonValue* json = member(name)) add(keyword).count = count_of(*json);
  }
  void read_schema(std::string_view name, Keyword keyword, Draft since = Draft::v4) {
    if (const JsonValue* json = member(name, since)) add(keyword).schemas.push_back(node_of(*json));
  }
  size_t read_schemas(std::string_view name, Keyword keyword) {
    const JsonValue* json = member(name);
    if (json == nullptr || !expect(json->is_array(), *json, "an array of schemas")) return 0;
    Rule& rule = add(keyword);
    for (const JsonValue& element : json->elements()) rule.schemas.push_back(node_of(element));
    return rule.schemas.size();
  }

  void read_node() {
    const JsonValue& json = *current_.place.json;
    Node& node = *current_.node;
    if (!expect(json.is_object() || json.is_boolean(), json, "a schema, which is an object or a boolean")) return;
    if (json.is_boolean() && !json.is_true()) add(Keyword::type);
    if (current_.scope != &scopes_.front()) count_parts(json.members().size());
    budget_.spend(16 + 4 * json.members().size());  // each keyword is searched for
    node.default_value = member("default");
    if (const JsonValue* title = member("title"); title != nullptr && title->is_string()) node.title = title->text();
    if (const JsonValue* format = member("format")) node.format = format->text();
    // Definitions are checked with their own document, whether or not it uses them.
    for (const std::string_view name : {"definitions", "$defs"}) {
      if (current_.place.resource->file != 0) break;
      for (const JsonValue::Member& each : members_of(name)) {
        if (each.value.is_object()) node_of(each.value);
      }
    }
    read_reference("$ref");
    if (draft() < Draft::v2019 && member("$ref") != nullptr) return;
    if (draft() >= Draft::v2019) read_reference(draft() == Draft::v2019 ? "$recursiveRef" : "$dynamicRef");
    read_type_and_values();
    read_scalar_rules();
    read_array_rules();
    read_object_rules();
    read_combinations();
    std::ranges::stable_sort(node.rules, {}, &Rule::keyword);
    // Each further scope repeats the names and values in memory. So does a $ref that leads into a "const".
    const size_t per_name = current_.scope == &scopes_.front() ? 0 : 1;
    for (const Rule& rule : node.rules) {
      count_parts((rule.schemas.size() + rule.number.digit_count()) / 16);
      for (const std::string& name : rule.names) count_parts(per_name + name.size() / 128);
    }
  }

  void read_reference(std::string_view name) {
    const JsonValue* json = member(name);
    if (json == nullptr || !expect(json->is_string(), *json, "a string")) return;
    const std::string_view text = json->text();
    count_parts(text.size() / 128);
    auto place = resources_.resolve(*current_.place.resource, text);
    if (!place.ok()) return fail(*json, place.error());
    if (name != "$ref") {
      const std::string_view anchor = text.substr(std::min(text.find('#'), text.size() - 1) + 1);
      const auto outermost = current_.scope->find(anchor);
      if (place->resource->dynamic_anchors.contains(anchor) && outermost != current_.scope->end()) {
        *place = outermost->second;
      }
    }
    add(Keyword::all_of).schemas.push_back(node_at(*place));
  }

  void read_type_and_values() {
    if (const JsonValue* json = member("type")) {
      constexpr std::pair<std::string_view, Kinds> kTypes[] = {
          {"object", kObject},   {"array", kArray},     {"string", kString}, {"number", kNumber},
          {"integer", kInteger}, {"boolean", kBoolean}, {"null", kNull}};
      Rule& rule = add(Keyword::type);
      for (const JsonValue& name : json->is_array() ? std::span(json->elements()) : std::span(json, 1)) {
        Kinds kinds = 0;
        for (const auto& [known, its_kinds] : kTypes) kinds |= known == name.text() ? its_kinds : 0;
        expect(kinds != 0, name, R"("object", "array", "string", "number", "integer", "boolean" or "null")");
        rule.count |= kinds;
      }
    }
    const auto allow = [&](std::span<const JsonValue> values) {
      Rule& rule = add(Keyword::enumeration);
      rule.values = values;
      for (const JsonValue& value : values) rule.names.push_back(value_key(value));
      sort_names(rule);
    };
    if (const JsonValue* json = member("const", Draft::v6)) allow({json, 1});
    if (const JsonValue* json = member("enum"); json != nullptr && expect(json->is_array(), *json, "an array")) {
      allow(json->elements());
    }
  }

  // Both spellings of an exclusive bound are taken in all drafts, since many schemas do not name theirs.
  void read_bound(std::string_view name, std::string_view exclusive_name, Keyword keyword) {
    const JsonValue* exclusive = member(exclusive_name);
    const auto add_bound = [&](const JsonValue& json, bool is_exclusive) {
      if (!expect(json.is_number(), json, "a number")) return;
      Rule& rule = add(keyword);
      rule.number = Number(json.text());
      rule.is_exclusive = is_exclusive;
    };
    if (const JsonValue* json = member(name)) add_bound(*json, exclusive != nullptr && exclusive->is_true());
    if (exclusive != nullptr && !exclusive->is_boolean()) add_bound(*exclusive, true);
  }

  void read_scalar_rules() {
    read_bound("minimum", "exclusiveMinimum", Keyword::minimum);
    read_bound("maximum", "exclusiveMaximum", Keyword::maximum);
    if (const JsonValue* json = member("multipleOf")) {
      const Number number = json->is_number() ? Number(json->text()) : Number();
      expect(number > Number() && number.digit_count() <= Number::kDivisorDigitsMax, *json,
             "a number above 0, with at most " + std::to_string(Number::kDivisorDigitsMax) + " significant digits");
      add(Keyword::multiple_of).number = number;
    }
    read_count("minLength", Keyword::min_length);
    read_count("maxLength", Keyword::max_length);
    if (const JsonValue* json = member("pattern"); json != nullptr && expect(json->is_string(), *json, "a string")) {
      add(Keyword::pattern).regex = regex_of(json->text());
    }
  }

  void read_array_rules() {
    read_count("minItems", Keyword::min_items);
    read_count("maxItems", Keyword::max_items);
    if (const JsonValue* json = member("uniqueItems")) {
      if (expect(json->is_boolean(), *json, "a boolean") && json->is_true()) add(Keyword::unique_items);
    }
    const JsonValue* rest = member("items");
    const bool is_tuple = rest != nullptr && rest->is_array();
    size_t prefix_size = 0;
    const bool has_prefix_items = draft() == Draft::v2020 || (draft() == Draft::unnamed && !is_tuple);
    if (has_prefix_items) {
      if (is_tuple) fail(*rest, "is an array; expects a schema, since draft 2020-12 has prefixItems for tuples");
      prefix_size = read_schemas("prefixItems", Keyword::prefix_items);
    } else if (is_tuple) {
      prefix_size = read_schemas("items", Keyword::prefix_items);
      rest = member("additionalItems");
    }
    if (rest != nullptr) {
      Rule& rule = add(Keyword::items);
      rule.count = prefix_size;
      rule.schemas.push_back(node_of(*rest));
    }
    if (const JsonValue* json = member("contains", Draft::v6)) {
      Rule& rule = add(Keyword::contains);
      rule.schemas.push_back(node_of(*json));
      const JsonValue* least = member("minContains", Draft::unnamed);
      rule.count = least == nullptr ? 1 : count_of(*least);
      if (const JsonValue* most = member("maxContains", Draft::unnamed)) rule.count_max = count_of(*most);
      rule.marks_items = has_prefix_items;
    }
    read_schema("unevaluatedItems", Keyword::unevaluated_items, Draft::unnamed);
  }

  std::vector<const JsonValue::Member*> sorted_members_of(std::string_view name) {
    std::vector<const JsonValue::Member*> sorted;
    for (const JsonValue::Member& each : members_of(name)) sorted.push_back(&each);
    std::ranges::sort(sorted, {}, &JsonValue::Member::name);
    return sorted;
  }

  void read_object_rules() {
    read_count("minProperties", Keyword::min_properties);
    read_count("maxProperties", Keyword::max_properties);
    if (const JsonValue* json = member("required")) add(Keyword::required) = required_rule(*json);
    if (const auto properties = sorted_members_of("properties"); !properties.empty()) {
      Rule& rule = add(Keyword::properties);
      for (const JsonValue::Member* each : properties) {
        rule.names.push_back(each->name);
        rule.schemas.push_back(node_of(each->value));
      }
    }
    for (const JsonValue::Member* each : sorted_members_of("patternProperties")) {
      if (budget_.exceeded()) return;
      Rule& rule = add(Keyword::pattern_properties);
      rule.regex = regex_of(each->name);
      rule.schemas.push_back(node_of(each->value));
    }
    read_schema("additionalProperties", Keyword::additional_properties);
    read_schema("propertyNames", Keyword::property_names, Draft::v6);
    read_schema("unevaluatedProperties", Keyword::unevaluated_properties, Draft::unnamed);
  }

  void read_dependencies(std::string_view name) {
    for (const JsonValue::Member* each : sorted_members_of(name)) {
      if (!error_.empty()) return;
      Node& has_it = new_node();
      has_it.rules.push_back({.keyword = Keyword::type, .count = kObject});
      has_it.rules.push_back({.keyword = Keyword::required, .names = {each->name}});
      Node* has_others = each->value.is_array() ? &new_node() : nullptr;
      charge_rules(has_it);
      if (has_others != nullptr) {
        has_others->rules.push_back(required_rule(each->value));
        charge_rules(*has_others);
      }
      add(Keyword::condition).schemas = {&has_it, has_others != nullptr ? has_others : node_of(each->value),
                                         &new_node()};
    }
  }

  void read_combinations() {
    read_schemas("allOf", Keyword::all_of);
    read_schemas("anyOf", Keyword::any_of);
    read_schemas("oneOf", Keyword::one_of);
    read_schema("not", Keyword::negation);
    if (member("if", Draft::v7) != nullptr) {
      Rule& rule = add(Keyword::condition);
      for (const std::string_view name : {"if", "then", "else"}) {
        const JsonValue* json = member(name);
        rule.schemas.push_back(json == nullptr ? &new_node() : node_of(*json));
      }
    }
    if (draft() < Draft::v2019) read_dependencies("dependencies");
    if (draft() < Draft::unnamed) return;
    read_dependencies("dependentRequired");
    read_dependencies("dependentSchemas");
  }

  // Needs the kinds and the targets of the nodes that apply in place.
  static void finish(Node& node) {
    for (const Rule& rule : node.rules) {
      Kinds some = 0;
      Kinds all = kAnyKind;
      for (const JsonValue& value : rule.values) some |= kind_of(value);
      for (size_t at = rule.keyword == Keyword::condition ? 1 : 0; at < rule.schemas.size(); ++at) {
        some |= rule.schemas[at]->kinds;
        all &= rule.schemas[at]->kinds;
      }
      switch (rule.keyword) {
        case Keyword::type: node.kinds &= static_cast<Kinds>(rule.count); break;
        case Keyword::all_of: node.kinds &= all; break;
        case Keyword::enumeration:
        case Keyword::any_of:
        case Keyword::one_of:
        case Keyword::condition: node.kinds &= some; break;
        default: break;
      }
    }
    if (node.rules.size() == 1 && node.rules[0].keyword == Keyword::all_of && node.rules[0].schemas.size() == 1) {
      node.target = node.rules[0].schema().target;
    }
  }

  // Finishes each node after those that apply in its place. What remains is part of a loop, or leads to one.
  void finish_nodes() {
    struct Waiting {
      size_t count = 0;
      std::vector<Node*> users;
    };
    std::map<const Node*, Waiting> waiting;
    std::vector<Node*> ready;
    for (Node& node : graph_.nodes) {
      for (const Rule& rule : node.rules) {
        if (!rule.is_in_place()) continue;
        waiting[&node].count += rule.schemas.size();
        for (const Node* part : rule.schemas) waiting[part].users.push_back(&node);
      }
      if (waiting[&node].count == 0) ready.push_back(&node);
    }
    for (size_t at = 0; at < ready.size(); ++at) {
      finish(*ready[at]);
      for (Node* user : waiting[ready[at]].users) {
        if (--waiting[user].count == 0) ready.push_back(user);
      }
    }
    for (const Task& task : queue_) {
      if (waiting[task.node].count == 0) continue;
      current_ = task;
      return fail(*task.place.json, "leads into a loop of $ref; expects a property or an item in each recursion");
    }
  }

  Graph& graph_;
  SchemaBudget& budget_;
  Resources resources_;
  std::deque<Scope> scopes_{Scope()};
  std::map<std::pair<const Scope*, const Resource*>, const Scope*> entered_;
  std::map<std::pair<const JsonValue*, const Scope*>, Node*> nodes_;
  std::vector<Task> queue_;
  Task current_{.scope = &scopes_.front()};
  size_t part_count_ = 0;
  size_t pattern_memory_left_ = limits::kJsonSchemaPatternsMemoryMax;
  std::string error_;  // the first
};

}  // namespace

Result<std::unique_ptr<const Graph>, std::string> compile(std::shared_ptr<const Document> document,
                                                          SchemaBudget& budget) {
  auto graph = std::make_unique<Graph>();
  graph->document = std::move(document);
  OTTLA_TRY_DONE(Compiler(*graph, budget).run());
  return std::unique_ptr<const Graph>(std::move(graph));
}

}  // namespace ottla::json_schema
