#include "core/coordinators/registry/state.h"

#include "core/coordinators/registry/guid.h"
#include "core/coordinators/registry/subject.h"
#include "core/foundation/base/endian.h"

namespace ottla::registry {
namespace {

// The parts of the indexes' keys. No name has a zero byte, so keys sort by their parts.
std::string name_key(std::string_view name) { return std::string(name) + '\0'; }

std::string numbered_key(std::string_view name, int32_t number) {
  uint8_t bytes[5] = {};
  store_be(bytes + 1, number);
  return std::string(name).append(BytesView(bytes, sizeof bytes).text());
}

std::string guid_key(const Uuid& guid) { return {guid.bytes.begin(), guid.bytes.end()}; }

std::string digest_key(const Uuid& digest, SchemaType type, std::string_view context) {
  return guid_key(digest) + static_cast<char>(type) + name_key(context);
}

}  // namespace

State::State(Timeline& timeline, Environment& environment)
    : environment_(environment),
      versions_(timeline),
      by_id_(timeline),
      by_guid_(timeline),
      by_digest_(timeline),
      by_reference_(timeline),
      highest_ids_(timeline),
      configs_(timeline),
      modes_(timeline),
      counts_(timeline) {}

bool State::replay(BytesView key_bytes, std::optional<BytesView> value_bytes) {
  ++generation_;
  const auto key = parse_json(key_bytes.text());
  if (!key.ok()) return false;
  const std::string_view type = text_member(*key, "keytype");
  if (type == "NOOP" || type == "CONTEXT") return true;
  const JsonValue value = value_bytes ? parse_json(value_bytes->text()).value_or({}) : JsonValue();
  const std::string subject = qualify(text_member(*key, "subject"), {});
  if (value.is_object() != value_bytes.has_value() || subject.find('\0') != std::string::npos) return false;

  if (type == "SCHEMA") return replay_version(subject, int_member(*key, "version").value_or(0), value);
  const size_t settings_size_before = settings_size(subject);
  if (type == "HIGHEST_ID") {
    raise_highest_id(text_member(*key, "context"), int_member(value, "id").value_or(0));
  } else if (type == "CONFIG") {
    auto config = read_config(value, "compatibilityLevel");
    if (!config.ok()) return false;
    value.is_null() ? configs_.erase(subject) : configs_.set(subject, *config);
  } else if (type == "MODE") {
    const std::optional<Mode> mode = read_mode(value);
    if (!mode && !value.is_null()) return false;
    mode ? modes_.set(subject, *mode) : modes_.erase(subject);
  } else if (type == "DELETE_SUBJECT") {
    for (const VersionPtr& version : versions(subject)) {
      if (version->is_deleted || version->number > int_member(value, "version").value_or(0)) continue;
      Version deleted = *version;
      deleted.is_deleted = true;
      put(std::move(deleted));
    }
  } else if (type == "CLEAR_SUBJECT") {
    const bool is_context = split_subject(subject).name.empty();
    for (const VersionPtr& version : is_context ? versions_with_prefix(subject) : versions(subject)) {
      if (!value.is_null() && version->is_deleted && context_of(version->subject) == context_of(subject))
        remove(version);
    }
  } else {
    return false;
  }
  Counts total = counts();
  total.memory_size = total.memory_size + settings_size(subject) - settings_size_before;
  counts_.set(0, total);
  return true;
}

size_t State::settings_size(std::string_view scope) const {
  const size_t entry_size = 2 * kMapEntrySize + scope.size();
  const size_t mode_size = own_mode(scope) == nullptr ? 0 : entry_size;
  const Config* own = own_config(scope);
  if (own == nullptr) return mode_size;
  return mode_size + entry_size + sizeof(Config) + own->alias.value_or("").size() + own->group.value_or("").size();
}

size_t State::added_size(const Version& version) const {
  const auto shares_content = [&](const VersionPtr& other) { return other->content == version.content; };
  const bool is_shared = find_by_id(context_of(version.subject), version.id, shares_content) != nullptr;
  return version.memory_size() + (is_shared ? 0 : version.content->memory_size());
}

bool State::replay_version(const std::string& subject, int32_t number, const JsonValue& value) {
  if (number < 1 || subject.empty()) return false;
  if (value.is_null()) {
    if (const VersionPtr version = find(subject, number)) remove(version);
    return true;
  }
  auto content = read_content(value);
  const std::optional<int32_t> id = int_member(value, "id");
  if (!content.ok() || !id || *id < 0) return false;
  for (const Reference& reference : content->references) {
    if (reference.subject.find('\0') != std::string::npos) return false;
  }
  const JsonValue* deleted = value.find("deleted");
  Version version{
      .subject = subject, .number = number, .id = *id, .is_deleted = deleted != nullptr && deleted->is_true()};
  // Versions with one id share their content, and with it the parsed schema.
  if (const VersionPtr same = find_by_id(context_of(subject), *id); same != nullptr && *same->content == *content) {
    version.digest = same->digest;
    version.content = same->content;
    version.serial = same->serial;
  } else {
    version.digest = content->digest();
    const auto release = [total = environment_.contents_size](const SchemaContent* freed) {
      *total -= freed->memory_size();
      delete freed;
    };
    version.content = SchemaContentPtr(new SchemaContent(std::move(*content)), release);
    *environment_.contents_size += version.content->memory_size();
    version.serial = generation_;
  }
  version.guid = parse_guid(text_member(value, "guid")).value_or(version.digest);
  raise_highest_id(context_of(subject), *id);
  put(std::move(version));
  return true;
}

void State::put(Version version) {
  if (const VersionPtr replaced = find(version.subject, version.number)) remove(replaced);
  Counts total = counts();
  total.subjects += first(versions_, name_key(version.subject)) == nullptr ? 1 : 0;
  total.schemas += find_by_id(context_of(version.subject), version.id) == nullptr ? 1 : 0;
  total.versions += 1;
  total.memory_size += added_size(version);
  total.size += version.content->size();
  counts_.set(0, total);
  update_indexes(std::make_shared<const Version>(std::move(version)), true);
}

void State::remove(const VersionPtr& version) {
  update_indexes(version, false);
  Counts total = counts();
  total.subjects -= first(versions_, name_key(version->subject)) == nullptr ? 1 : 0;
  total.schemas -= find_by_id(context_of(version->subject), version->id) == nullptr ? 1 : 0;
  total.versions -= 1;
  total.memory_size -= added_size(*version);
  total.size -= version->content->size();
  counts_.set(0, total);
}

void State::update_indexes(const VersionPtr& version, bool is_added) {
  const std::string_view context = context_of(version->subject);
  const std::string own_key = numbered_key(version->subject, version->number);
  const auto update = [&](Index& index, std::string key) {
    key += own_key;
    is_added ? index.set(key, version) : index.erase(key);
  };
  update(versions_, {});
  update(by_id_, numbered_key(context, version->id));
  update(by_guid_, guid_key(version->guid));
  update(by_digest_, digest_key(version->digest, version->content->type, context));
  for (const Reference& reference : version->content->references) {
    update(by_reference_, numbered_key(qualify(reference.subject, context), reference.version));
  }
}

void State::raise_highest_id(std::string_view context, int32_t id) {
  if (id > highest_id(context)) highest_ids_.set(context, id);
}

VersionPtr State::first(const Index& index, std::string_view prefix, const Match& match) const {
  VersionPtr found;
  index.for_each_from(prefix, [&](const std::string& key, const VersionPtr& version) {
    ++visit_count_;
    if (!key.starts_with(prefix)) return false;
    if (!match || match(version)) found = version;
    return found == nullptr;
  });
  return found;
}

Versions State::all(const Index& index, std::string_view prefix) const {
  Versions found;
  (void)first(index, prefix, [&](const VersionPtr& version) {
    found.push_back(version);
    return false;
  });
  return found;
}

State::Counts State::counts() const {
  const Counts* total = counts_.find(0);
  return total == nullptr ? Counts() : *total;
}

VersionPtr State::find(std::string_view subject, int32_t number) const {
  ++visit_count_;
  const VersionPtr* found = versions_.find(numbered_key(subject, number));
  return found == nullptr ? nullptr : *found;
}

VersionPtr State::latest(std::string_view subject, bool with_deleted) const {
  const VersionPtr* found = nullptr;
  (void)first(versions_, name_key(subject), [&](const VersionPtr& version) {
    if (with_deleted || !version->is_deleted) found = &version;
    return false;
  });
  return found == nullptr ? nullptr : *found;
}

Versions State::versions(std::string_view subject) const { return all(versions_, name_key(subject)); }

Versions State::versions_with_prefix(std::string_view subject_prefix) const {
  return subject_prefix.find('\0') == std::string_view::npos ? all(versions_, subject_prefix) : Versions();
}

Versions State::versions_with_id(std::string_view context, int32_t id) const {
  return all(by_id_, numbered_key(context, id));
}

Versions State::versions_with_guid(const Uuid& guid) const { return all(by_guid_, guid_key(guid)); }

Versions State::versions_with_content(std::string_view subject, const SchemaContent& content) const {
  Versions found = all(by_digest_, digest_key(content.digest(), content.type, context_of(subject)) + name_key(subject));
  std::erase_if(found, [&](const VersionPtr& version) { return *version->content != content; });
  return found;
}

Versions State::referrers(const Version& version) const {
  return all(by_reference_, numbered_key(version.subject, version.number));
}

VersionPtr State::find_by_id(std::string_view context, int32_t id, const Match& match) const {
  return first(by_id_, numbered_key(context, id), match);
}

VersionPtr State::find_by_guid(const Uuid& guid, const Match& match) const {
  return first(by_guid_, guid_key(guid), match);
}

VersionPtr State::find_by_content(std::string_view context, const SchemaContent& content) const {
  return first(by_digest_, digest_key(content.digest(), content.type, context),
               [&](const VersionPtr& version) { return *version->content == content; });
}

int32_t State::highest_id(std::string_view context) const {
  const int32_t* id = highest_ids_.find(context);
  return id == nullptr ? 0 : *id;
}

Config State::config(std::string_view scope) const {
  const Config* own = own_config(scope);
  Config config = own == nullptr ? Config() : *own;
  for (const Config* outer : {own_config(qualify({}, context_of(scope))), own_config({})}) {
    if (outer != nullptr)
      config.fill_from({.level = outer->level, .normalize = outer->normalize, .group = outer->group});
  }
  config.level = config.level.value_or(Level::backward);
  return config;
}

Mode State::mode(std::string_view scope) const {
  Mode mode = Mode::read_write;
  for (const Mode* inner : {own_mode({}), own_mode(qualify({}, context_of(scope))), own_mode(scope)}) {
    if (inner != nullptr && mode != Mode::read_only_override) mode = *inner;
  }
  return mode;
}

std::string State::follow_alias(std::string_view subject) const {
  const Config* own = own_config(subject);
  if (own == nullptr || !own->alias || own->alias->empty()) return std::string(subject);
  return qualify(*own->alias, context_of(subject));
}

}  // namespace ottla::registry
