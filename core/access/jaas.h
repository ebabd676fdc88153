// The users that a JAAS configuration gives to PLAIN. Each option user_NAME of a PlainLoginModule is one:
//
//   KafkaServer {
//     org.apache.kafka.common.security.plain.PlainLoginModule required
//       username="admin" password="..."     how Kafka's brokers log in to each other; not a user
//       user_alice="PASSWORD";
//   };
//
// A file has such sections, and the setting sasl.jaas.config has the inside of one. Errors are messages for the user.
// They name a line and quote nothing, because any word may be a password.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/access/scram.h"
#include "core/foundation/base/result.h"

namespace ottla {

// The passwords are kept as SCRAM credentials. So PlainServer checks them like those of the cluster's users: in constant
// time, and as slowly for a user that exists as for one that does not.
struct JaasUsers {
  static constexpr ScramMechanism kMechanism = ScramMechanism::sha512;
  std::map<std::string, ScramCredential, std::less<>> credentials;
};

// Both take milliseconds for each user. As in Kafka, a file's section "<listener>.KafkaServer" comes before
// "KafkaServer".
Result<JaasUsers, std::string> read_jaas_setting(std::string_view text);
Result<JaasUsers, std::string> read_jaas_file(std::string_view text, std::string_view listener);

}  // namespace ottla
