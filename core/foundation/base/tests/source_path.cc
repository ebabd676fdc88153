#include "core/foundation/base/tests/source_path.h"

namespace ottla {

std::string source_path(const std::string& relative) { return OTTLA_SOURCE_DIR "/" + relative; }

}  // namespace ottla
