// Sends each line as a request: "METHOD TARGET BODY". Every error must have the shape that clients expect. An id must
// keep its schema unless something was imported, and compaction with a restart must change nothing.
#include <cstddef>
#include <cstdint>

#include "core/coordinators/registry/subject.h"
#include "core/coordinators/registry/tests/registry_testing.h"

namespace ottla::registry {
namespace {

std::string take_until(std::string_view& text, char separator) {
  std::string taken(text.substr(0, text.find(separator)));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

void check_error(const HttpResponse& response) {
  const JsonValue error = parse_json(response.body).value();
  const int32_t code = int_member(error, "error_code").value_or(0);
  OTTLA_ASSERT(response.status / 100 == 4 && (code == response.status || code / 100 == response.status), code);
  OTTLA_ASSERT(!text_member(error, "message").empty());
}

void play(std::string_view script) {
  TestRegistry registry;
  std::map<std::pair<std::string, int32_t>, SchemaContentPtr> acknowledged;
  bool has_imported = false;
  while (!script.empty()) {
    const std::string line = take_until(script, '\n');
    std::string_view body = line;
    const std::string method = take_until(body, ' ');
    const HttpResponse response = registry.send(method, take_until(body, ' '), std::string(body));
    if (response.status != 200) {
      check_error(response);
      continue;
    }
    has_imported = has_imported || response.body == R"({"mode":"IMPORT"})";
    for (const VersionPtr& version : registry.state.versions_with_prefix("")) {
      const auto known =
          acknowledged.try_emplace({std::string(context_of(version->subject)), version->id}, version->content);
      OTTLA_ASSERT(has_imported || *known.first->second == *version->content, version->id);
      OTTLA_ASSERT(*registry.state.find_by_guid(version->guid)->content == *version->content);
    }
  }
  const auto restarted = registry.restarted();
  for (const char* target : {"/schemas?deleted=true&subjectPrefix=:*:", "/config", "/mode"}) {
    OTTLA_ASSERT(restarted->send("GET", target).body == registry.send("GET", target).body);
  }
  for (const auto& entry : acknowledged)
    OTTLA_ASSERT(restarted->state.highest_id(entry.first.first) >= entry.first.second);
}

}  // namespace
}  // namespace ottla::registry

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::registry::play({reinterpret_cast<const char*>(data), size});
  return 0;
}
