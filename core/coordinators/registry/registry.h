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

// Decides what the client of a request is authorized to do.
class Permissions {
 public:
  virtual ~Permissions() = default;
  // If `is_quiet` is set, a denial is not logged, because the check only filters a list.
  [[nodiscard]] virtual bool on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const = 0;
  [[nodiscard]] virtual bool on_cluster(AclOperation operation) const = 0;
  // Returns the user's name for the message of a denial.
  [[nodiscard]] virtual std::string user() const { return "ANONYMOUS"; }
};

// The HTTP status of the response is the first three digits of the error code.
HttpResponse error_response(int32_t code, std::string_view message);

// Returns the memory that a request holds, including its bookkeeping.
size_t request_size(const HttpRequest& request);

// One request to the REST API, from its arrival until its response.
class Call {
 public:
  enum class Needs : uint8_t {
    // Any registry state can answer the request, even an empty one. Examples are an unknown route, a malformed request
    // and /schemas/types.
    nothing,
    // The request looks up a schema by id or GUID. Any state that responds with 200 will do; any other response needs
    // the current state.
    known_schema,
    // The request needs a state that has every write that was acknowledged before the request arrived.
    current_state,
    // The request may write, so only the leader can handle it.
    leader,
  };
  struct Step {
    // `work` is a parse or a compatibility check that takes too long for the event loop. It may run on any thread, and
    // touches neither the registry's state nor the call. When it is done, the caller calls advance() again with the
    // current state.
    Work work{};
    // The last step of a call has no `work`. It has records to write in one batch, and a response. The response may be
    // sent once these records, and all records that the call has seen, are committed.
    CoordinatorRecords records{};
    HttpResponse response{};
    // The cost of the step is in the units of TurnBudget.
    int64_t cost = 1;
    // If the request was refused because of a limit, the caller must report that limit.
    std::optional<Limit> limit{};
  };

  Call(HttpRequest request, std::string cluster_id);
  Call(Call&&) noexcept;
  Call& operator=(Call&&) noexcept;
  ~Call();
  [[nodiscard]] const HttpRequest& request() const;
  [[nodiscard]] Needs needs() const;
  // Returns whether the request may be sent to a leader again if its outcome is unknown. A delete must not be repeated.
  [[nodiscard]] bool is_repeatable() const;
  // Returns the memory that a waiting REST call holds. It must not be called while a job runs for the call.
  [[nodiscard]] size_t memory_size() const;
  // Runs the next step of the REST call. Each step starts from the beginning, so any registry state may be passed. The
  // call keeps the results of its earlier jobs.
  Step advance(State& state, const Permissions& permissions);

 private:
  struct Data;
  std::unique_ptr<Data> data_;
};

}  // namespace ottla::registry
