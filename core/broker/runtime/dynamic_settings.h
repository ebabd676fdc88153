// Settings of a broker that change while it runs. The metadata log holds them, for one broker or for all, and they are
// copied into the node's SettingValues. Code that keeps a value from there has to read it again after a change.
#pragma once

#include "core/foundation/base/log_sink.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/image.h"

namespace ottla {

// Copies the image's dynamic broker settings into `node`, under the sources dynamic_default_broker and dynamic_broker.
// A setting that this release does not know is logged and skipped. Returns whether anything changed.
//
// A cluster-wide setting (core/replication/replica/durability_policy.h) has no effect in a single node's configuration
// file, and causes a warning there.
bool apply_broker_settings(SettingValues& node, const MetadataImage& image, BrokerId self, LogSink& sink);

}  // namespace ottla
