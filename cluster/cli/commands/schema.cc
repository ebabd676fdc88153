// ottla schema: the subjects of a schema registry.
//
//   ottla schema list
//   ottla schema show orders-value [VERSION]
//   ottla schema add orders-value order.avsc
//   ottla schema check orders-value order.avsc
//   ottla schema diff orders-value [FROM [TO]]
//   ottla schema delete orders-value [VERSION]
//   ottla schema import http://old-registry:8081
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/cli/admin/registry_requests.h"
#include "cluster/cli/admin/schema_import.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/output.h"
#include "cluster/cli/schema_text.h"
#include "cluster/cli/text_table.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/os/named_file.h"

namespace ottla::cli {
namespace {

struct SchemaOptions : ConnectionOptions {
  std::string registry;
  std::string subject;  // or the prefix of those to list
  std::optional<int32_t> version;
  std::optional<int32_t> id;
  std::string file;
  std::string type;
  std::vector<std::string> references;
  std::string from;
  std::string to;
  std::string source;
  std::string source_config;
  bool deleted = false;
  bool normalize = false;
  bool permanent = false;
};

SchemaDefinition definition_in(const JsonValue& response) {
  return expect_ok(SchemaDefinition::from_json(response), "the registry's response is invalid: ");
}

// The live versions, of which there is at least one.
std::vector<int32_t> require_versions(RegistryClient& registry, const std::string& subject) {
  std::vector<int32_t> versions = fetch_versions(registry, subject, false);
  if (versions.empty()) throw CommandError("there is no subject " + subject + "; `ottla schema list` lists them all");
  return versions;
}

// --- Files

SchemaType type_of_file(RegistryClient& registry, const SchemaOptions& options, const std::string& file,
                        const std::string& text) {
  if (options.type == "json") return SchemaType::json;
  if (options.type == "avro" || (options.type.empty() && file.ends_with(".avsc"))) return SchemaType::avro;
  if (options.type == "protobuf" || file.ends_with(".proto")) return SchemaType::protobuf;
  if (const auto json = parse_json(text); json.ok() && json->find("$schema") != nullptr) return SchemaType::json;
  const auto latest = find_in_registry(registry, subject_path(options.subject) + "/versions/latest");
  if (!latest) throw CommandError("the format of " + file + " is unknown; set --type to avro, protobuf or json");
  return definition_in(*latest).type;
}

SchemaDefinition::Reference read_reference(RegistryClient& registry, const SchemaOptions& options,
                                           const std::string& text) {
  const auto pair = split_once(text, '=');
  if (!pair) throw CommandError("--reference " + text + ": expects NAME=SUBJECT or NAME=SUBJECT@VERSION");
  SchemaDefinition::Reference reference{std::string(pair->first), std::string(pair->second)};
  const size_t at = reference.subject.rfind('@');
  const auto version = at == text.npos ? std::nullopt : read_integer(reference.subject.substr(at + 1));
  if (version && *version > 0 && *version <= INT32_MAX) {
    reference.subject.resize(at);
    reference.version = static_cast<int32_t>(*version);
  } else {
    reference.version = require_versions(registry, referenced_subject(options.subject, reference.subject)).back();
  }
  return reference;
}

SchemaDefinition read_schema_file(RegistryClient& registry, const SchemaOptions& options, const std::string& file) {
  const std::string text = expect_ok(read_user_file(file, limits::kHttpBodySizeMax));
  SchemaDefinition definition{.type = type_of_file(registry, options, file, text), .text = text};
  for (const std::string& reference : options.references) {
    definition.references.push_back(read_reference(registry, options, reference));
  }
  return definition;
}

// --- The commands

void list_subjects(RegistryClient& registry, const SchemaOptions& options) {
  std::vector<std::string> subjects;
  for (const std::string& subject : fetch_subjects(registry, options.deleted)) {
    if (subject.starts_with(options.subject)) subjects.push_back(subject);
  }
  if (subjects.empty() && !options.json) return void(std::puts("There are no subjects."));
  std::vector<std::string> header{"SUBJECT", "TYPE", "VERSIONS", "LATEST", "ID"};
  if (options.deleted) header.emplace_back("DELETED");
  TextTable table(header);
  const ShownRows rows(subjects.size(), options.all || options.json || is_read_by_program());
  for (const size_t row : rows) {
    const std::string& subject = subjects[row];
    const std::vector<int32_t> live = fetch_versions(registry, subject, false);
    std::vector<int32_t> deleted;
    if (options.deleted)
      std::ranges::set_difference(fetch_versions(registry, subject, true), live, back_inserter(deleted));
    if (live.empty() && deleted.empty()) continue;  // it was deleted just now
    const int32_t latest = live.empty() ? deleted.back() : live.back();
    const JsonValue version = fetch_version(registry, subject, latest);
    const std::string type(text_member(version, "schemaType").value_or("AVRO"));
    const int32_t id = integer_member(version, "id").value_or(-1);
    if (options.json) {
      print_json(admin::Fields{{"subject", subject},
                               {"schemaType", type},
                               {"versions", live},
                               {"latest", latest},
                               {"id", id},
                               {"deleted", admin::omit_if(!options.deleted, deleted)}});
      continue;
    }
    std::vector<std::string> cells{subject, type, std::to_string(live.size()), std::to_string(latest),
                                   std::to_string(id)};
    if (options.deleted) cells.push_back(std::to_string(deleted.size()));
    table.add(std::move(cells));
  }
  if (!options.json) rows.print(table, "subjects");
}

void show_schema(RegistryClient& registry, const SchemaOptions& options) {
  if (!options.id && options.subject.empty()) throw CommandError("ottla schema show needs a SUBJECT, or --id");
  const JsonValue found =
      options.id
          ? call_registry(registry, "GET",
                          "/schemas/ids/" + std::to_string(*options.id) +
                              (options.subject.empty() ? "" : "?subject=" + percent_encode(options.subject)))
          : fetch_version(registry, options.subject,
                          options.version ? *options.version : require_versions(registry, options.subject).back());
  if (options.json) return void(std::puts(found.dump().c_str()));
  const SchemaDefinition definition = definition_in(found);
  keep_piped_output_exact();
  for (const std::string& line : schema_lines(definition)) std::puts(line.c_str());
  // The output stays a schema that can be put into a file.
  (void)std::fflush(stdout);
  for (const SchemaDefinition::Reference& reference : definition.references) {
    (void)std::fprintf(stderr, "It refers to %s=%s@%d.\n", printable(reference.name).c_str(),
                       printable(reference.subject).c_str(), reference.version);
  }
}

void add_schema(RegistryClient& registry, const SchemaOptions& options) {
  const std::string body = read_schema_file(registry, options, options.file).to_json().dump();
  const std::string path = subject_path(options.subject);
  const std::string query = options.normalize ? "?normalize=true" : "";
  const std::vector<int32_t> before = fetch_versions(registry, options.subject, false);
  JsonValue added = call_registry(registry, "POST", path + "/versions" + query, body);
  if (!integer_member(added, "version")) added = call_registry(registry, "POST", path + query, body);
  const int32_t version = integer_member(added, "version").value_or(-1);
  const int32_t id = integer_member(added, "id").value_or(-1);
  const bool is_new = !std::ranges::binary_search(before, version);
  if (options.json) {
    return print_json(admin::Fields{{"subject", options.subject}, {"version", version}, {"id", id}, {"new", is_new}});
  }
  std::printf(is_new ? "Added version %d of subject %s, with id %d.\n"
                     : "This is already version %d of subject %s, with id %d.\n",
              version, options.subject.c_str(), id);
}

void check_schema(RegistryClient& registry, const SchemaOptions& options) {
  const JsonValue verdict = call_registry(registry, "POST",
                                          "/compatibility" + subject_path(options.subject) + "/versions?verbose=true" +
                                              (options.normalize ? "&normalize=true" : ""),
                                          read_schema_file(registry, options, options.file).to_json().dump());
  const JsonValue* answer = verdict.find("is_compatible");
  const bool is_compatible = answer != nullptr && answer->is_true();
  std::vector<std::string> messages;
  if (const JsonValue* given = verdict.find("messages")) {
    for (const JsonValue& message : given->elements()) messages.push_back(message.text());
  }
  if (options.json) {
    print_json(admin::Fields{{"subject", options.subject}, {"compatible", is_compatible}, {"messages", messages}});
  } else if (is_compatible) {
    std::printf("%s is compatible with subject %s.\n", options.file.c_str(), options.subject.c_str());
  } else {
    for (const std::string& message : messages) std::printf("%s", wrapped("* ", message).c_str());
  }
  (void)std::fflush(stdout);
  if (!is_compatible) throw CommandError(options.file + " is not compatible with subject " + options.subject);
}

struct DiffSide {
  std::string name;
  ClientSchemaPtr schema;
};

// `given` is a version, or a file.
DiffSide read_side(RegistryClient& registry, const SchemaOptions& options, const std::string& given) {
  const auto version = read_integer(given);
  const bool is_version = version && *version > 0 && *version <= INT32_MAX;
  const std::string name = is_version ? "version " + given : given;
  SchemaDefinition definition =
      is_version ? definition_in(fetch_version(registry, options.subject, static_cast<int32_t>(*version)))
                 : read_schema_file(registry, options, given);
  return {name, expect_ok(registry.parse(options.subject, std::move(definition), registry_deadline()), name + ": ")};
}

// The canonical text, so that a file's layout makes no difference.
std::vector<std::string> lines_to_compare(const ClientSchema& schema) {
  std::vector<std::string> lines =
      schema_lines({.type = schema.definition.type, .text = schema.codec->canonical_text()});
  for (const SchemaDefinition::Reference& reference : schema.definition.references) {
    lines.push_back("refers to " + reference.name + "=" + reference.subject + "@" + std::to_string(reference.version));
  }
  return lines;
}

std::vector<std::string> why_not_readable(const DiffSide& reader, const DiffSide& writer) {
  if (reader.schema->definition.type != writer.schema->definition.type) return {"The formats differ."};
  return reader.schema->codec->incompatibilities(*writer.schema->codec);
}

void diff_schemas(RegistryClient& registry, const SchemaOptions& options) {
  std::string from = options.from;
  std::string to = options.to;
  if (to.empty()) {
    const std::vector<int32_t> versions = require_versions(registry, options.subject);
    if (from.empty() && versions.size() == 1) {
      throw CommandError("subject " + options.subject + " has only one version; name a file to compare it with");
    }
    if (from.empty()) from = std::to_string(versions[versions.size() - 2]);
    to = std::to_string(versions.back());
    if (!read_integer(from)) std::swap(from, to);  // a file is newer than the latest version
  }
  const DiffSide older = read_side(registry, options, from);
  const DiffSide newer = read_side(registry, options, to);
  const std::vector<std::string> lines = diff_lines(lines_to_compare(*older.schema), lines_to_compare(*newer.schema));
  const std::vector<std::string> backward = why_not_readable(newer, older);
  const std::vector<std::string> forward = why_not_readable(older, newer);
  if (options.json) {
    return print_json(admin::Fields{
        {"from", from}, {"to", to}, {"lines", lines}, {"notBackward", backward}, {"notForward", forward}});
  }
  std::printf("--- %s\n+++ %s\n", older.name.c_str(), newer.name.c_str());
  for (const std::string& line : lines) std::puts(line.c_str());
  const auto print_verdict = [](const char* direction, const std::vector<std::string>& reasons) {
    std::printf("The change is %s%s compatible%s\n", reasons.empty() ? "" : "not ", direction,
                reasons.empty() ? "." : ":");
    for (const std::string& reason : reasons) std::printf("%s", wrapped("* ", reason).c_str());
  };
  print_verdict("backward", backward);
  print_verdict("forward", forward);
}

void delete_schema(RegistryClient& registry, const SchemaOptions& options) {
  const std::string number = options.version ? std::to_string(*options.version) : "";
  const std::string path = subject_path(options.subject) + (options.version ? "/versions/" + number : "");
  const std::string what = (options.version ? "version " + number + " of subject " : "subject ") + options.subject;
  if (!options.permanent) {
    call_registry(registry, "DELETE", path);
    return print_message(options, "Deleted " + what + ". Its records can still be decoded.");
  }
  find_in_registry(registry, path, "DELETE");  // a soft delete must come first, unless there was one
  call_registry(registry, "DELETE", path + "?permanent=true");
  print_message(options, "Deleted " + what + " permanently.");
}

void import_registry(RegistryClient& registry, const SchemaOptions& options) {
  ClientSettings settings = read_client_config(options.source_config).settings();
  expect_ok(settings.set("schema.registry.url", options.source));
  const ImportReport report =
      import_schemas(export_schemas(*expect_ok(RegistryClient::open(settings, nullptr))), registry);
  for (const std::string& warning : report.warnings) print_warning(warning);
  if (report.refused_count > 0) {
    throw CommandError("the import is incomplete: everything was copied except the " +
                       std::to_string(report.refused_count) + " listed above");
  }
  if (options.json) {
    return print_json(admin::Fields{{"subjects", report.subject_count},
                                    {"imported", report.imported_count},
                                    {"present", report.present_count},
                                    {"deleted", report.deleted_count},
                                    {"configs", report.config_count}});
  }
  const std::string text = "The source has " + count_text(report.subject_count, "subject") + ". Imported " +
                           count_text(report.imported_count, "version") + " and " +
                           count_text(report.config_count, "config") + ", and soft-deleted " +
                           count_text(report.deleted_count, "version") +
                           ". Already here: " + count_text(report.present_count, "version") + ".";
  print_wrapped(text);
}

}  // namespace

void add_schema_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("schema", "Manages the subjects of the schema registry.");
  const auto options = std::make_shared<SchemaOptions>();
  add_cluster_options(*command, *options);
  add_registry_option(*command, options->registry);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(RegistryClient&, const SchemaOptions&)) {
    return command->add_subcommand(name, what)->fallthrough()->callback([options, run] {
      run(*connect_to_registry(*options, options->registry), *options);
    });
  };
  const auto add_subject = [&](CLI::App* inner) {
    return inner->add_option("SUBJECT", options->subject, "The subject; topic T has T-key and T-value.");
  };
  const auto add_version = [&](CLI::App* inner, const char* what) {
    return inner->add_option("VERSION", options->version, what)->check(CLI::Range(1, INT32_MAX).description(""));
  };
  const auto add_file_options = [&](CLI::App* inner) {
    inner
        ->add_option("--type", options->type,
                     "The format of the file. By default it is inferred from .avsc, .proto or a $schema member, or "
                     "else from the subject's latest version.")
        ->check(CLI::IsMember({"avro", "protobuf", "json"}));
    inner
        ->add_option("--reference", options->references,
                     "A schema that the file uses, as NAME=SUBJECT or NAME=SUBJECT@VERSION. NAME is an Avro type, a "
                     "Protobuf import or a $ref.")
        ->allow_extra_args(false);
  };

  CLI::App* list = add("list", "Lists the subjects, each with its latest version.", list_subjects);
  list->add_option("PREFIX", options->subject, "Only subjects with this prefix.");
  list->add_flag("--deleted", options->deleted, "Include soft-deleted subjects.");
  add_all_option(*list, *options);

  CLI::App* show = add("show", "Prints a schema.", show_schema);
  add_subject(show);
  CLI::Option* version = add_version(show, "The version. Defaults to the latest.");
  show->add_option("--id", options->id, "The schema with this id.")->excludes(version);

  for (CLI::App* inner :
       {add("add", "Registers a schema as the next version of a subject.", add_schema),
        add("check", "Checks whether a subject would accept a schema. Exits with 1 if not.", check_schema)}) {
    add_subject(inner)->required();
    inner->add_option("FILE", options->file, "The schema.")->required();
    add_file_options(inner);
    inner->add_flag("--normalize", options->normalize, "Have the registry normalize the schema first.");
  }

  CLI::App* diff = add("diff", "Compares two versions, or a version and a file.", diff_schemas);
  add_subject(diff)->required();
  diff->add_option("FROM", options->from, "A version or a file. Defaults to the version before the latest.");
  diff->add_option("TO", options->to, "A version or a file. Defaults to the latest version.");
  add_file_options(diff);

  CLI::App* remove = add("delete", "Soft-deletes a subject, or one of its versions.", delete_schema);
  add_subject(remove)->required();
  add_version(remove, "Only this version.");
  remove->add_flag(
      "--permanent", options->permanent,
      "Delete it permanently. Its records can then no longer be decoded, unless another subject has the same schema.");

  CLI::App* copy = add("import", "Copies another registry, preserving its ids, versions and GUIDs.", import_registry);
  copy->add_option("URL", options->source, "The source, as http://[USER:PASSWORD@]HOST:PORT.")->required();
  copy->add_option("--source-config", options->source_config,
                   "A file with client settings for the source, such as basic.auth.user.info.")
      ->type_name("FILE");
}

}  // namespace ottla::cli
