// Makes some targets of a request fail. The handler gets the request without them, so they have no effect. Their errors
// are then added to the handler's response.
#pragma once

#include <optional>
#include <vector>

#include "cluster/server/faults/requests/targets.h"

namespace ottla::intercept {

// The Target::error_depth at which clients expect this error. Nothing if the response has no place for it.
std::optional<size_t> find_error_depth(const Request& request, const Target& target, ErrorCode error);

// Makes the next batches of an idempotent producer wait for those that have failed (rejected_batches.h).
void note_rejected_batches(const Request& request, Services& services);
// False if the errors leave nothing to do.
bool needs_handler(const Request& request);
// Takes the failed targets out of the message, and returns the frame for the handler. Empty if it cannot be encoded.
Bytes remove_failed_targets(Request& request);
// Call it when the handler has begun. It puts the failed partitions back into the request's share session.
void restore_share_session(const Request& request, Services& services);

// Returns the response with the errors. `response` is a copy of the handler's, or null. `slices` are its records in
// files, and lose those of the failed partitions.
void* add_errors(const Request& request, void* response, std::vector<FileSlice>& slices);

}  // namespace ottla::intercept
