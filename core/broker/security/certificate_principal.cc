#include "core/broker/security/certificate_principal.h"

#include "core/access/credentials.h"
#include "core/metadata/features.h"

namespace ottla {

Result<Principal, std::string> principal_of_certificate(const MetadataImage& image, const BrokerListener& listener,
                                                        const std::string& subject) {
  const std::optional<std::string> name = listener.map_subject ? listener.map_subject(subject) : subject;
  if (!name) return Failure(std::string("no rule of ssl.principal.mapping.rules matches its certificate"));
  Principal principal{"User", *name};
  // Reserved names are refused, so that a node's mapping rules cannot make somebody the super user of a secure cluster.
  if (name->empty() || principal == Principal::anonymous() || (*name == kAdmin && image.feature(kSecure) != 0))
    return Failure("ssl.principal.mapping.rules gives its certificate the reserved name \"" + *name + "\"");
  return principal;
}

}  // namespace ottla
