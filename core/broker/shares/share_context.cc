#include "core/broker/shares/share_context.h"

#include "core/coordinators/group/group_context.h"
#include "core/foundation/model/handles/shares.h"
#include "core/foundation/model/settings/rules.h"

namespace ottla {

bool ShareSettings::refresh(const ShareContext& context, std::string_view group) {
  if (std::exchange(version_, context.settings_version) == context.settings_version) return false;
  const SettingValues values = group_setting_values(*context.broker.image, *context.broker.settings, group);
  const std::string_view reset = values.get(settings::kShareAutoOffsetReset);
  starts_at_earliest = reset == "earliest";
  start_age = reset.starts_with(kByDuration) ? parse_iso_duration(reset.substr(kByDuration.size())) : std::nullopt;
  reads_committed = values.get(settings::kShareIsolationLevel) == "read_committed";
  dead_letter_topic = values.find(settings::kDeadLetterTopicName).value_or("");
  copies_dead_records = values.get(settings::kDeadLetterCopyRecord);
  rules = {.delivery_count_max = static_cast<int16_t>(values.get(settings::kShareDeliveryCountLimit)),
           .unfinished_max = values.get(settings::kSharePartitionMaxRecordLocks),
           .lock_duration = Duration::from_ms(values.get(settings::kShareRecordLockDurationMs)),
           .backoff = Duration::from_ms(values.get(settings::kShareRetryBackoffMs)),
           .backoff_max = Duration::from_ms(values.get(settings::kShareRetryBackoffMaxMs)),
           .allows_renewal = values.get(settings::kShareRenewAcknowledgeEnable),
           .has_dead_letters = !dead_letter_topic.empty()};
  return true;
}

}  // namespace ottla
