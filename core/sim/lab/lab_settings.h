// Reads the settings of a simulated client from its step. They have Kafka's names, and ClientSettings checks them as it
// does for a real client. A setting that could have no effect is refused, because an experiment with it would mislead.
#pragma once

#include "core/client/client_settings.h"
#include "core/sim/lab/lab_world.h"

namespace ottla::sim {

enum class ClientKind : uint8_t { producer, consumer, worker };

// Takes all named values that are left, so the application's own words must be read first. The result has passed
// check(), unless the step has an error.
ClientSettings read_client_settings(Step& step, LabWorld& world, ClientKind kind);

// Reads a topic's settings from the named values that are left in the step. The controller checks the values.
std::map<std::string, std::string> read_topic_settings(Step& step);

}  // namespace ottla::sim
