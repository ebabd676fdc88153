// The rules of a rotation of the CAs. cluster/cli/tests/ca_rotation_test.py runs whole rotations.
#include <gmock/gmock.h>

#include "cluster/server/node/security/ca_rotation.h"
#include "cluster/server/node/security/members.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla {
namespace {

class Rotation : public testing::Test {
 protected:
  using What = CertificateRequest::What;

  static std::string public_part(const std::string& authority) { return read_certificate(authority)->pem; }
  static NodeIdentity signed_by(const NewAuthorities& authorities) {
    return {.cluster = "one", .id = BrokerId(2), .authority = read_certificate(authorities.for_nodes)->fingerprint};
  }
  std::string certificate_by(const NewAuthorities& authorities) const {
    return issue_node_certificate(authorities.for_nodes, key_.public_key, ottla::name_of({"one", BrokerId(1)})).value();
  }
  CertificateRequest step(What what, const NewAuthorities& authorities) const {
    return {.what = what,
            .newest_authority = keys_.newest_authority(),
            .node_certificate = certificate_by(authorities),
            .nodes_authority = authorities.for_nodes,
            .clients_authority = old_.for_clients + authorities.for_clients,
            .clients_trust = public_part(old_.for_clients) + public_part(authorities.for_clients)};
  }
  bool take(const CertificateRequest& request, const NewAuthorities& of_caller) {
    const auto changes = keys_.changes_for(signed_by(of_caller), request, key_.private_key);
    if (changes.ok()) keys_ = keys_.with(*changes).value();
    return changes.ok();
  }

  const NewAuthorities old_ = NewAuthorities::make("old").value();
  const NewAuthorities new_ = NewAuthorities::make("new").value();
  const KeyPair key_ = make_key_pair().value();
  NodeKeys keys_ = NodeKeys()
                       .with({{secure_file::kNode, certificate_by(old_) + key_.private_key},
                              {secure_file::kNodeTruststore, public_part(old_.for_nodes)},
                              {secure_file::kNodeCa, old_.for_nodes},
                              {secure_file::kClientTruststore, public_part(old_.for_clients)},
                              {secure_file::kClientCa, old_.for_clients}})
                       .value();
};

TEST_F(Rotation, leave_nothing_of_the_old_cas_and_skip_no_step) {
  using enum RotationStage;
  for (const auto& [what, stage] : {std::pair{What::trust_node_ca, trusts_node_ca},
                                    {What::use_node_ca, uses_node_ca},
                                    {What::drop_node_ca, awaits_clients},
                                    {What::use_client_ca, uses_client_ca},
                                    {What::drop_client_ca, none}}) {
    const NewAuthorities& caller = what <= What::use_node_ca ? old_ : new_;
    for (auto later = static_cast<int>(what) + 1; later <= static_cast<int>(What::drop_client_ca); ++later)
      EXPECT_FALSE(take(step(static_cast<What>(later), new_), caller)) << later;
    ASSERT_TRUE(take(step(what, new_), caller));
    ASSERT_EQ(keys_.trusts(signed_by(old_).authority), what < What::drop_node_ca) << "the attack succeeded";
    ASSERT_EQ(keys_.stage(), stage);
  }
  EXPECT_EQ(keys_.text(secure_file::kNodeCa), new_.for_nodes);
  EXPECT_EQ(keys_.text(secure_file::kClientCa), new_.for_clients);
  EXPECT_EQ(keys_.text(secure_file::kClientTruststore), public_part(new_.for_clients));
}

TEST_F(Rotation, give_a_certificate_of_the_old_ca_nothing_of_the_new_one) {
  ASSERT_TRUE(take(step(What::trust_node_ca, new_), old_));
  ASSERT_TRUE(take(step(What::use_node_ca, new_), old_));
  for (const What what : {What::fetch_authorities, What::invite}) {
    EXPECT_FALSE(keys_.allows(signed_by(old_), what)) << "the attack succeeded";
    EXPECT_TRUE(keys_.allows(signed_by(new_), what));
  }
  EXPECT_EQ(public_part(keys_.text(secure_file::kClientCa)), public_part(old_.for_clients)) << "it signs renewals";
  EXPECT_FALSE(take(step(What::drop_node_ca, new_), old_)) << "the attack succeeded";
}

TEST_F(Rotation, refuse_the_new_keys_after_a_thief_has_swapped_the_new_ca) {
  ASSERT_TRUE(take(step(What::trust_node_ca, new_), old_));
  const CertificateRequest honest = step(What::use_node_ca, new_);
  ASSERT_TRUE(take(step(What::trust_node_ca, NewAuthorities::make("new").value()), old_));
  EXPECT_FALSE(take(honest, old_)) << "the attack succeeded";
}

TEST_F(Rotation, begin_only_with_the_named_certificates_and_with_all_members) {
  const RotationState::Member one{BrokerId(1), 0, "alpha:9092", true};
  CaRotation::Members members{
      {one, "", {.cluster = "one", .certificate = "abcd"}, {.newest_authority = "old", .members = {one}}}};
  const SecretsDirectory secrets("/nonexistent");
  PosixEntropy entropy;
  const auto error_with = [&](const std::string& fingerprint) {
    return CaRotation(secrets, entropy, {fingerprint}).replace_node_ca(members).error();
  };
  EXPECT_THAT(error_with("ab"), testing::HasSubstr("lacks the CA keys")) << "it has passed the checks";
  EXPECT_THAT(error_with("cd"), testing::HasSubstr("--only does not name")) << "the attack succeeded";
  members[0].state.stage = RotationStage::awaits_clients;
  EXPECT_THAT(error_with("cd"), testing::HasSubstr("use --finish")) << "the attack succeeded";
  members[0].state.stage = RotationStage::none;
  members[0].state.members.push_back({BrokerId(2), 7, "beta:9092", false});
  EXPECT_THAT(error_with("ab"), testing::HasSubstr("disagrees with this node about the cluster's members"))
      << "the attack succeeded";
}

}  // namespace
}  // namespace ottla
