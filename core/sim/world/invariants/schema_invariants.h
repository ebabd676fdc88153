// Checks what the schema registry answers against what it has acknowledged:
//
//   * an id never names another schema, and a version never has another id;
//   * no node says 404 for what was acknowledged and not deleted, and only a stale response lacks such a version;
//   * what was deleted does not come back. By id it may be served a little longer, but not by the node that deleted it;
//   * a registration that was refused never happens;
//   * each version of a subject can read the one before it.
//
// A subject is deleted at most once, and is never used again. Each schema has a text of its own (toy_format.h).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/foundation/http/message.h"
#include "core/sim/world/invariants/invariants.h"

namespace ottla::sim {

class SchemaInvariants {
 public:
  enum class Deletion : uint8_t { none, soft_begun, soft, hard_begun, hard };
  struct Subject {
    std::string context;
    std::string name;
    std::vector<int32_t> ids{};  // that were acknowledged
    Deletion deletion = Deletion::none;
    size_t deleting_node = 0;
    bool may_be_written = false;  // nobody knows what became of a registration, so it may still happen

    [[nodiscard]] std::string qualified() const { return ":." + context + ":" + name; }
  };

  explicit SchemaInvariants(Invariants& invariants) : invariants_(invariants) {}

  // No response: the node has ended. These two return whether the request was acknowledged.
  bool registered(Subject& subject, const std::string& text, const std::optional<HttpResponse>& response);
  bool deleted(Subject& subject, size_t node, const std::optional<HttpResponse>& response);
  // `before` is the subject when the request was sent, and `after` when its response came.
  void read_by_id(const Subject& before, const Subject& after, int32_t id, size_t node, const HttpResponse& response);
  // The response of /schemas for one subject.
  void listed(const Subject& before, const Subject& after, const HttpResponse& response);

  [[nodiscard]] static bool is_stale(const HttpResponse& response) { return !response.headers.empty(); }

 private:
  bool excuses_as_stale(const HttpResponse& response) {
    return is_stale(response) && invariants_.exempt(Exemption::stale_registry_response);
  }
  void observe(const Subject& subject, int32_t id, const std::string& text);
  void report(const Subject& subject, const std::string& what);

  Invariants& invariants_;
  std::map<std::pair<std::string, int32_t>, std::string> texts_;  // by context and id
  std::map<std::pair<std::string, int32_t>, int32_t> ids_;        // by subject and version
  std::set<std::string> refused_;
};

}  // namespace ottla::sim
