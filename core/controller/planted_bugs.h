// The bugs that can be planted in this room: see core/base/planted.h.
#pragma once

#include <cstdint>

#include "core/base/planted.h"

namespace ottla {

enum class ControllerBug : uint8_t {
  none,
  producer_ids_given_again,  // a block of producer ids is not recorded, so a restart gives it out again
  lost_change_published,     // a change is published that was appended here and replaced by another node's
  old_image_published,       // a node follows the metadata that it had when it started, before it has the rest
  preferred_leads_early,     // the preferred replica leads again before it is in sync
  new_disk_leads,            // a broker leads a partition although it lacks the directory with its copy
  serves_before_voting,      // a node with a new disk joins the ISRs before it is a voter again
};

#ifdef OTTLA_CONTROLLER_BUG
template <>
inline constexpr ControllerBug kPlanted<ControllerBug> = ControllerBug::OTTLA_CONTROLLER_BUG;
#endif

}  // namespace ottla
