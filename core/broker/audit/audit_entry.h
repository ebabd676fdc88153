// One entry of the audit log. docs/operating/audit.md explains its fields.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/model/principal.h"

namespace ottla {

enum class AuditEvent : uint8_t { change, console, login, denial, offsets };
enum class AuditOutcome : uint8_t { success, partial, unknown, failure, denied };

// The views are needed only while the entry is added. No member may have a secret.
struct AuditEntry {
  AuditEvent event = AuditEvent::change;
  std::string_view operation{};
  AuditOutcome outcome = AuditOutcome::unknown;
  Principal principal{};      // of a failed login: the one that was claimed
  std::string_view client{};  // its address
  std::string_view client_id{};
  std::string_view via{};  // the name of a listener, "registry", "console" or "link"
  std::string request{};   // JSON, or empty
  std::string response{};  // the same
  bool is_truncated = false;
};

// A status of 500 or more may come after the change was made.
constexpr AuditOutcome outcome_of_status(int32_t status) {
  if (status == 401 || status == 403) return AuditOutcome::denied;
  return status < 300 ? AuditOutcome::success : status < 500 ? AuditOutcome::failure : AuditOutcome::unknown;
}

}  // namespace ottla
