// ottla quota: shows and changes the quotas of users, client ids and addresses.
//
//   ottla quota set --user billing producer_byte_rate=1000000
//   ottla quota unset --default-client-id consumer_byte_rate
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/quotas.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/settings.h"

namespace ottla::cli {
namespace {

struct QuotaCommandOptions : ConnectionOptions {
  admin::QuotaOwner owner;
  std::vector<std::string> quotas;
};

void list_quotas(const QuotaCommandOptions& options) {
  const std::vector<admin::QuotaInfo> all = ClusterClient(options).call(admin::fetch_quotas, options.owner);
  if (options.json) return print_json(all);
  if (all.empty())
    return print_message(options, options.owner.empty()
                                      ? "There are no quotas."
                                      : "There is no quota for " + admin::owner_text(options.owner) + ".");
  TextTable table({"FOR", "QUOTA", "VALUE"});
  for (const admin::QuotaInfo& quotas : all) {
    for (const auto& [key, value] : quotas.values)
      table.add({admin::owner_text(quotas.owner), key, admin::quota_text(*value)});
  }
  table.print();
}

void alter_quotas(const QuotaCommandOptions& options, const admin::QuotaInfo& changes) {
  if (changes.owner.empty())
    throw CommandError("expects --user, --client-id or --ip, or a default such as --default-user");
  if (changes.values.size() < options.quotas.size()) throw CommandError("expects each quota only once");
  ClusterClient(options).call(admin::change_quotas, changes);
  if (options.json) return print_json(changes);
  for (const auto& [key, value] : changes.values) {
    print_message(options, key + " of " + admin::owner_text(changes.owner) + " is " +
                               (value ? "now " + admin::quota_text(*value) + "." : "no longer set."));
  }
}

void set_quotas(const QuotaCommandOptions& options) {
  admin::QuotaInfo changes{options.owner};
  for (const std::string& quota : options.quotas) {
    const auto pair = split_once(quota, '=');
    const auto value = pair ? parse_double(pair->second) : std::nullopt;
    if (!value) throw CommandError("expects a quota as name=number, not \"" + quota + "\"");
    changes.values[std::string(pair->first)] = value;
  }
  alter_quotas(options, changes);
}

void unset_quotas(const QuotaCommandOptions& options) {
  admin::QuotaInfo changes{options.owner};
  for (const std::string& key : options.quotas) changes.values[key] = std::nullopt;
  alter_quotas(options, changes);
}

void add_owner_options(CLI::App& command, admin::QuotaOwner& owner, const std::string& type, const std::string& noun) {
  const auto take_name = [&owner, type](const std::string& name) { owner[type] = name; };
  const auto take_default = [&owner, type] { owner[type] = std::nullopt; };
  CLI::Option* named = command.add_option_function<std::string>("--" + type, take_name, "For this " + noun + ".");
  command.add_flag_callback("--default-" + type, take_default, "For each " + noun + " without a quota of its own.")
      ->excludes(named);
}

}  // namespace

void add_quota_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("quota", "Limits the rates of users, client ids and addresses.");
  const auto options = std::make_shared<QuotaCommandOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(const QuotaCommandOptions&)) {
    CLI::App* sub = add_action(*command, name, what, options, run);
    add_owner_options(*sub, options->owner, "user", "user");
    add_owner_options(*sub, options->owner, "client-id", "client id");
    add_owner_options(*sub, options->owner, "ip", "address");
    return sub;
  };
  add("list", "Lists all quotas, or those that name a user, a client id or an address.", list_quotas);
  add("set", "Sets quotas. The rate applies per node.", set_quotas)
      ->add_option("QUOTA", options->quotas,
                   "As name=number: producer_byte_rate, consumer_byte_rate, request_percentage or "
                   "controller_mutation_rate; for an address, connection_creation_rate.")
      ->required();
  add("unset", "Removes quotas.", unset_quotas)->add_option("QUOTA", options->quotas, "Their names.")->required();
}

}  // namespace ottla::cli
