/// <reference lib="esnext.disposable" />
import type { FaultArguments, Injection } from "./faults";

export type { FaultArguments, Injection };

export interface ClusterOptions {
  /** By default 1. */
  nodes?: number;
  /** The first node's port, in place of a free one. Each further node takes the next. */
  port?: number;
  /** Kafka's broker settings: `{ "num.partitions": 3 }`. */
  settings?: Record<string, string | number | boolean>;
  /** Topics to create: their names, or their partitions by name. */
  topics?: string[] | Record<string, number>;
}

/** An injection that has begun. */
export interface Fault {
  readonly id: number;
  /** How many requests it has hit. */
  hits(): Promise<number>;
  remove(): Promise<unknown>;
}

/** Nodes are numbered from 1. */
export interface Cluster extends AsyncDisposable {
  /** One address of each node, as KafkaJS takes them. */
  readonly brokers: string[];
  /** The same, separated by commas. */
  readonly bootstrapServers: string;
  readonly schemaRegistryUrl: string;
  /** For a browser, while a test is stopped at a breakpoint. */
  readonly consoleUrl: string;
  kill(node: number): Promise<unknown>;
  /** Shuts a node down cleanly, as SIGTERM would. */
  stop(node: number): Promise<unknown>;
  restart(node: number): Promise<unknown>;
  pause(node: number): Promise<unknown>;
  resume(node: number): Promise<unknown>;
  /** Stops and restarts each node in turn, and waits for the ISRs in between. */
  rollingRestart(): Promise<unknown>;
  /** Starts a further node, adds it to `brokers`, and returns it. It stays until the cluster closes. */
  addNode(): Promise<number>;
  /** The node that is the active controller. */
  controller(): Promise<number>;
  /** Ends all faults, and waits until all replicas are in sync. */
  heal(): Promise<unknown>;
  /** Ages records, offsets and transactions, and waits until retention has caught up. */
  advanceTime(milliseconds: number): Promise<unknown>;
  /** The node that leads a partition, by default partition 0. */
  leader(topic: string, partition?: number): Promise<number>;
  /** Makes requests fail, wait or get lost. */
  inject(injection: Injection): Promise<Fault>;
  /** Runs any fault operation. */
  fault<Name extends keyof FaultArguments>(operation: Name, args?: FaultArguments[Name]): Promise<any>;
  /** Runs any admin operation, such as "create_topic". */
  admin(operation: string, args?: object): Promise<any>;
  /** The faults, and the last errors that clients were given. `since` is a value of `Date.now()`. */
  report(since?: number): Promise<string>;
  /** Stops the cluster, and removes its directory. It leaves the shared cluster alone. */
  close(): Promise<void>;
}

export class OttlaError extends Error {
  /** Such as "INVALID_ARGUMENT", if the cluster has refused an operation. */
  readonly code?: string;
}

/** Starts a cluster in a child process. It ends with this process at the latest. */
export function startCluster(options?: ClusterOptions): Promise<Cluster>;
/** The cluster of the global set-up, or of `ottla run`. */
export function sharedCluster(): Cluster;
/** A global set-up for vitest or jest, whose cluster has these options. */
export function globalSetup(options?: ClusterOptions): () => Promise<() => unknown>;
