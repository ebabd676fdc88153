// The routes that take a schema: registering it, looking it up, and checking its compatibility.
#include <algorithm>

#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/operation.h"
#include "core/coordinators/registry/records.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {
namespace {

Failure<Refusal> invalid_schema(const std::string& why) {
  return refuse(Code::invalid_schema, "Invalid schema: " + why);
}

OrRefusal<void> check_size(std::string_view what, size_t size, size_t size_max) {
  if (size <= size_max) return {};
  return refuse(Code::too_large, std::string(what) + " has " + std::to_string(size) + " bytes; expects at most " +
                                     std::to_string(size_max));
}

// Replaces the latest version by its number.
OrRefusal<void> pin_reference(Operation& operation, Reference& reference, bool with_deleted) {
  const std::string subject = qualify(reference.subject, context_of(operation.subject));
  OTTLA_TRY_DONE(check_size("The name of a reference", reference.name.size(), limits::kSubjectSizeMax));
  if (const auto why = check_scope_name(subject)) {
    return invalid_schema("a reference has the subject " + quoted(reference.subject) + "; " + *why);
  }
  if (!operation.analysis.may_visit()) return invalid_schema("it has too many references");
  const bool is_latest = reference.version == kLatestVersion;
  const VersionPtr version =
      is_latest ? operation.state.latest(subject, false) : operation.state.find(subject, reference.version);
  // A reference makes a version readable, so it must be readable before.
  if (version == nullptr || is_latest || operation.first_readable({version}) == nullptr) {
    OTTLA_TRY_DONE(operation.authorize(AclOperation::describe, subject));
  }
  if (version == nullptr || (version->is_deleted && !with_deleted)) {
    return invalid_schema("the reference " + quoted(reference.name) + " names version " +
                          std::to_string(reference.version) + " of " + quoted(subject) +
                          ", which does not exist; register it first");
  }
  reference.version = version->number;
  return {};
}

// The request's schema, with the text as it was sent.
OrRefusal<SchemaContent> read_sent_schema(Operation& operation, bool with_deleted) {
  auto content = read_content(operation.body);
  if (!content.ok()) return invalid_schema(content.error());
  OTTLA_TRY_DONE(check_size("The schema", content->text.size(), limits::kSchemaSizeMax));
  OTTLA_TRY_DONE(check_size("The metadata with the rule set", content->metadata.size() + content->rule_set.size(),
                            limits::kSchemaMetadataSizeMax));
  if (content->references.size() > limits::kSchemaReferencesMax) {
    return invalid_schema("it has too many references; expects at most " +
                          std::to_string(limits::kSchemaReferencesMax));
  }
  for (Reference& reference : content->references) OTTLA_TRY_DONE(pin_reference(operation, reference, with_deleted));
  return std::move(*content);
}

bool wants_normalized(const Operation& operation) {
  return operation.flag("normalize") || operation.state.config(operation.subject).normalize.value_or(false);
}

// Parses the schema. If it is valid, `content` becomes what would be stored.
OrRefusal<ParsePtr> parse_and_rewrite(Operation& operation, SchemaContent& content) {
  const bool normalizes = wants_normalized(operation);
  ParsePtr parse = operation.analysis.parse_new(content, context_of(operation.subject));
  const FindingPtr text =
      operation.analysis.ask(normalizes ? Question::normalized_text : Question::canonical_text, parse);
  OTTLA_TRY_DONE(operation.finish_analysis());
  if (parse->error) return parse;
  content.text = text->texts[0];
  if (normalizes) std::ranges::stable_sort(content.references, {}, &Reference::name);
  return parse;
}

// A request without metadata or without a rule set keeps that of the latest version. Otherwise a serializer that
// registers its own schema would drop the subject's rules.
void inherit_metadata(const Operation& operation, SchemaContent& content) {
  const VersionPtr latest = operation.state.latest(operation.subject, false);
  if (latest == nullptr) return;
  if (find_member(operation.body, "metadata") == nullptr) {
    content.metadata = latest->content->metadata;
    content.properties = latest->content->properties;
  }
  if (find_member(operation.body, "ruleSet") == nullptr) content.rule_set = latest->content->rule_set;
}

// Returns the latest live version or, failing that and `with_deleted`, the latest one. `versions` must be in ascending
// order.
VersionPtr best_version(const Versions& versions, bool with_deleted) {
  VersionPtr best;
  for (const VersionPtr& version : versions) {
    if (!version->is_deleted || (with_deleted && (best == nullptr || best->is_deleted))) best = version;
  }
  return best;
}

VersionPtr find_same(const Operation& operation, const SchemaContent& content, bool with_deleted) {
  return best_version(operation.state.versions_with_content(operation.subject, content), with_deleted);
}

// The version that means the same, among those that `is_candidate` accepts.
OrRefusal<VersionPtr> find_same_meaning(Operation& operation, const ParsePtr& parse, const State::Match& is_candidate) {
  std::vector<std::pair<VersionPtr, FindingPtr>> candidates;
  for (const VersionPtr& version : operation.state.versions(operation.subject)) {
    if (version->content->type != parse->content->type || !is_candidate(version)) continue;
    candidates.emplace_back(version, operation.analysis.ask(Question::meaning, operation.analysis.parse(*version)));
  }
  if (candidates.empty()) return VersionPtr();
  const FindingPtr meaning = operation.analysis.ask(Question::meaning, parse);
  OTTLA_TRY_DONE(operation.finish_analysis());
  Versions same;
  for (const auto& [version, finding] : candidates) {
    if (finding->texts == meaning->texts) same.push_back(version);
  }
  return best_version(same, true);
}

// The live versions that the subject's level compares a schema with.
Versions versions_to_compare(Operation& operation, const SchemaContent& content) {
  const Config config = operation.state.config(operation.subject);
  const auto group_of = [&](const SchemaContent& member) {
    return !config.group || config.group->empty() ? std::string_view() : member.property(*config.group).value_or("");
  };
  const std::string_view group = group_of(content);
  const bool is_transitive = level_name(*config.level).ends_with("_TRANSITIVE");
  Versions compared;
  for (Versions all = operation.state.versions(operation.subject); !all.empty(); all.pop_back()) {
    if (all.back()->is_deleted || group_of(*all.back()->content) != group) continue;
    compared.push_back(all.back());
    if (!is_transitive) break;
  }
  return compared;
}

OrRefusal<std::vector<std::string>> find_incompatibilities(Operation& operation, const ParsePtr& parse,
                                                           const Versions& versions) {
  const Level level = *operation.state.config(operation.subject).level;
  std::vector<std::string> messages;
  if (level == Level::none) return messages;

  Analysis& analysis = operation.analysis;
  std::vector<std::pair<std::string, FindingPtr>> checks;
  for (const VersionPtr& version : versions) {
    const std::string name = "version " + std::to_string(version->number);
    if (version->content->type != parse->content->type) {
      messages.push_back(name + " has the type " + std::string(schema_type_name(version->content->type)) +
                         "; the type can change only at compatibility level NONE (DIFFERENT_SCHEMA_TYPE)");
      continue;
    }
    const ParsePtr earlier = analysis.parse(*version);
    if (level != Level::forward && level != Level::forward_transitive) {
      checks.emplace_back("the new schema cannot read what " + name + " writes: ",
                          analysis.ask(Question::incompatibilities, parse, earlier));
    }
    if (level != Level::backward && level != Level::backward_transitive) {
      checks.emplace_back(name + " cannot read what the new schema writes: ",
                          analysis.ask(Question::incompatibilities, earlier, parse));
    }
  }
  OTTLA_TRY_DONE(operation.finish_analysis());
  for (const auto& [introduction, finding] : checks) {
    if (messages.size() >= limits::kRegistryMessagesMax) break;
    if (const auto& error = finding->schema->error ? finding->schema->error : finding->writer->error) {
      messages.push_back(introduction + "the stored version is invalid, so delete it: " + *error);
    }
    for (const std::string& text : finding->texts) messages.push_back(introduction + text);
  }
  messages.resize(std::min(messages.size(), limits::kRegistryMessagesMax));
  return messages;
}

OrRefusal<void> require_compatible(Operation& operation, const ParsePtr& parse, const SchemaContent& content) {
  OTTLA_TRY(const auto messages, find_incompatibilities(operation, parse, versions_to_compare(operation, content)));
  if (messages.empty()) return {};
  // Clients look for the first words.
  std::string text = "Schema being registered is incompatible with an earlier schema for subject " +
                     quoted(operation.subject) + ", whose level is " +
                     std::string(level_name(*operation.state.config(operation.subject).level));
  for (const std::string& message : messages) text += (&message == messages.data() ? ": " : ". Also, ") + message;
  return refuse(Code::incompatible, std::move(text));
}

// Clients write 0 or -1 for "none".
OrRefusal<std::optional<int32_t>> read_wanted_number(const Operation& operation, std::string_view name) {
  const std::optional<int32_t> number = int_member(operation.body, name);
  if (!number && find_member(operation.body, name) != nullptr) {
    return invalid_schema(quoted(name) + " is not valid; expects a 32-bit number");
  }
  return number > 0 ? number : std::nullopt;
}

OrRefusal<int32_t> number_after(int32_t highest, std::string_view what) {
  if (highest < INT32_MAX) return highest + 1;
  return refuse(Code::not_permitted, "The highest " + std::string(what) + " is in use, so there is no next one");
}

// Above a floor, the floor itself counts. Ids that were imported from far above it belong to another registry.
OrRefusal<int32_t> take_next_id(Operation& operation) {
  constexpr int32_t kOwnRangeSize = 500'000;
  const std::string_view context = context_of(operation.subject);
  const int32_t highest = operation.state.highest_id(context);
  const int32_t floor = operation.state.id_floor();
  if (floor == 0) return number_after(highest, "id");
  int32_t id = highest - floor < kOwnRangeSize ? std::max(highest, floor) : floor;
  do {
    OTTLA_TRY(id, number_after(id, "id"));
  } while (operation.state.find_by_id(context, id) != nullptr);
  write_highest_id(operation.records, State::kAllContexts, id);
  return id;
}

OrRefusal<int32_t> next_version_number(const Operation& operation) {
  const VersionPtr latest = operation.state.latest(operation.subject, true);
  return number_after(latest == nullptr ? 0 : latest->number, "version");
}

// Whether the GUID names no other schema. The same references can name different schemas in two contexts.
bool is_guid_free(const State& state, const Uuid& guid, const Version& version) {
  const VersionPtr holder = state.find_by_guid(guid);
  if (holder == nullptr) return true;
  const auto names_the_same = [&](const Reference& reference) {
    const VersionPtr ours = state.find(qualify(reference.subject, context_of(version.subject)), reference.version);
    const VersionPtr theirs = state.find(qualify(reference.subject, context_of(holder->subject)), reference.version);
    return ours != nullptr && theirs != nullptr && ours->guid == theirs->guid;
  };
  return *holder->content == *version.content && std::ranges::all_of(version.content->references, names_the_same);
}

// The digest leaves out the type, and anyone can make it collide. Only the first schema with a digest has it as GUID.
Uuid choose_guid(const State& state, const Version& version) {
  if (const VersionPtr same = state.find_by_id(context_of(version.subject), version.id)) return same->guid;
  Uuid guid = version.content->digest();
  while (!is_guid_free(state, guid, version)) {
    guid = md5(guid_text(guid) + std::to_string(version.id) + std::string(context_of(version.subject)));
  }
  return guid;
}

OrRefusal<void> require_room(Operation& operation, const Version& version) {
  const State& state = operation.state;
  const State::Counts counts = state.counts();
  const Versions versions = state.versions(version.subject);
  const size_t version_count = versions.size();
  size_t metadata_size = version.content->metadata.size();
  size_t reference_count = version.content->references.size();
  for (const VersionPtr& earlier : versions) {
    metadata_size += earlier->content->metadata.size();
    reference_count += earlier->content->references.size();
  }
  const bool is_new_context = state.highest_id(context_of(version.subject)) == 0;
  const std::tuple<const char*, size_t, size_t> bounds[] = {
      {"versions in a subject", version_count + 1, limits::kSubjectVersionsMax},
      {"bytes of metadata in a subject", metadata_size, limits::kSubjectMetadataSizeMax},
      {"references in a subject", reference_count, limits::kSubjectReferencesMax},
      {"versions", counts.versions + 1, limits::kRegistryVersionsMax},
      {"subjects", version_count == 0 ? counts.subjects + 1 : 0, limits::kRegistrySubjectsMax},
      {"contexts", is_new_context ? state.context_count() + 1 : 0, limits::kRegistryContextsMax},
      {"bytes of schemas", counts.size + version.content->size(), limits::kRegistrySizeMax}};
  for (const auto& [what, count, count_max] : bounds) {
    if (count <= count_max) continue;
    return refuse(Code::too_large, "The registry holds at most " + std::to_string(count_max) + " " + what +
                                       "; only a delete with permanent=true makes room");
  }
  OTTLA_TRY_DONE(operation.require_memory(version.memory_size() + version.content->memory_size()));
  return check_size("The schema as it would be stored", version.content->text.size(), limits::kSchemaSizeMax);
}

Answer add_version(Operation& operation, const Version& version, const ParsePtr& parse) {
  OTTLA_TRY_DONE(require_room(operation, version));
  SchemaContent shown = *version.content;
  if (operation.arguments.target.parameter("format") == "serialized") {
    const FindingPtr serialized = operation.analysis.ask(Question::serialized_text, parse);
    OTTLA_TRY_DONE(operation.finish_analysis());
    if (!serialized->texts.empty()) shown.text = serialized->texts[0];
  }
  write_version(operation.records, version);
  return describe_version(version, shown);
}

// An import keeps the text, the id, the version and the GUID that it is given.
Answer import_schema(Operation& operation, const SchemaContent& content, int32_t id, std::optional<int32_t> number) {
  const State& state = operation.state;
  OTTLA_TRY_DONE(operation.authorize_cluster());
  const std::string_view context = context_of(operation.subject);
  const ParsePtr parse = operation.analysis.parse_new(content, context);
  OTTLA_TRY_DONE(operation.finish_analysis());
  if (parse->error) return invalid_schema(*parse->error);

  const VersionPtr holder = state.find_by_id(context, id);
  if (holder != nullptr && *holder->content != content) {
    return refuse(Code::not_permitted,
                  "The id " + std::to_string(id) + " belongs to another schema; import into an empty context instead");
  }
  if (!number) {
    OTTLA_TRY(number, next_version_number(operation));
  }
  if (const VersionPtr taken = state.find(operation.subject, *number); taken != nullptr && taken->id != id) {
    return refuse(Code::not_permitted, "Version " + std::to_string(*number) + " of " + quoted(operation.subject) +
                                           " has the id " + std::to_string(taken->id) +
                                           "; delete it permanently first");
  }
  Version version{.subject = operation.subject, .number = *number, .id = id, .content = parse->content};
  version.guid = choose_guid(state, version);
  if (const std::string_view text = text_member(operation.body, "guid"); !text.empty()) {
    const std::optional<Uuid> guid = parse_guid(text);
    if (!guid) return invalid_schema("\"guid\" is " + quoted(text) + "; expects a UUID");
    if (holder != nullptr ? holder->guid != *guid : !is_guid_free(state, *guid, version)) {
      return refuse(Code::not_permitted, "The GUID " + guid_text(*guid) + " belongs to another schema, or the id " +
                                             std::to_string(id) + " has a different GUID; leave \"guid\" out");
    }
    version.guid = *guid;
  }
  return add_version(operation, version, parse);
}

// The live version that makes a registration needless. `content` becomes what would be stored otherwise.
OrRefusal<VersionPtr> find_registered(Operation& operation, const ParsePtr& parse, SchemaContent& content) {
  if (VersionPtr same = find_same(operation, content, false)) return same;
  inherit_metadata(operation, content);
  if (VersionPtr same = find_same(operation, content, false)) return same;
  if (!wants_normalized(operation)) return VersionPtr();
  const auto sorted = [](std::vector<Reference> references) {
    std::ranges::sort(references);
    return references;
  };
  const std::vector<Reference> wanted = sorted(content.references);
  return find_same_meaning(operation, parse, [&](const VersionPtr& version) {
    const SchemaContent& stored = *version->content;
    return !version->is_deleted && stored.metadata == content.metadata && stored.rule_set == content.rule_set &&
           sorted(stored.references) == wanted;
  });
}

Answer check_against(Operation& operation, const VersionPtr& only) {
  OTTLA_TRY(SchemaContent content, read_sent_schema(operation, false));
  const ParsePtr parse = operation.analysis.parse_new(content, context_of(operation.subject));
  OTTLA_TRY_DONE(operation.finish_analysis());
  if (parse->error) return invalid_schema(*parse->error);
  inherit_metadata(operation, content);
  const Versions versions = only != nullptr ? Versions{only} : versions_to_compare(operation, content);
  OTTLA_TRY(const auto messages, find_incompatibilities(operation, parse, versions));
  JsonValue object = JsonValue::object();
  object.add("is_compatible", JsonValue::of_boolean(messages.empty()));
  if (operation.flag("verbose")) {
    JsonValue& list = object.add("messages", JsonValue::array());
    for (const std::string& message : messages) list.elements().push_back(JsonValue::of_string(message));
  }
  return object;
}

Answer find_or_add_version(Operation& operation) {
  const State& state = operation.state;
  const std::string& subject = operation.subject;
  const bool is_import = state.mode(subject) == Mode::importing;
  OTTLA_TRY(const auto id, read_wanted_number(operation, "id"));
  OTTLA_TRY(const auto number, read_wanted_number(operation, "version"));
  OTTLA_TRY(SchemaContent content, read_sent_schema(operation, is_import));

  // Most registrations repeat a stored text, and need no parsing.
  if (id || !wants_normalized(operation)) {
    Versions same = state.versions_with_content(subject, content);
    std::erase_if(same, [&](const VersionPtr& version) {
      return id && (version->id != *id || version->number != number.value_or(version->number));
    });
    if (const VersionPtr best = best_version(same, false)) return operation.describe(best);
  }
  if (is_import && id) return import_schema(operation, content, *id, number);

  OTTLA_TRY(const ParsePtr parse, parse_and_rewrite(operation, content));
  if (!parse->error) {
    OTTLA_TRY(const VersionPtr same, find_registered(operation, parse, content));
    if (same != nullptr && same->id == id.value_or(same->id)) return operation.describe(same);
  }
  OTTLA_TRY_DONE(operation.require_writable());
  if (is_import || id) {
    return refuse(Code::not_permitted, "Subject " + subject +
                                           (id ? " is not in import mode; leave \"id\" out, or set the mode to IMPORT"
                                               : " is in import mode; give an \"id\", or set the mode to READWRITE"));
  }
  if (parse->error) return invalid_schema(*parse->error);
  if (!parse->flaw.empty() && wants_normalized(operation)) return invalid_schema(parse->flaw);
  OTTLA_TRY_DONE(require_compatible(operation, parse, content));

  Version version{.subject = subject};
  OTTLA_TRY(version.number, next_version_number(operation));
  if (number && *number != version.number) {
    return invalid_schema("\"version\" is " + std::to_string(*number) + "; expects the next version, " +
                          std::to_string(version.number));
  }
  const Versions deleted = state.versions_with_content(subject, content);
  if (const VersionPtr same = deleted.empty() ? state.find_by_content(context_of(subject), content) : deleted.back()) {
    version.id = same->id;
  } else {
    OTTLA_TRY(version.id, take_next_id(operation));
  }
  for (const VersionPtr& old : deleted) {
    if (old->id == version.id && state.referrers(*old).empty()) write_version_tombstone(operation.records, *old);
  }
  version.content = std::make_shared<const SchemaContent>(std::move(content));
  version.guid = choose_guid(state, version);
  return add_version(operation, version, parse);
}

}  // namespace

