// @platformatic/kafka: its streams read by groups, its fetch() by partition. Its zstd is that of Node 22 and later.
//
// client: @platformatic/kafka
// offers: cluster create topics describe create_partitions configs alter delete delete_records auto
// offers: partitioner refusals none gzip snappy lz4 acks=0 acks=1 acks=all idempotent timestamps headers null-values offsets
// offers: fetch times ranges
// offers: group:range group:consumer
// offers: SCRAM-SHA-256 SCRAM-SHA-512 PLAIN OAUTHBEARER

import { Admin, ConfigResourceTypes, Consumer, IncrementalAlterConfigOperationTypes, Producer } from '@platformatic/kafka'
import { address, bytesOf, failure, credentials, membersOf, placesOf, serve, textOf } from './driver.mjs'

const EARLIEST = -2n
const LATEST = -1n
const secure = credentials && { tls: credentials.tls, sasl: { ...credentials.sasl, token: credentials.token } }
const settings = { ...secure, clientId: 'driver', bootstrapBrokers: [address], retryDelay: 100 }
const admin = new Admin({ ...settings, retries: 2 })
const consumer = new Consumer({ ...settings, groupId: 'unused', retries: 2 })
const producers = new Map()

const codeOf = error => error.apiCode ?? error.errors?.map(codeOf).find(Boolean) ?? (error.cause ? codeOf(error.cause) : null)

function producer ({ codec, idempotent }) {
  const key = `${codec} ${idempotent}`
  if (!producers.has(key)) producers.set(key, new Producer({ ...settings, retries: 200, autocreateTopics: true, idempotent, compression: codec }))
  return producers.get(key)
}

async function produce (fields) {
  const messages = fields.records.map(r => ({
    topic: fields.topic,
    key: bytesOf(r.key) ?? undefined,
    value: bytesOf(r.value) ?? undefined,
    headers: new Map(r.headers.map(([name, value]) => [Buffer.from(name), bytesOf(value)])),
    ...(r.partition === null ? {} : { partition: r.partition }),
    ...(r.timestamp === undefined ? {} : { timestamp: BigInt(r.timestamp) })
  }))
  try {
    // Each send() needs its acks. Without them it takes 1, whatever the producer's options say.
    const { offsets } = await producer(fields).send({ messages, acks: { 0: 0, 1: 1, all: -1 }[fields.acks] })
    return { records: placesOf(fields.records, (offsets ?? []).map(o => [o.partition, Number(o.offset)])) }
  } catch (error) {
    return { records: fields.records.map(() => failure(codeOf(error), error)) }
  }
}

const metadataOf = topic => admin.metadata({ topics: [topic], autocreateTopics: false, forceUpdate: true })

async function offsetAt (topic, partition, timestamp) {
  const [{ partitions: [response] }] = await admin.listOffsets({ topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }] })
  return response.offset
}

async function startOf ({ topic, partition, from, count }) {
  if (from.time !== undefined) return offsetAt(topic, partition, BigInt(from.time))
  if (from === 'start') return offsetAt(topic, partition, EARLIEST)
  if (from !== 'end') return BigInt(from)
  const first = (await offsetAt(topic, partition, LATEST)) - BigInt(count)
  return first < 0n ? 0n : first
}

async function fetch (fields) {
  const { topic, partition, count, timeout_ms: timeout } = fields
  const { id, partitions } = (await metadataOf(topic)).topics.get(topic)
  const deadline = Date.now() + timeout
  const records = []
  let at = await startOf(fields)
  while (records.length < count && Date.now() < deadline) {
    const wanted = { partition, currentLeaderEpoch: -1, fetchOffset: at, lastFetchedEpoch: -1, partitionMaxBytes: 1 << 20 }
    const response = await consumer.fetch({ node: partitions[partition].leader, minBytes: 1, maxBytes: 10 << 20, maxWaitTime: 1000, topics: [{ topicId: id, partitions: [wanted] }] })
    for (const batch of response.responses[0]?.partitions[0]?.records ?? []) {
      const appendTime = (batch.attributes & 8) !== 0
      for (const r of batch.records) {
        const offset = batch.firstOffset + BigInt(r.offsetDelta)
        if (offset < at || records.length === count) continue
        at = offset + 1n
        const timestamp = Number(appendTime ? batch.maxTimestamp : batch.firstTimestamp + r.timestampDelta)
        records.push({ offset: Number(offset), timestamp, key: textOf(r.key), value: textOf(r.value), headers: r.headers.map(([name, value]) => [name.toString(), textOf(value)]) })
      }
    }
  }
  return { records }
}

