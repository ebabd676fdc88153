// Code reads a setting through a handle, which has its scope, its name and the type of its value:
// `values.get(settings::kNumPartitions)`. A test compares the handles with the rows, and finds supported settings that
// no code reads.
//
// Each other header in this folder has the handles of one subject, so that a new setting rebuilds few files.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/foundation/model/settings_values.h"

namespace ottla::settings {

using IntegerSetting = SettingHandle<int64_t>;
using BooleanSetting = SettingHandle<bool>;
using RealSetting = SettingHandle<double>;
using TextSetting = SettingHandle<std::string_view>;
using ListSetting = SettingHandle<SettingList>;

}  // namespace ottla::settings
