// Makes the cluster secure, or gives the admin of a secure one another password. The records are in the cluster's first
// batch if it is new, so there is no moment in which it exists without security.
#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

void make_secure(Operation& operation, const AdminCredentials& admin) {
  if (operation.image.feature(kSecure) == 0) add_feature_level(kSecure, 1, operation.records);
  for (const ScramMechanism mechanism : {ScramMechanism::sha256, ScramMechanism::sha512}) {
    const ScramCredential& credential = mechanism == ScramMechanism::sha256 ? admin.sha256 : admin.sha512;
    operation.records.add(credential_record(kAdmin, mechanism, credential));
  }
}

}  // namespace ottla::operations
