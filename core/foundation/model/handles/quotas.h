// Handles for the settings of client quotas.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr IntegerSetting kProducerByteRate{SettingScope::quota, "producer_byte_rate"};
inline constexpr IntegerSetting kConsumerByteRate{SettingScope::quota, "consumer_byte_rate"};
inline constexpr RealSetting kRequestPercentage{SettingScope::quota, "request_percentage"};
inline constexpr RealSetting kControllerMutationRate{SettingScope::quota, "controller_mutation_rate"};
inline constexpr IntegerSetting kConnectionCreationRate{SettingScope::quota, "connection_creation_rate"};
inline constexpr IntegerSetting kQuotaWindowNum{SettingScope::node, "quota.window.num"};
inline constexpr IntegerSetting kQuotaWindowSizeSeconds{SettingScope::node, "quota.window.size.seconds"};
inline constexpr IntegerSetting kControllerQuotaWindowNum{SettingScope::node, "controller.quota.window.num"};
inline constexpr IntegerSetting kControllerQuotaWindowSizeSeconds{SettingScope::node,
                                                                  "controller.quota.window.size.seconds"};

}  // namespace ottla::settings
