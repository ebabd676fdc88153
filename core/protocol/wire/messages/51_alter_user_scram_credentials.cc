#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AlterUserScramCredentialsRequest);
OTTLA_WIRE_MESSAGE(AlterUserScramCredentialsResponse);

}  // namespace ottla::wire
