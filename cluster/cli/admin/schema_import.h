// Copies one schema registry into another, with ids, versions, GUIDs, soft deletes, contexts and configs.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cluster/clients/records/registry_client.h"

namespace ottla::cli {

struct ImportReport {
  size_t subject_count = 0;
  // The number of schema versions that were imported.
  size_t imported_count = 0;
  size_t present_count = 0;  // versions that the target had already
  size_t deleted_count = 0;  // versions that were soft-deleted in the target now
  size_t config_count = 0;   // that were changed
  // The number of versions and configs that the target refused. Each has a warning.
  size_t refused_count = 0;
  std::vector<std::string> warnings{};
  std::vector<std::string> renumbered{};  // a sentence for each such version
};

struct ImportOptions {
  bool only_adds = false;  // it deletes no version that the target had, and changes no config that the target has
  // If the target has given a version's number to another schema, the version gets a free number and is soft-deleted. So
  // its id answers, and the subject's latest version stays. That is not done for one that others refer to.
  bool renumbers = false;
};

// All that the registry has, as JSON (docs/internals/archive-format.md). The same content gives the same text.
JsonValue export_schemas(RegistryClient& source);

// It copies only what the target lacks, so it can be repeated. Throws a CommandError, before it changes anything, if a
// version or an id names another schema in the target. Subjects get their modes back, also after an error.
ImportReport import_schemas(const JsonValue& exported, RegistryClient& target, ImportOptions options = {});

// Takes the exported subjects out of the mode IMPORT, in which an import that was killed has left one.
void end_import_modes(const JsonValue& exported, RegistryClient& target);

}  // namespace ottla::cli
