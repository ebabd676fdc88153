// The schema registry without a broker: its state, and its REST API as a function from a request to a response.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinators/registry/state.h"
#include "core/foundation/http/message.h"
#include "core/foundation/model/resource_pattern.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla::registry {

// What the caller may do.
class Permissions {
 public:
  virtual ~Permissions() = default;
  // `is_quiet`: a denial is not logged, because it only filters a list.
  [[nodiscard]] virtual bool on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const = 0;
  [[nodiscard]] virtual bool on_cluster(AclOperation operation) const = 0;
  // For the message of a denial.
  [[nodiscard]] virtual std::string user() const { return "ANONYMOUS"; }
};

// The status is the code's first three digits.
HttpResponse error_response(int32_t code, std::string_view message);

// What a request holds, with the bookkeeping around it.
size_t request_size(const HttpRequest& request);

// One request, from its arrival until its response.
class Call {
 public:
  enum class Needs : uint8_t {
    nothing,        // any state will do, even an empty one: an unknown route, a malformed request, /schemas/types
    known_schema,   // by id or GUID: any state will do if the status is 200. Otherwise as current_state
    current_state,  // a state with everything that was acknowledged before the request
    leader,         // it may write
  };
  struct Step {
    // Parsing or a check that is too long for the event loop. It may run on any thread, and touches neither the state
    // nor the call. advance() follows when it is done, with the state of that time.
    Work work{};
    // Without work: the records to write in one batch, and the response for when they, and all that the call has seen,
    // are committed.
    CoordinatorRecords records{};
    HttpResponse response{};
    int64_t cost = 1;              // of this step, in units of TurnBudget
    std::optional<Limit> limit{};  // that the response is about; the caller reports it
  };

  Call(HttpRequest request, std::string cluster_id);
  Call(Call&&) noexcept;
  Call& operator=(Call&&) noexcept;
  ~Call();
  [[nodiscard]] const HttpRequest& request() const;
  [[nodiscard]] Needs needs() const;
  // Whether it may be sent to a leader again, if nobody knows what became of it. A delete may not.
  [[nodiscard]] bool is_repeatable() const;
  // What the call and its work hold while they wait. It must not be called while work runs.
  [[nodiscard]] size_t memory_size() const;
  // Decides from the beginning each time, so it may be called again with any state. It keeps the results of its work.
  Step advance(State& state, const Permissions& permissions);

 private:
  struct Data;
  std::unique_ptr<Data> data_;
};

}  // namespace ottla::registry
