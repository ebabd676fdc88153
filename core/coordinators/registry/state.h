// The registry's state, as replayed from the records of the topic __schemas. The leader's coordinator has a State, and
// so has each node's read-only view. A State rolls back with its timeline, and calls see its newest version.
//
// Subjects are qualified (subject.h). Lookups also find soft-deleted versions, unless a function says otherwise. A
// Version is immutable, so any thread may keep one.
#pragma once

#include <functional>

#include "core/coordinators/registry/entities.h"
#include "core/coordinators/registry/environment.h"
#include "core/replication/state_machine/timeline.h"

namespace ottla::registry {

class State {
 public:
  // The timeline and the environment must outlive the state.
  State(Timeline& timeline, Environment& environment);
  // Applies a record without checking any rule of the REST API. Ignores a record of an unknown kind, and returns false
  // for it.
  bool replay(BytesView key, std::optional<BytesView> value);
  // The generation rises with every replayed record. A rollback does not change it.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  struct Counts {
    size_t subjects = 0;
    size_t versions = 0;
    size_t schemas = 0;
    // `size` covers only the schema contents. `memory_size` also covers the versions and the settings.
    size_t size = 0;
    size_t memory_size = 0;
  };
  [[nodiscard]] Counts counts() const;
  [[nodiscard]] size_t context_count() const { return highest_ids_.size(); }
  [[nodiscard]] size_t setting_count() const { return configs_.size() + modes_.size(); }

  // --- Versions. Lists are sorted by subject and version number. A lookup of one version returns null if it finds
  // none.
  [[nodiscard]] VersionPtr find(std::string_view subject, int32_t number) const;
  [[nodiscard]] VersionPtr latest(std::string_view subject, bool with_deleted) const;
  [[nodiscard]] Versions versions(std::string_view subject) const;
  [[nodiscard]] Versions versions_with_prefix(std::string_view subject_prefix) const;
  [[nodiscard]] Versions versions_with_id(std::string_view context, int32_t id) const;
  [[nodiscard]] Versions versions_with_guid(const Uuid& guid) const;
  [[nodiscard]] Versions versions_with_content(std::string_view subject, const SchemaContent& content) const;
  [[nodiscard]] Versions referrers(const Version& version) const;
  // These functions return the first version that matches. They build no list, because thousands of subjects may share
  // a schema.
  using Match = std::function<bool(const VersionPtr&)>;
  [[nodiscard]] VersionPtr find_by_id(std::string_view context, int32_t id, const Match& match = {}) const;
  [[nodiscard]] VersionPtr find_by_guid(const Uuid& guid, const Match& match = {}) const;
  [[nodiscard]] VersionPtr find_by_content(std::string_view context, const SchemaContent& content) const;
  // Returns the highest id of all schemas that the context ever had.
  [[nodiscard]] int32_t highest_id(std::string_view context) const;
  // New schemas of every context get ids above this floor. Lower ids are reserved for the registry that this one was
  // copied from.
  [[nodiscard]] int32_t id_floor() const { return highest_id(kAllContexts); }
  static constexpr std::string_view kAllContexts = "*";
  // Returns how many versions all lookups have visited, as a measure of their cost.
  [[nodiscard]] int64_t visit_count() const { return visit_count_; }

  // --- Settings
  [[nodiscard]] const Config* own_config(std::string_view scope) const { return configs_.find(scope); }
  [[nodiscard]] const Mode* own_mode(std::string_view scope) const { return modes_.find(scope); }
  // Returns a scope's config including inherited values. The compatibility level is always set.
  [[nodiscard]] Config config(std::string_view scope) const;
  [[nodiscard]] Mode mode(std::string_view scope) const;
  // Returns the subject that an alias stands for. A subject that is not an alias is returned unchanged.
  [[nodiscard]] std::string follow_alias(std::string_view subject) const;

  [[nodiscard]] Environment& environment() const { return environment_; }

 private:
  // An index key consists of the indexed value, followed by the version's subject and number.
  using Index = TimelineMap<std::string, VersionPtr>;

  bool replay_version(const std::string& subject, int32_t number, const JsonValue& value);
  void put(Version version);
  void remove(const VersionPtr& version);
  // Returns by how much the state's memory grows when this schema version is added to the indexes.
  [[nodiscard]] size_t added_size(const Version& version) const;
  [[nodiscard]] size_t settings_size(std::string_view scope) const;
  void update_indexes(const VersionPtr& version, bool is_added);
  void raise_highest_id(std::string_view context, int32_t id);
  [[nodiscard]] VersionPtr first(const Index& index, std::string_view prefix, const Match& match = {}) const;
  [[nodiscard]] Versions all(const Index& index, std::string_view prefix) const;

  Environment& environment_;
  Index versions_;
  Index by_id_;
  Index by_guid_;
  Index by_digest_;
  Index by_reference_;
  TimelineMap<std::string, int32_t> highest_ids_;
  TimelineMap<std::string, Config> configs_;
  TimelineMap<std::string, Mode> modes_;
  // The state's totals are the only entry of a TimelineMap, so that a rollback restores them.
  TimelineMap<int, Counts> counts_;
  uint64_t generation_ = 0;
  mutable int64_t visit_count_ = 0;
};

}  // namespace ottla::registry
