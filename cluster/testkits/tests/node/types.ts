import { startCluster } from "ottla";

export async function check(): Promise<number> {
  await using cluster = await startCluster({ nodes: 3, topics: { orders: 3 } });
  await cluster.fault("slow_disk", { node: 1, delayMs: 300 });
  // @ts-expect-error: there is no such operation
  await cluster.fault("slow_disc", { node: 1, delayMs: 300 });
  // @ts-expect-error: there is no such argument
  await cluster.inject({ api: "Produce", time: 2 });
  return (await cluster.inject({ api: "Produce", drop: "response" })).hits();
}
