// Removes secrets from what is handed to other people, such as a bug report. It goes by names and forms, so it hides
// some harmless values, too. It cannot recognize a secret that stands in a text without a name.
#pragma once

#include <string>
#include <string_view>

#include "cluster/clients/admin/settings.h"

namespace ottla::admin {

inline constexpr std::string_view kHidden = "(hidden)";

// Hides the rest of each line after a name such as password, token or sasl.jaas.config that has "=" or ":" behind it,
// with the lines that continue it. Also hides private keys in PEM, and the credentials in URLs.
std::string redact(std::string_view text);
// Hides the value of a setting that is sensitive or has such a name, and the secrets inside other values. A node marks
// only the settings that it knows to be sensitive.
void redact(SettingInfo& setting);

}  // namespace ottla::admin
