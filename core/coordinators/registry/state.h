// What the records of the topic __schemas say. The leader's coordinator has one, and so has each node's view.
// It follows the timeline, and calls see the newest state.
//
// Subjects are qualified (subject.h). Soft-deleted versions are found like others, unless a function says otherwise.
// A Version is immutable, so any thread may keep one.
#pragma once

#include <functional>

#include "core/coordinators/registry/entities.h"
#include "core/coordinators/registry/environment.h"
#include "core/replication/state_machine/timeline.h"

namespace ottla::registry {

class State {
 public:
  // Both outlive the state.
  State(Timeline& timeline, Environment& environment);
  // False: the record is of an unknown kind, and is ignored. None of the API's rules apply to a record.
  bool replay(BytesView key, std::optional<BytesView> value);
  // It rises with every replay. A rollback does not change it.
  [[nodiscard]] uint64_t generation() const { return generation_; }

  struct Counts {
    size_t subjects = 0;
    size_t versions = 0;
    size_t schemas = 0;
    size_t size = 0;         // of the versions' contents
    size_t memory_size = 0;  // of versions, contents and settings
  };
  [[nodiscard]] Counts counts() const;
  [[nodiscard]] size_t context_count() const { return highest_ids_.size(); }
  [[nodiscard]] size_t setting_count() const { return configs_.size() + modes_.size(); }

  // --- Versions. Lists are in the order of subjects and numbers. A function for one version returns null without one.
  [[nodiscard]] VersionPtr find(std::string_view subject, int32_t number) const;
  [[nodiscard]] VersionPtr latest(std::string_view subject, bool with_deleted) const;
  [[nodiscard]] Versions versions(std::string_view subject) const;
  [[nodiscard]] Versions versions_with_prefix(std::string_view subject_prefix) const;
  [[nodiscard]] Versions versions_with_id(std::string_view context, int32_t id) const;
  [[nodiscard]] Versions versions_with_guid(const Uuid& guid) const;
  [[nodiscard]] Versions versions_with_content(std::string_view subject, const SchemaContent& content) const;
  [[nodiscard]] Versions referrers(const Version& version) const;
  // The first that matches. Thousands of subjects may share a schema, and these do not list them.
  using Match = std::function<bool(const VersionPtr&)>;
  [[nodiscard]] VersionPtr find_by_id(std::string_view context, int32_t id, const Match& match = {}) const;
  [[nodiscard]] VersionPtr find_by_guid(const Uuid& guid, const Match& match = {}) const;
  [[nodiscard]] VersionPtr find_by_content(std::string_view context, const SchemaContent& content) const;
  // Of all schemas that the context ever had.
  [[nodiscard]] int32_t highest_id(std::string_view context) const;
  // New schemas of every context get higher ids than this. The lower ones belong to the registry that this is a copy of.
  [[nodiscard]] int32_t id_floor() const { return highest_id(kAllContexts); }
  static constexpr std::string_view kAllContexts = "*";
  // How many versions all lookups have visited. It measures their cost.
  [[nodiscard]] int64_t visit_count() const { return visit_count_; }

  // --- Settings
  [[nodiscard]] const Config* own_config(std::string_view scope) const { return configs_.find(scope); }
  [[nodiscard]] const Mode* own_mode(std::string_view scope) const { return modes_.find(scope); }
  // With what the scope inherits. The level is always set.
  [[nodiscard]] Config config(std::string_view scope) const;
  [[nodiscard]] Mode mode(std::string_view scope) const;
  // The subject that this one is an alias of, or else this one.
  [[nodiscard]] std::string follow_alias(std::string_view subject) const;

  [[nodiscard]] Environment& environment() const { return environment_; }

 private:
  // A key is what the index is about, and then the version's subject and number.
  using Index = TimelineMap<std::string, VersionPtr>;

  bool replay_version(const std::string& subject, int32_t number, const JsonValue& value);
  void put(Version version);
  void remove(const VersionPtr& version);
  // What a version that is not in the indexes adds to the memory.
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
  TimelineMap<int, Counts> counts_;  // one entry, so that a rollback restores it
  uint64_t generation_ = 0;
  mutable int64_t visit_count_ = 0;
};

}  // namespace ottla::registry
