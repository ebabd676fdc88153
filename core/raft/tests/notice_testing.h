// Tells how the room's tests notice a broken quorum.
#pragma once

#include <string>
#include <string_view>

namespace ottla::raft_testing {

// What went wrong in a program that was built with this bug of planted_bugs.h; empty if nothing did. Without a bug, all
// that shows one is tried.
std::string notice(std::string_view bug);

}  // namespace ottla::raft_testing
