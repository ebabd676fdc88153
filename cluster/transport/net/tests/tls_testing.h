// Both ends of a TLS session, on sockets with small buffers.
#pragma once

#include "core/foundation/base/bytes.h"

namespace ottla {

// Each four bytes of the script are a step of one end: it queues bytes, sends, reads, or sends raw bytes that break the
// session. Asserts that each end reads exactly what the other has queued, and all of it unless the session was broken.
void run_tls_script(BytesView script);

}  // namespace ottla
