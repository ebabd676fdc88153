// ottla ca: shows and replaces the CAs of a secure cluster.
#include <CLI/CLI.hpp>
#include <chrono>
#include <set>
#include <thread>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/server/node/security/ca_rotation.h"
#include "cluster/server/node/security/client_config_file.h"
#include "core/foundation/base/printable.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_entropy.h"

namespace ottla::cli {
namespace {

constexpr size_t kFingerprintSize = 32;  // hexadecimal digits of a SHA-256
constexpr std::chrono::milliseconds kRotationRetryDelay(250);
constexpr Duration kRotationQuietTime = Duration::from_s(5);  // a shorter wait is not reported

struct CaOptions {
  std::string data = kDefaultData;
  bool finish = false;
  std::vector<std::string> only;
  int timeout_s = 60;
  std::vector<std::string> files;
};

SecretsDirectory secrets_of(const CaOptions& options) {
  SecretsDirectory secrets(secure_node_directory(options.data));
  if (!secrets.has(secure_file::kNode)) {
    throw CommandError(
        options.data +
        " does not belong to a secure node that others can join; set --data to the first directory of log.dirs");
  }
  return secrets;
}

void print_paragraph(const std::string& text) {
  std::puts("");
  print_wrapped(text);
}

void print_addresses(std::string text, const std::set<std::string>& addresses) {
  for (const std::string& address : addresses) text += " " + printable(address);
  if (!addresses.empty()) print_paragraph(text);
}

void print_rotation(const SecretsDirectory& secrets, const CaRotation::Members& members) {
  // By RotationStage.
  constexpr const char* kForNodes[] = {"current", "old", "new, trusts old", "new", "new", "new"};
  constexpr const char* kForClients[] = {"current", "old", "old", "old", "renews", "new"};
  std::map<BrokerId, std::vector<std::string>> rows;
  std::set<std::string> old_clients;
  std::set<std::string> failed_clients;
  std::set<RotationStage> stages;
  bool has_retired_secret = false;
  for (const CaRotation::Member& member : members) {
    const auto stage = static_cast<size_t>(member.state.stage);
    const bool is_known = member.problem.empty();
    rows[member.id] = {std::to_string(member.id.value()), member.address, is_known ? kForNodes[stage] : "unknown",
                       is_known ? kForClients[stage] : "unknown"};
    old_clients.insert(member.state.old_clients.begin(), member.state.old_clients.end());
    failed_clients.insert(member.state.failed_clients.begin(), member.state.failed_clients.end());
    stages.insert(member.state.stage);
    has_retired_secret |= member.state.has_retired_secret;
  }
  TextTable table({"NODE", "ADDRESS", "CA-FOR-NODES", "CA-FOR-CLIENTS"});
  for (const auto& [id, row] : rows) table.add(row);
  std::puts("");
  table.print();
  for (const CaRotation::Member& member : members) {
    if (!member.problem.empty()) print_paragraph("Node " + std::to_string(member.id.value()) + ": " + member.problem);
  }
  print_addresses("Clients still connected using the old CA:", old_clients);
  print_addresses("Clients whose TLS handshakes have failed in the last five minutes:", failed_clients);
  if (has_retired_secret)
    print_paragraph("The bootstrap secret no longer admits nodes. Write a new one to the secret file on every node.");
  if (stages.contains(RotationStage::trusts_node_ca) || stages.contains(RotationStage::uses_node_ca)) {
    print_paragraph("Run `ottla ca rotate` to continue the rotation.");
  } else if (stages != std::set{RotationStage::none}) {
    print_paragraph("Give all clients both CAs, with `ottla ca trust FILE` or from " +
                    secrets.path(secure_file::kClientTruststore) +
                    ". Then run `ottla ca rotate --finish`, which locks out clients that lack the new one.");
  }
}

void show_authorities(const CaOptions& options) {
  const SecretsDirectory secrets = secrets_of(options);
  const NodeIdentity own = expect_ok(NodeKeys::read(secrets)).identity();
  std::printf("Node %d has the certificate %s.\n", own.id.value(), own.certificate.substr(0, kFingerprintSize).c_str());
  PosixEntropy entropy;
  print_rotation(secrets, expect_ok(CaRotation(secrets, entropy, {}).survey()));
}

void rotate_authorities(const CaOptions& options) {
  for (const std::string& fingerprint : options.only) {
    if (fingerprint.size() != kFingerprintSize)
      throw CommandError("--only " + fingerprint +
                         ": expects the 32 digits that `ottla ca` prints on a node's machine");
  }
  const SecretsDirectory secrets = secrets_of(options);
  PosixEntropy entropy;
  const bool is_in_progress = expect_ok(NodeKeys::read(secrets)).stage() != RotationStage::none;
  CaRotation rotation(secrets, entropy, options.only, is_in_progress);
  if (!options.finish) std::puts(is_in_progress ? "Continuing the rotation." : "Starting a rotation.");
  std::string reported;
  for (Instant progress_at = monotonic_now();;) {
    (void)std::fflush(stdout);
    const auto members = rotation.survey();
    const CaRotation::Progress progress = !members.ok()    ? Failure(members.error())
                                          : options.finish ? rotation.replace_client_ca(*members)
                                                           : rotation.replace_node_ca(*members);
    if (progress.ok() && !progress->has_value()) {
      if (options.finish)
        print_wrapped("No rotation is in progress. `ottla ca trust FILE` removes an old CA from a client's file.");
      return print_rotation(secrets, *members);
    }
    if (progress.ok()) {
      // Two runs at once may undo each other's first step again and again. That is no progress.
      if (std::exchange(reported, **progress) != **progress) progress_at = monotonic_now();
      if (monotonic_now() > progress_at + Duration::from_s(options.timeout_s) + kRotationQuietTime)
        throw CommandError("the nodes do not keep the last step; is another `ottla ca rotate` running?");
      print_wrapped(**progress);
      continue;
    }
    const Duration waited = monotonic_now() - progress_at;
    if (waited >= Duration::from_s(options.timeout_s))
      throw CommandError(progress.error() + ". Run the same command again to continue the rotation");
    if (waited >= kRotationQuietTime && std::exchange(reported, progress.error()) != progress.error())
      print_wrapped("Waiting: " + progress.error());
    std::this_thread::sleep_for(kRotationRetryDelay);
  }
}

void update_client_files(const CaOptions& options) {
  const std::string trusted = expect_ok(secrets_of(options).read(secure_file::kClientTruststore));
  if (options.files.empty()) std::fputs(trusted.c_str(), stdout);
  for (const std::string& file : options.files) {
    const std::string before = expect_ok(read_user_file(file, limits::kPropertiesSizeMax));
    // A file with anything else, such as a key or a company's CA, must not be overwritten.
    std::string own;
    for (const CertificateInfo& each : read_certificates(before)) {
      if (each.subject.starts_with("CN=Ottla's authority for ")) own += each.pem;
    }
    const auto after = !own.empty() && own == before ? trusted : with_trusted_pem(before, trusted);
    if (!after) {
      throw CommandError(
          file + ": expects NAME.properties or NAME.trust.pem, as written by `ottla user add` for a secure cluster");
    }
    expect_ok(write_secret(file, *after));
    print_wrapped(file +
                  (read_certificates(trusted).size() == 1 ? " trusts only the current CA." : " trusts both CAs."));
  }
}

}  // namespace

void add_ca_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("ca", "Shows and replaces the CAs of a secure cluster.");
  const auto options = std::make_shared<CaOptions>();
  command->add_option("--data", options->data, "The first data directory of a node running on this machine.")
      ->capture_default_str();
  set_default_action(*command, [options] { show_authorities(*options); });
  CLI::App* rotate = add_action(*command, "rotate", "Starts or continues replacing both CAs. Run it on a voter.",
                                options, rotate_authorities);
  rotate->add_flag("--finish", options->finish, "Drop the old client CA. Use it once all clients trust the new one.");
  rotate
      ->add_option("--only", options->only,
                   "Renew only the nodes with these certificates. `ottla ca` prints a node's certificate.")
      ->delimiter(',')
      ->type_name("FINGERPRINT");
  rotate->add_option("--timeout", options->timeout_s, "Seconds to wait for a node that holds up a step.")
      ->capture_default_str();
  CLI::App* trust = add_action(*command, "trust", "Writes the CAs that clients should now trust to their files.",
                               options, update_client_files);
  trust->add_option("FILE", options->files,
                    "NAME.properties or NAME.trust.pem from `ottla user add`. With no files, prints the CAs.");
}

}  // namespace ottla::cli
