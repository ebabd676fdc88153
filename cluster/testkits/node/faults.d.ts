// Code generated from the table of faults by `make docs-update`. DO NOT EDIT.

export interface Injection {
  /** Responds with this error, such as NOT_LEADER_OR_FOLLOWER, or 503 for the SchemaRegistry API. */ error?: string;
  /** Holds each request for this long. */ delayMs?: number;
  /** Throttles the client for this long, as a quota does. */ throttleMs?: number;
  /** Drops the request or the response. The connection closes after the delay, or 1 s. */ drop?: string;
  /** Closes the connection. */ disconnect?: boolean;
  /** The request takes effect, and the fault hits only its response. */ applied?: boolean;
  /** Hits at most this many requests in the whole cluster. */ times?: number;
  /** Lets this many matching requests pass first. */ after?: number;
  /** Hits each request with this probability. */ probability?: number;
  /** Seeds the probability. */ seed?: number;
  /** Only this API, such as Produce. */ api?: string;
  /** Only requests to this node. */ node?: number;
  /** Only requests for this topic. */ topic?: string;
  /** Only requests for this partition. */ partition?: number;
  /** Only requests for this group. */ group?: string;
  /** Only requests with this client id. */ clientId?: string;
}
export interface FaultArguments {
  /** Makes requests fail, wait or get lost, and turns the request log on. */ inject: Injection;
  /** Clears the request log, and turns it on. */ record_requests: { enabled?: boolean };
  /** Shows the request log. */ requests: { error?: string; failed?: boolean; last?: number; api?: string; node?: number; topic?: string; partition?: number; group?: string; clientId?: string };
  /** Shows the last errors that clients were given since this was first called. */ client_errors: { clear?: boolean };
  /** Kills a node, as kill -9 does. */ kill: { node: number };
  /** Shuts a node down cleanly, as SIGTERM does. */ stop: { node: number };
  /** Starts a stopped or killed node, with the same data and port. */ restart: { node: number };
  /** Stops and restarts each node in turn, and waits for the ISRs in between. */ rolling_restart: Record<string, never>;
  /** Starts an additional node, which joins the cluster. */ add_node: Record<string, never>;
  /** Shows the active controller, waiting for an election if needed. */ controller: Record<string, never>;
  /** Pauses a node, as SIGSTOP pauses a process. */ pause: { node: number };
  /** Resumes a paused node. */ resume: { node: number };
  /** Cuts the links between a node and others. Clients still reach it. */ cut: { node: number; others?: number[] };
  /** Heals the links between a node and others. */ reconnect: { node: number; others?: number[] };
  /** Shows which nodes are running, and which links are cut. */ nodes: { node?: number };
  /** Closes the schema registry's connections, and refuses new ones. */ stop_registry: Record<string, never>;
  /** Makes the schema registry accept connections, but answer nothing. */ pause_registry: Record<string, never>;
  /** Shows the bootstrap servers of each client listener. */ listeners: Record<string, never>;
  /** Shows the leader of a partition, waiting for an election if needed. */ leader: { topic: string; partition?: number };
  /** Makes another in-sync replica the leader of a partition. */ move_leader: { topic: string; partition?: number; to?: number };
  /** Moves the coordinator of a group or a transactional id to another node. */ move_coordinator: { group?: string; transactionalId?: string; to?: number };
  /** Delays the records that a node replicates. */ slow_follower: { node: number; delayMs: number };
  /** Elects a replica that is behind. The records that it lacks are lost. */ unclean_election: { topic: string; partition?: number; to?: number };
  /** Starts a rebalance of a group. */ rebalance: { group: string };
  /** Removes a member from its group, as if its session had timed out. */ evict: { group: string; member?: string };
  /** Fences a transactional producer, and aborts its open transaction. */ fence_producer: { transactionalId: string };
  /** Delays a node's writes and syncs of records. */ slow_disk: { node: number; delayMs: number };
  /** Leaves a node with no disk space for produced records. */ full_disk: { node: number };
  /** Kills nodes at the same instant, losing the records that they have not synced. */ power_cut: { nodes?: number[]; restart?: boolean };
  /** Delays the requests to the bucket of tiered storage. */ slow_bucket: { delayMs: number; node?: number };
  /** Fails the requests to the bucket of tiered storage. */ fail_bucket: { node?: number };
  /** Ages the cluster's data, and waits for retention, compaction and expiration. */ advance_time: { byMs: number };
  /** Injects random faults that a correct client must survive. */ chaos: { seed?: number };
  /** Lists the faults that are active. */ list: Record<string, never>;
  /** Lists the latest faults, including those that have ended. */ history: { after?: number };
  /** Shows one fault with its hits. */ describe: { id: number };
  /** Shows the faults, and the last errors that clients were given. */ report: { since?: number };
  /** Lists these operations with their arguments. */ operations: Record<string, never>;
  /** Ends one fault. */ remove: { id: number };
  /** Ends all faults, and waits until all nodes are running and all replicas are in sync. */ heal: { after?: number; restartFenced?: boolean };
}
