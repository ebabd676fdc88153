#include "core/foundation/io/tests/disk_conformance_testing.h"
#include "core/foundation/io/tests/thread_conformance_testing.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

struct PosixConformanceHost {
  Disk& disk() { return *disk_; }
  TemporaryDirectory directory_;
  std::unique_ptr<PosixDisk> disk_ = PosixDisk::open(directory_.path()).value();
};

}  // namespace

OTTLA_TEST_DISK_CONFORMANCE(PosixDisk, PosixConformanceHost);
INSTANTIATE_TYPED_TEST_SUITE_P(PosixDisk, ThreadConformance, testing::Types<PosixConformanceHost>);

}  // namespace ottla