// A member of a group. It reads, commits what it read, and notes both.
class Member {
  read = []
  done = new Map() // by partition, the next offset to take: after a rebalance the stream repeats records that it had fetched
  lastError = null

  async join ({ group, topic, kind }) {
    const timing = kind === 'consumer' ? { groupProtocol: 'consumer' } : { sessionTimeout: 6000, heartbeatInterval: 300, rebalanceTimeout: 10_000 }
    this.consumer = new Consumer({ ...settings, groupId: group, retries: 20, maxWaitTime: 50, metadataMaxAge: 1000, ...timing })
    this.stream = await this.consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest', autocommit: false })
    this.stream.on('error', error => { this.lastError = String(error) })
    this.stream.on('data', message => this.take(message))
  }

  get assigned () {
    return (this.consumer?.assignments ?? []).reduce((count, { partitions }) => count + partitions.length, 0)
  }

  async take ({ partition, offset, commit }) {
    const owned = this.consumer.assignments?.some(({ partitions }) => partitions.includes(partition))
    if (!owned || offset < (this.done.get(partition) ?? 0n)) return
    this.done.set(partition, offset + 1n)
    const generation = this.consumer.generationId
    const committed = await commit().then(() => generation === this.consumer.generationId, () => false)
    this.read.push([partition, Number(offset), committed])
  }

  async leave () {
    await this.consumer.close(true)
  }
}

const resource = topic => ({ resourceType: ConfigResourceTypes.TOPIC, resourceName: topic })

const commands = {
  async cluster () {
    const response = await admin.metadata({ topics: [], forceUpdate: true })
    return { cluster: response.id, controller: response.controllerId, nodes: [...response.brokers].map(([id, n]) => ({ id, address: `${n.host}:${n.port}` })) }
  },
  async create ({ topic, partitions, configs }) {
    await admin.createTopics({ topics: [topic], partitions, replicas: 1, configs: Object.entries(configs).map(([name, value]) => ({ name, value })) })
  },
  async topics () {
    return { topics: await admin.listTopics() }
  },
  async describe ({ topic }) {
    const response = (await metadataOf(topic)).topics.get(topic)
    return { partitions: response.partitions.map((p, partition) => ({ partition, leader: p.leader, replicas: p.replicas, isr: p.isr })) }
  },
  async create_partitions ({ topic, partitions }) {
    await admin.createPartitions({ topics: [{ name: topic, count: partitions, assignments: null }] })
  },
  async configs ({ topic }) {
    const [response] = await admin.describeConfigs({ resources: [resource(topic)] })
    return { configs: Object.fromEntries(response.configs.map(entry => [entry.name, entry.value])) }
  },
  async alter ({ topic, configs }) {
    const changes = Object.entries(configs).map(([name, value]) => ({ name, value, configOperation: IncrementalAlterConfigOperationTypes.SET }))
    await admin.incrementalAlterConfigs({ resources: [{ ...resource(topic), configs: changes }] })
  },
  async delete ({ topic }) {
    await admin.deleteTopics({ topics: [topic] })
  },
  async delete_records ({ topic, partition, before }) {
    const [{ partitions: [response] }] = await admin.deleteRecords({ topics: [{ name: topic, partitions: [{ partition, offset: BigInt(before) }] }] })
    return { low_watermark: Number(response.lowWatermark) }
  },
  produce,
  fetch,
  ...membersOf(Member)
}

await serve(commands, codeOf)
