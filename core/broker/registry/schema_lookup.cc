#include "core/broker/registry/schema_lookup.h"

#include <algorithm>

#include "core/broker/registry/schema_registry.h"
#include "core/coordinators/registry/analysis.h"
#include "core/foundation/model/limits/produce.h"

namespace ottla {

const std::shared_ptr<const KnownSchemas>& SchemaLookup::cached() {
  if (registry_ == nullptr) return cached_;
  RegistryView& view = registry_->view();
  if (view.generation() != generation_ || view.is_outdated()) {
    if (!cached_->by_key.empty()) cached_ = std::make_shared<KnownSchemas>();
    generation_ = view.generation();
  }
  if (!cached_->by_key.empty()) view.refresh_if_old();
  return cached_;
}

void SchemaLookup::look_up(Query query, std::weak_ptr<JobQueue::Handle> owner, Done done) {
  if (registry_ == nullptr) return done({.schemas = cached_, .is_current = true, .are_parsed = true});
  registry_->view().catch_up(
      [this, query = std::move(query), owner = std::move(owner), done = std::move(done)](bool is_current) {
        if (const auto job = owner.lock()) read_view(query, is_current, *job, done);
      });
}

void SchemaLookup::read_view(const Query& query, bool is_current, JobQueue::Handle& job, Done done) {
  RegistryView& view = registry_->view();
  registry::State& state = view.state();
  const int64_t visits_before = state.visit_count();
  const KnownSchemas& earlier = *cached();
  // Maps the target of each alias back to the subject in the query.
  std::multimap<std::string, std::string_view> aliases;
  for (const std::string& subject : query.subjects) aliases.emplace(state.follow_alias(subject), subject);

  const auto found = std::make_shared<KnownSchemas>();
  found->parser = &state.environment().parser;
  found->job_size_max = state.environment().job_size_max;
  // `versions` lists the versions that have to be parsed, and `unparsed` has the matching schemas in the same order.
  registry::Versions versions;
  std::vector<std::shared_ptr<KnownSchema>> unparsed;
  for (const SchemaKey& key : query.keys) {
    const Uuid* guid = std::get_if<Uuid>(&key);
    const registry::Versions named =
        guid != nullptr ? state.versions_with_guid(*guid) : state.versions_with_id("", std::get<int32_t>(key));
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
    found->memory_size += 2 * kMapEntrySize + sizeof(KnownSchema) + heap_size(schema->subjects);
    if (!query.parses) continue;
    versions.push_back(named.front());
    unparsed.push_back(schema);
  }

  registry::Analysis analysis;
  analysis.begin(state);
  for (size_t at = 0; at < versions.size(); ++at) unparsed[at]->source = analysis.parse(*versions[at]);
  std::erase_if(unparsed, [](const auto& schema) { return !schema->parsed.expired(); });
  found->memory_size += analysis.memory_size();
  view.spend(std::ssize(query.keys) + (state.visit_count() - visits_before) / 4 +
             static_cast<int64_t>((earlier.by_key.size() + held_.size()) / 16 + found->memory_size / 1024));
  if (!shares_.has_value()) shares_.emplace(state.environment().lookups_size_max);
  if (analysis.is_cut_short() || !hold(found, query.user)) {
    report_limit(*broker_.sink, Limit::schema_memory, query.user);
    return done({.schemas = cached_, .is_refused = true});
  }

  auto finish = [this, generation = view.generation(), done = std::move(done),
                 answer = Answer{.schemas = found, .is_current = is_current, .are_parsed = query.parses}] {
    remember(*answer.schemas, generation);
    done(answer);
  };
  if (unparsed.empty()) return finish();
  // Schemas that exceed this job's parsing budget are parsed later, by the schema check of each batch that uses them.
  auto parse = [found, unparsed = std::move(unparsed)](const std::atomic<bool>* is_cancelled) {
    SchemaBudget budget(found->job_size_max);
    budget.watch(is_cancelled);
    registry::Workspace workspace(*found->parser, budget);
    for (const auto& schema : unparsed) {
      const auto task = [&] {
        schema->parsed = workspace.get(*schema->source);
        return size_t{0};
      };
      if (!workspace.run(*schema->source, nullptr, task)) break;
    }
    return workspace.list();
  };
  job = registry_->jobs().start(query.user, std::move(parse), std::move(finish));
}

bool SchemaLookup::hold(const std::shared_ptr<const KnownSchemas>& schemas, const std::string& user) {
  held_.remove_if([](const Held& held) { return held.schemas.expired(); });
  Held& held = held_.emplace_back();
  held.schemas = schemas;
  return held.place.take(*shares_, user, schemas->memory_size);
}

size_t SchemaLookup::memory_size() const {
  size_t size = 0;
  for (const Held& held : held_) {
    if (const auto schemas = held.schemas.lock()) size += schemas->memory_size;
  }
  return size;
}

// The cache is copied instead of changed in place, because running jobs may be reading it.
void SchemaLookup::remember(const KnownSchemas& found, uint64_t generation) {
  const KnownSchemas& earlier = *cached();
  const size_t size_max = registry_->view().state().environment().lookups_size_max / 4;
  if (generation != generation_ || found.by_key.empty() || found.memory_size > size_max) return;
  const auto merged = std::make_shared<KnownSchemas>(found);
  if (found.by_key.size() + earlier.by_key.size() <= limits::kKnownSchemasMax &&
      found.memory_size + earlier.memory_size <= size_max) {
    merged->memory_size += earlier.memory_size;
    broker_.budget.spend(static_cast<int64_t>(earlier.by_key.size() / 16));
    merged->by_key.insert(earlier.by_key.begin(), earlier.by_key.end());
  }
  if (hold(merged, {})) cached_ = merged;
}

}  // namespace ottla
