// Decodes any bytes as a snapshot. What is accepted must survive a round trip, and count no record twice.
#include "core/coordinators/share/snapshot.h"

#include "core/foundation/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace ottla;
  const auto snapshot = decode_share_snapshot({reinterpret_cast<const char*>(data), size});
  if (!snapshot) return 0;
  OTTLA_ASSERT(decode_share_snapshot(encode_share_snapshot(*snapshot)) == snapshot);
  OTTLA_ASSERT(backlog_of(*snapshot, Offset(0), snapshot->next).lag() <= snapshot->next - snapshot->start());
  return 0;
}
