#include "core/broker/partitions/schema_check.h"

#include <algorithm>

#include "core/coordinators/registry/guid.h"
#include "core/foundation/model/limits/produce.h"

namespace ottla {

namespace {

SchemaKey schema_key_of(const FramedPayload& framed) {
  return framed.guid.has_value() ? SchemaKey(*framed.guid) : SchemaKey(framed.id);
}

std::string describe_schema(const FramedPayload& framed) {
  if (!framed.guid.has_value()) return "schema id " + std::to_string(framed.id);
  return "schema GUID " + registry::guid_text(*framed.guid);
}

}  // namespace

std::optional<FramedPayload> SchemaCheck::read_frame(const Part& part, BytesView bytes, const HeadersView& headers) {
  std::optional<BytesView> named;
  if (headers.count() > 0) {
    for (const HeaderView& header : headers) {
      if (header.key.text() == part.header) named = header.value;
    }
  }
  return read_schema_frame(bytes, named);
}

std::array<std::string_view, 3> SchemaCheck::subject_pieces(const Part& part, std::string_view record_name) const {
  if (part.strategy == SubjectStrategy::record) return {record_name, "", ""};
  return {topic_, "-", part.strategy == SubjectStrategy::topic ? part.name : record_name};
}

bool SchemaCheck::has_subject(const Part& part, const KnownSchema& schema, std::string_view record_name) const {
  const auto pieces = subject_pieces(part, record_name);
  // Compares a subject with the concatenation of the pieces, without allocating a string for it.
  const auto compare = [&](std::string_view subject) {
    for (const std::string_view piece : pieces) {
      if (const int order = subject.substr(0, piece.size()).compare(piece)) return order;
      subject.remove_prefix(piece.size());
    }
    return subject.empty() ? 0 : 1;
  };
  const auto found = std::ranges::partition_point(schema.subjects,
                                                  [&](const std::string& candidate) { return compare(candidate) < 0; });
  return found != schema.subjects.end() && compare(*found) == 0;
}

registry::ParsedPtr SchemaCheck::find_parsed(const KnownSchema& schema) {
  registry::ParsedPtr parsed = schema.parsed.lock();
  if (parsed != nullptr || !is_current_ || schema.source == nullptr) return parsed;
  needs_job_ = !is_in_job_;
  if (needs_job_) return nullptr;
  if (workspace_.has_value() && !budget_.exceeded()) {
    parsed = workspace_->get(*schema.source);
    if (budget_.exceeded() != Limit::job_memory) return parsed;
    // The schema may fit into the job's memory once the schemas of earlier records are released.
    for (Part* part : {&key_, &value_}) *part = {part->name, part->header, part->strategy};
    budget_.retry();
  }
  return workspace_.emplace(*known_.parser, budget_).get(*schema.source);
}

std::optional<std::string> SchemaCheck::check(Part& part, const std::optional<FramedPayload>& framed) {
  const auto invalid = [&](const std::string& why) { return "The " + std::string(part.name) + " " + why; };
  if (!framed.has_value()) {
    return invalid("names no schema. It must begin with a zero byte and a schema id, or have the header " +
                   std::string(part.header) + ".");
  }
  const auto invalid_schema = [&](const std::string& why) {
    return invalid("has " + describe_schema(*framed) + ", " + why + ".");
  };
  const SchemaKey key = schema_key_of(*framed);
  const KnownSchema* schema = part.schema;
  if (part.key != key) {
    const auto found = known_.by_key.find(key);
    if (found == known_.by_key.end()) return invalid_schema("which the schema registry does not have");
    schema = found->second.get();
  }
  const bool needs_name = part.strategy != SubjectStrategy::topic;
  registry::ParsedPtr other;
  if ((needs_name || decodes_) && part.key != key) {
    other = find_parsed(*schema);
    if (other == nullptr) return invalid_schema("which has not been parsed");
    if (other->schema == nullptr)
      return invalid_schema("which cannot be parsed: " + other->error.substr(0, limits::kRecordErrorSizeMax));
  }
  const registry::ParsedPtr& parsed = part.key == key ? part.parsed : other;
  BytesView payload = framed->payload;
  if (!framed->indexes.empty() && (needs_name || decodes_)) {
    joined_.clear();
    joined_.append(framed->indexes);
    joined_.append(payload);
    payload = joined_.view();
  }
  const std::string_view record_name = needs_name ? parsed->schema->record_name(payload) : "";
  if (part.key != key || part.record_name != record_name) {
    if (needs_name && record_name.empty())
      return invalid_schema("which gives no record name for the topic's subject name strategy");
    if (!has_subject(part, *schema, record_name)) {
      std::string why = "which is not registered under the subject ";
      for (const std::string_view piece : subject_pieces(part, record_name))
        why += piece.substr(0, limits::kRecordErrorSizeMax);
      return invalid_schema(why);
    }
    part.key = key;
    part.schema = schema;
    part.parsed = parsed;
    part.record_name = record_name;
  }
  if (!decodes_) return std::nullopt;
  budget_.spend(4);
  const auto valid = parsed->schema->validate(payload, budget_);
  if (budget_.exceeded()) return invalid("was not checked");
  if (!valid.ok()) return invalid("cannot be decoded with " + describe_schema(*framed) + ": " + valid.error());
  return std::nullopt;
}

void SchemaCheck::observe(const record_parser::RecordFields& record, const uint8_t* end) {
  // This fast path relies on nearly every record having the same schema id as the one before it.
  const auto repeats_id = [](const Part& part, const uint8_t* data, int32_t size) {
    if (part.strategy == SubjectStrategy::unchecked) return true;
    const int32_t* id =
        part.strategy == SubjectStrategy::topic && part.key.has_value() ? std::get_if<int32_t>(&*part.key) : nullptr;
    return id != nullptr && size >= static_cast<int32_t>(kSchemaPrefixSize) && data[0] == 0 &&
           load_be<int32_t>(data + 1) == *id;
  };
  if (end != nullptr && record.header_count == 0 && !decodes_ && repeats_id(key_, record.key, record.key_size) &&
      repeats_id(value_, record.value, record.value_size)) {
    return;
  }
  has_accepted_all_ = has_accepted_all_ && end != nullptr && accepts(record, end);
}

[[gnu::noinline]] bool SchemaCheck::accepts(const record_parser::RecordFields& record, const uint8_t* end) {
  const HeadersView headers(BytesView(record.headers, static_cast<size_t>(end - record.headers)), record.header_count);
  const auto is_valid = [&](Part& part, const uint8_t* data, int32_t size) {
    if (part.strategy == SubjectStrategy::unchecked || size < 0) return true;
    return !check(part, read_frame(part, BytesView(data, static_cast<size_t>(size)), headers)).has_value();
  };
  return is_valid(key_, record.key, record.key_size) && is_valid(value_, record.value, record.value_size);
}

Result<SchemaCheck::Findings, BatchError> SchemaCheck::inspect(const BatchView& batch, DecompressionScratch& scratch) {
  Findings found;
  // The keys are kept sorted.
  std::vector<SchemaKey> keys;
  bool depends_on_registry = false;
  RecordIterator records(batch, scratch);
  RecordView record;
  for (int32_t index = 0; !budget_.exceeded(); ++index) {
    OTTLA_TRY(const bool more, records.next(record));
    if (!more) break;
    std::optional<std::string> violation;
    for (Part* part : {&key_, &value_}) {
      const std::optional<BytesView> bytes = part == &key_ ? record.key() : record.value();
      if (part->strategy == SubjectStrategy::unchecked || !bytes.has_value()) continue;
      const auto framed = read_frame(*part, *bytes, record.headers());
      if (framed.has_value()) {
        const SchemaKey key = schema_key_of(*framed);
        if (const auto at = std::ranges::lower_bound(keys, key); at == keys.end() || *at != key) keys.insert(at, key);
      }
      if (keys.size() > limits::kBatchSchemasMax) {
        return Findings{.violations = {{index, "A batch may name at most " + std::to_string(limits::kBatchSchemasMax) +
                                                   " schemas."}}};
      }
      if (violation.has_value() || found.violations.size() == limits::kSchemaViolationsMax) continue;
      violation = check(*part, framed);
      depends_on_registry |= violation.has_value() && framed.has_value();
    }
    if (violation.has_value()) found.violations.push_back({index, violation->substr(0, limits::kRecordErrorSizeMax)});
  }
  if (budget_.exceeded()) {
    return Findings{.violations = {{0, "Validating the batch takes " + budget_.excess() +
                                           ". Send smaller batches and records, or use a simpler schema."}},
                    .limit = budget_.exceeded()};
  }
  found.needs_job = needs_job_;
  found.has_costly_payload = budget_.has_costly_payload();
  if (depends_on_registry && !is_current_) found.needed = std::move(keys);
  return found;
}

}  // namespace ottla
