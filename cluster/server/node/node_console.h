// The web console of the nodes of a process (cluster/server/console). It is a client at their first listener, and has the TLS and
// the authentication of that listener.
#pragma once

#include <memory>
#include <vector>

#include "cluster/server/console/console.h"
#include "cluster/server/node/node.h"
#include "cluster/transport/net/local_name.h"

namespace ottla {

class LocalNodes;

// The options for a console of these nodes, which must all run. Nothing if the first one has no listener at which the
// console could act as its user: none for clients, or one that knows them only by their certificates.
std::optional<console::Options> console_options_for(const std::vector<Node*>& nodes, const SettingValues& settings);

// Opens the console at ottla.console.listener. The result is null if it is off.
Result<std::unique_ptr<console::Console>, StartError> open_node_console(Loop& loop, const NodeOptions& options,
                                                                        const std::vector<Node*>& nodes);

// Writes the console's changes and logins into the audit log. The brokers record the requests that follow from them, but
// only the console knows the browser's address. The nodes outlive the console.
void audit_console(console::Console& console, const LocalNodes& nodes);

// Lets `ottla fault` find a console's URL by the address of any of these nodes, even while none of them runs. The URL
// is empty if the console is off.
std::vector<std::unique_ptr<LocalName>> publish_console(Loop& loop, LogSink& sink, const std::vector<Node*>& nodes,
                                                        const std::string& url);
std::optional<std::string> find_published_console(const std::string& address);

}  // namespace ottla
