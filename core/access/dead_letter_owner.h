// The client that has turned on a share group's dead letters. Records are copied only from topics that it may read.
//
// The controller stores its identity among the group's settings, if ACLs are enforced. These names are not in the table
// of settings, so no client can set or see them.
#pragma once

#include <string_view>

namespace ottla::dead_letter_owner {

inline constexpr std::string_view kPrincipal = "ottla.dead.letter.owner.principal";
inline constexpr std::string_view kGroups = "ottla.dead.letter.owner.groups";  // those of its token at that time
inline constexpr std::string_view kHost = "ottla.dead.letter.owner.host";

}  // namespace ottla::dead_letter_owner