// A client that sends a Protobuf descriptor gets it back. confluent-kafka caches the response for its deserializers,
// and they cannot read a text.
Answer register_schema(Operation& operation) {
  OTTLA_TRY(JsonValue described, find_or_add_version(operation));
  const std::string_view sent = text_member(operation.body, "schema");
  if (text_member(described, "schemaType") != "PROTOBUF" || sent.empty() || !base64_decode(sent)) return described;
  for (JsonValue::Member& member : described.members()) {
    if (member.name == "schema") member.value = JsonValue::of_string(sent);
  }
  return described;
}

Answer look_up_schema(Operation& operation) {
  const bool with_deleted = operation.flag("deleted");
  OTTLA_TRY_DONE(operation.require_subject(with_deleted));
  OTTLA_TRY(SchemaContent content, read_sent_schema(operation, with_deleted));
  VersionPtr found = wants_normalized(operation) ? nullptr : find_same(operation, content, with_deleted);
  if (found != nullptr) return operation.describe(found);

  OTTLA_TRY(const ParsePtr parse, parse_and_rewrite(operation, content));
  if (parse->error) return invalid_schema(*parse->error);
  found = find_same(operation, content, with_deleted);
  if (found != nullptr) return operation.describe(found);

  const auto is_candidate = [&](const VersionPtr& version) {
    return (with_deleted || !version->is_deleted) &&
           (content.metadata.empty() || content.metadata == version->content->metadata) &&
           (content.rule_set.empty() || content.rule_set == version->content->rule_set);
  };
  OTTLA_TRY(found, find_same_meaning(operation, parse, is_candidate));
  if (found != nullptr) return operation.describe(found);
  return refuse(Code::no_schema,
                "Schema not found in the subject " + quoted(operation.subject) + "; register it first");
}

Answer check_against_subject(Operation& operation) { return check_against(operation, nullptr); }

Answer check_against_version(Operation& operation) {
  auto version = operation.find_version(false);
  if (version.ok()) return check_against(operation, *version);
  if (operation.arguments.version == kLatestVersion) return check_against(operation, nullptr);
  return Failure(version.error());
}

}  // namespace ottla::registry
