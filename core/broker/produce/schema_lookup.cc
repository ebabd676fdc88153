#include "core/broker/produce/schema_lookup.h"

#include <algorithm>

#include "core/broker/registry/schema_registry.h"
#include "core/registry/analysis.h"

namespace ottla {

const std::shared_ptr<const KnownSchemas>& SchemaLookup::cached() {
  if (services_.schema_registry == nullptr) return cached_;
  RegistryView& view = services_.schema_registry->view();
  if (view.generation() != generation_ || view.is_outdated()) {
    if (!cached_->by_key.empty()) cached_ = std::make_shared<KnownSchemas>();
    generation_ = view.generation();
  }
  if (!cached_->by_key.empty()) view.refresh_if_old();
  return cached_;
}

void SchemaLookup::look_up(Query query, std::weak_ptr<const void> owner, Done done) {
  if (services_.schema_registry == nullptr) return done({.schemas = cached_, .is_current = true, .are_parsed = true});
  services_.schema_registry->view().catch_up(
      [this, query = std::move(query), owner = std::move(owner), done = std::move(done)](bool is_current) {
        if (!owner.expired()) read_view(query, is_current, owner, done);
      });
}

void SchemaLookup::read_view(const Query& query, bool is_current, std::weak_ptr<const void> owner, Done done) {
  RegistryView& view = services_.schema_registry->view();
  registry::State& state = view.state();
  const KnownSchemas& earlier = *cached();
  std::multimap<std::string, std::string_view> aliases;  // by their target
  for (const std::string& subject : query.subjects) aliases.emplace(state.follow_alias(subject), subject);

  const auto found = std::make_shared<KnownSchemas>();
  registry::Versions versions;  // to parse, for these schemas:
  std::vector<std::shared_ptr<KnownSchema>> unparsed;
  for (const SchemaKey& key : query.keys) {
    const Uuid* guid = std::get_if<Uuid>(&key);
    const registry::Versions named =
        guid != nullptr ? state.versions_with_guid(*guid) : state.versions_with_id("", std::get<int32_t>(key));
    services_.budget.spend(1 + static_cast<int64_t>(named.size() / 8));
    if (named.empty()) continue;
    const auto known = earlier.by_key.find(key);
    const auto schema = std::make_shared<KnownSchema>(known != earlier.by_key.end() ? *known->second : KnownSchema());
    for (const registry::VersionPtr& version : named) {
      if (version->is_deleted) continue;
      schema->subjects.push_back(version->subject);
      const auto [first, end] = aliases.equal_range(version->subject);
      for (auto alias = first; alias != end; ++alias) schema->subjects.emplace_back(alias->second);
    }
    std::ranges::sort(schema->subjects);
    schema->subjects.erase(std::unique(schema->subjects.begin(), schema->subjects.end()), schema->subjects.end());
    found->by_key[key] = schema;
    if (!query.parses || schema->parsed != nullptr || !schema->parse_error.empty()) continue;
    versions.push_back(named.front());
    unparsed.push_back(schema);
  }

  auto finish = [this, generation = view.generation(), done = std::move(done),
                 answer = Answer{.schemas = found, .is_current = is_current, .are_parsed = query.parses}] {
    remember(*answer.schemas, generation);
    done(answer);
  };
  if (versions.empty()) return finish();
  auto parse = [results = registry::prepare_parsing(state, versions), unparsed = std::move(unparsed)] {
    auto schema = unparsed.begin();
    for (const auto& result : results()) {
      if (result.ok()) {
        (*schema++)->parsed = *result;
      } else {
        (*schema++)->parse_error = result.error();
      }
    }
  };
  services_.schema_registry->jobs().add(std::move(owner), std::move(parse), std::move(finish));
}

// Jobs may hold the cache, so it is copied.
void SchemaLookup::remember(const KnownSchemas& found, uint64_t generation) {
  const KnownSchemas& earlier = *cached();
  if (generation != generation_ || found.by_key.empty()) return;
  const auto merged = std::make_shared<KnownSchemas>(found);
  if (found.by_key.size() + earlier.by_key.size() <= limits::kKnownSchemasMax) {
    services_.budget.spend(static_cast<int64_t>(earlier.by_key.size() / 16));
    merged->by_key.insert(earlier.by_key.begin(), earlier.by_key.end());
  }
  cached_ = merged;
}

}  // namespace ottla
