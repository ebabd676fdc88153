// The node's identity, the quorum for metadata, and the metadata log.

node("process.roles", list, kRequired, "The roles of the node: broker, controller, or both.")
    .one_of("broker controller")
    .ours("broker,controller", "a single node needs both roles"),
node("node.id", int32, kRequired, "The node's id in the cluster.").at_least(0)
    .ours("1", "a node that bootstraps a cluster needs no particular id. One that joins gets a free id from the "
               "cluster, and every node keeps the id in its data directory"),
node("broker.id", int32, "-1", "The older name of node.id.").at_least(-1)
    .no_effect("node.id replaces it; the node does not start when the two differ"),
node("broker.rack", string, nullptr,
     "The node's rack. Replicas are spread over racks, and consumers can prefer replicas in their own."),
node("controller.listener.names", list, kRequired, "Names of the listeners for the quorum. Only nodes use them.")
    .follows(setting_validators::kListenerNames).ours("CONTROLLER", "the name that Kafka's examples use"),
node("controller.quorum.voters", list, "",
     "The nodes that bootstrap the cluster together, each as id@host:port. They are the initial voters. A node that "
     "bootstraps a cluster alone needs none.")
    .follows(setting_validators::kVoters),
node("controller.quorum.bootstrap.servers", list, "",
     "Like controller.quorum.voters, but each as host:port; the nodes are asked for their ids. On a broker-only node, "
     "these are nodes of the cluster to join.")
    .follows(setting_validators::kEndpoints),
node("controller.quorum.election.timeout.ms", int32, "1000", "Maximum wait for votes before a new election.")
    .at_least(1)
    .not_yet(kOneNode),
node("controller.quorum.fetch.timeout.ms", int32, "2000",
     "Time without a response from the quorum's leader after which a voter starts an election.").at_least(1)
    .not_yet(kOneNode),
node("controller.quorum.election.backoff.max.ms", int32, "1000",
     "Maximum random delay after an election without a winner.").at_least(0)
    .not_yet(kOneNode),
node("controller.quorum.append.linger.ms", int32, "25",
     "How long the leader collects metadata records before it writes them.").at_least(0)
    .ours("0", "records that arrive during a sync share the next one, so waiting would only delay responses")
    .not_yet(kOneNode),
node("controller.quorum.request.timeout.ms", int32, "2000", "Maximum wait for a response from another voter.")
    .at_least(1)
    .not_yet(kOneNode),
node("controller.quorum.retry.backoff.ms", int32, "20", "Delay before a failed request to the quorum is sent again.")
    .at_least(0)
    .not_yet(kOneNode),
node("controller.quorum.auto.join.enable", boolean, "false", "Lets a controller that is not a voter ask to become one.")
    .not_yet(kOneNode),
node("controller.quorum.fetch.snapshot.max.bytes", int32, "1048576",
     "Maximum snapshot bytes in one response.")
    .at_least(1)
    .not_yet(kOneNode),
node("controller.quorum.fetch.max.bytes", int32, "1048576",
     "Maximum metadata log bytes in one response.")
    .at_least(1)
    .not_yet(kOneNode),
node("initial.broker.registration.timeout.ms", int32, "60000",
     "How long a starting broker tries to register while another node has its id.").at_least(1),
node("broker.heartbeat.interval.ms", int32, "2000", "Time between a broker's heartbeats to the controller.")
    .at_least(1).ours("500", "an unresponsive node is detected after 1.5 s"),
node("broker.session.timeout.ms", int32, "9000", "Time without a heartbeat after which the controller fences a broker.")
    .at_least(1).ours("1500", "failover from an unresponsive node is faster. A controller that was paused itself does "
                              "not count that time against others"),
node("server.max.startup.time.ms", int64, kNever, "Maximum time that startup may take.").at_least(1)
    .not_yet(kOneNode),
node("controller.performance.sample.period.ms", int64, "60000",
     "How often a summary of slow controller work is logged.").at_least(1).no_effect(kOneLoop),
node("controller.performance.always.log.threshold.ms", int64, "2000",
     "Duration above which a single piece of controller work is logged.").at_least(0).no_effect(kOneLoop),

node("metadata.log.dir", string, nullptr, "Directory of the metadata log; by default the first data directory.")
    .refused("the metadata log is in the first directory of log.dirs"),
node("metadata.log.segment.bytes", int32, "1073741824", "Size at which the metadata log starts a new segment.")
    .at_least(8 << 20),
node("metadata.log.segment.ms", int64, "604800000", "Age at which the metadata log starts a new segment.").at_least(0),
node("metadata.log.max.record.bytes.between.snapshots", int64, "20971520",
     "Amount of new metadata after which the node writes a snapshot.").at_least(1),
node("metadata.log.max.snapshot.interval.ms", int64, "3600000",
     "Time after which the node writes a snapshot if metadata has changed; 0 means never.").at_least(0),
node("metadata.max.retention.bytes", int64, "104857600",
     "Total size of metadata segments and snapshots above which the oldest are deleted.")
    .no_effect("the node keeps the two newest snapshots and the log since the older one"),
node("metadata.max.retention.ms", int64, "604800000", "Age after which metadata segments and snapshots are deleted.")
    .no_effect("the node keeps the two newest snapshots and the log since the older one"),
node("metadata.max.idle.interval.ms", int32, "500",
     "Time without metadata records after which the active controller writes an empty one; 0 means never.").at_least(0)
    .not_yet(kOneNode),
node("internal.metadata.log.segment.bytes", int32, nullptr, "Kafka's tests use it for smaller metadata segments.")
    .at_least(8).refused("it is for Kafka's own tests; use metadata.log.segment.bytes"),
node("internal.metadata.max.batch.size.in.bytes", int32, "8388608",
     "Largest batch of the metadata log; Kafka's tests change it.").at_least(1)
    .no_effect("the largest batch of the metadata log is fixed"),
node("internal.metadata.delete.delay.millis", int64, "60000",
     "Delay before a metadata file is removed; Kafka's tests change it.").at_least(0)
    .no_effect("metadata files are removed as soon as they are no longer being read"),

node("controlled.shutdown.enable", boolean, "true", "Lets a stopping broker hand over its leaderships first."),
node("unstable.api.versions.enable", boolean, "false", "Offers API versions that are not final.")
    .refused("no unfinished API versions are implemented"),
node("unstable.feature.versions.enable", boolean, "false", "Allows feature levels that are not final.")
    .refused("no unfinished feature levels are implemented"),
node("early.start.listeners", list, nullptr, "Listeners that open before the node has the cluster's metadata.")
    .follows(setting_validators::kListenerNames)
    .not_yet(kOneNode),
everywhere("config.providers", list, "", "Classes that fetch values from elsewhere, such as ${file:...}.")
    .refused("no Java class is loaded; the ottla program resolves ${env:...} and ${file:...} itself, and accepts only "
             "these two names here"),
