// Detects a broken output before something is written to it.
#pragma once

namespace ottla {

// Whether the other end of a pipe, socket or terminal is closed, or the descriptor itself. It does not wait.
bool has_hung_up(int descriptor);

}  // namespace ottla
