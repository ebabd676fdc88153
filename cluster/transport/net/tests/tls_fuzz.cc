// Writes and reads of any size through TLS, and any bytes in place of its records.
#include "cluster/transport/net/tests/tls_testing.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::run_tls_script({data, size});
  return 0;
}
