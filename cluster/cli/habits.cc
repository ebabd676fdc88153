#include "cluster/cli/habits.h"

#include <span>
#include <string>

namespace ottla::cli {
namespace {

struct Habit {
  std::string_view command;  // with its subcommands. "" matches all, and "ottla" only where the first command belongs
  std::string_view theirs;   // separated by spaces
  std::string_view ours;
};

// In both tables, the first row that matches counts.
constexpr Habit kSynonyms[] = {
    {"consume", "-c --num", "--max-messages"},
    {"consume", "-G", "--group"},
    {"consume", "--partitions", "--partition"},
    {"consume", "--consumer-property --command-property", "--set"},
    {"consume", "--consumer.config", "--command-config"},
    {"consume", "--isolation-level", "--set=isolation.level="},
    {"consume", "--read-committed", "--set=isolation.level=read_committed"},
    {"consume", "-C -e -q -u", ""},
    {"produce", "--producer-property --command-property", "--set"},
    {"produce", "--producer.config", "--command-config"},
    {"produce", "-z --compression --compression-codec", "--set=compression.type="},
    {"produce", "--acks --request-required-acks", "--set=acks="},
    {"produce", "-P -l -q", ""},
    {"topic create", "-c --config --topic-config", "--set"},
    {"topic create", "--replicas", "--replication-factor"},
    {"topic describe", "-L", ""},
    {"topic list", "-L", ""},
    {"topic delete-records", "-o --offset", "--before"},
    {"topic delete-records", "--partitions", "--partition"},
    {"group describe", "--members --offsets --state", ""},
    {"group reset", "--to-earliest", "--to=earliest"},
    {"group reset", "--to-latest", "--to=latest"},
    {"group reset", "--to-offset", "--to"},
    {"group reset", "--topics", "--topic"},
    {"group reset", "--reset-offsets --all-topics --allow-new-topics", ""},
    {"", "--brokers --broker-list", "--bootstrap-server"},
    {"", "-F", "--command-config"},
    {"", "--no-confirm", "--yes"},
};

constexpr Habit kAdvice[] = {
    {"consume", "-J", "use --json, which has \"value\" for kcat's \"payload\""},
    {"consume", "--property --formatter-property --formatter -D -O -Z --meta-only",
     "use --keys, --json, or --format as in --format '%p %o %k %s\\n'"},
    {"consume", "-s --use-schema-registry",
     "records are decoded by the topic's schema; use --schema-registry for another registry"},
    {"consume", "-r --regex --include --whitelist", "it reads one topic; use --schema-registry to specify a registry"},
    {"consume", "--timeout-ms", "it stops at the end of the topic, unless you add --follow"},
    {"produce", "-f --format --property --reader-property -D",
     "each line is a record; use --key-separator for lines with keys, or --json"},
    {"produce", "--schema-id --schema-key-id --schema-type",
     "records are encoded by the topic's latest schema; use --message to choose a Protobuf message"},
    {"audit", "-n", "use --last"},
    {"topic alter", "-n --num", "use --partitions with the new total"},
    {"topic alter", "--set --config --delete-config", "use `ottla config set topic TOPIC NAME=VALUE`, or unset"},
    {"topic describe", "-c --print-configs", "use `ottla config show topic TOPIC`"},
    {"topic describe", "--under-replicated-partitions --unavailable-partitions", "`ottla cluster` reports them"},
    {"topic delete-records", "--offset-json-file --from-file", "use TOPIC --partition NUMBER --before OFFSET"},
    {"topic", "add-partitions", "use `ottla topic alter TOPIC --partitions TOTAL`"},
    {"topic", "alter-config", "use `ottla config set topic TOPIC NAME=VALUE`"},
    {"topic", "trim trim-prefix", "use `ottla topic delete-records`"},
    {"group reset", "--to-datetime", "use --to, with a trailing Z for UTC; --dry-run only shows the result"},
    {"group reset", "--by-duration", "use --to with a relative time, such as -1h; --dry-run only shows the result"},
    {"group", "seek --reset-offsets", "use `ottla group reset`"},
    {"group", "--all-groups", "`ottla group list` lists them"},
    {"config", "get describe alter --describe --alter --entity-type --entity-name --topic --add-config --delete-config",
     "use `ottla config show topic TOPIC` or `ottla config set topic TOPIC NAME=VALUE`; unset works the same way, as "
     "do node and group"},
    {"cluster", "info metadata health status -L", "use `ottla cluster` by itself"},
    {"acl", "create --add --allow-principal --operation", "use `ottla acl allow USER OPERATION TYPE NAME`"},
    {"user", "create", "use `ottla user add`"},
    {"user", "delete", "use `ottla user remove`"},
    {"profile", "current", "`ottla profile list` shows it"},
    {"schema", "create register", "use `ottla schema add`"},
    {"ottla", "start server serve", "use `ottla node`"},
    {"ottla", "stop", "stop a node with Ctrl-C or SIGTERM"},
    {"ottla", "status", "use `ottla cluster`"},
    {"", "-C", "use `ottla consume`"},
    {"", "-P", "use `ottla produce`"},
    {"", "-L", "use `ottla topic describe` or `ottla cluster`"},
    {"", "-Q", "use `ottla consume TOPIC -p PARTITION -o s@MILLISECONDS -n 1 --format '%o\\n'`"},
    {"", "-J --format", "commands that can print JSON take --json"},
    {"", "-X", "client settings belong in the --command-config file or in a profile"},
    {"", "--zookeeper", "use --bootstrap-server with the address of a node"},
    {"", "consumer-groups", "use `ottla group`"},
    {"", "registry", "use `ottla schema`"},
};

std::optional<std::string_view> find_habit(std::span<const Habit> habits, std::string_view command,
                                           std::string_view word) {
  const auto spaced = [](std::string_view text) { return std::string(" ").append(text).append(" "); };
  for (const Habit& habit : habits) {
    const bool applies = habit.command.empty() || spaced(command).starts_with(spaced(habit.command));
    if (applies && spaced(habit.theirs).find(spaced(word)) != std::string::npos) return habit.ours;
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string_view> find_synonym(std::string_view command, std::string_view option) {
  return find_habit(kSynonyms, command, option);
}

std::optional<std::string_view> find_advice(std::string_view command, std::string_view word) {
  return find_habit(kAdvice, command, word);
}

}  // namespace ottla::cli
