// One entry of the audit log. docs/operating/audit.md explains its fields.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/model/principal.h"

namespace ottla {

enum class AuditEvent : uint8_t { change, console, login, denial, offsets };
enum class AuditOutcome : uint8_t { success, partial, unknown, failure, denied };

// The string views need to stay valid only while the entry is being added. No member may contain a secret.
struct AuditEntry {
  AuditEvent event = AuditEvent::change;
  std::string_view operation{};
  AuditOutcome outcome = AuditOutcome::unknown;
  // For a failed login, the principal is the one that the client claimed to be.
  Principal principal{};
  // The client's network address.
  std::string_view client{};
  std::string_view client_id{};
  // `via` is the name of a listener, or "registry", "console" or "link".
  std::string_view via{};
  // The request and the response are each either JSON or empty.
  std::string request{};
  std::string response{};
  bool is_truncated = false;
};

// An HTTP status of 500 or above has an unknown outcome, because the change may have been made before the error.
constexpr AuditOutcome outcome_of_status(int32_t status) {
  if (status == 401 || status == 403) return AuditOutcome::denied;
  return status < 300 ? AuditOutcome::success : status < 500 ? AuditOutcome::failure : AuditOutcome::unknown;
}

}  // namespace ottla
