// The handle of the options for opening a cluster, a client or a simulation.
#pragma once

#include "capi/src/handle.h"
#include "cluster/server/embedded/embedded_cluster.h"

struct ottla_options : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_options";
  ottla::ClusterOptions values;
};
