// kafkajs: reads by groups only, so each reading of a partition is a group of its own. It compresses with gzip alone.
//
// client: kafkajs
// offers: cluster create topics describe peek create_partitions configs alter delete delete_records auto
// offers: partitioner refusals none gzip acks=0 acks=1 acks=all idempotent timestamps headers null-values offsets
// offers: fetch times group:range
// offers: SCRAM-SHA-256 SCRAM-SHA-512 PLAIN OAUTHBEARER

import kafkajs from 'kafkajs'
import { Refused, address, bytesOf, failure, credentials, membersOf, placesOf, serve, textOf } from './driver.mjs'

const { CompressionTypes, ConfigResourceTypes, Kafka, Partitioners, logLevel } = kafkajs
const TOPIC_ALREADY_EXISTS = 36
const secure = credentials && { ssl: credentials.tls, sasl: { ...credentials.sasl, oauthBearerProvider: async () => ({ value: credentials.token }) } }
const settings = { ...secure, brokers: [address], logLevel: logLevel.NOTHING, enforceRequestTimeout: true, requestTimeout: 10_000 }
const admin = new Kafka({ ...settings, retry: { retries: 2, initialRetryTime: 50 } }).admin()
const producing = new Kafka({ ...settings, retry: { retries: 100, initialRetryTime: 50, maxRetryTime: 300 } })
const reading = new Kafka({ ...settings, retry: { retries: 20, initialRetryTime: 50, maxRetryTime: 300 } })
const producers = new Map()

// The client wraps errors in other errors. The innermost one has Kafka's code.
function codeOf (error) {
  if (Number.isInteger(error.code) && error.code > 0) return error.code
  const inner = error.errors?.[0] ?? error.partitions?.[0]?.error ?? error.cause
  return inner ? codeOf(inner) : null
}

async function producer ({ codec, acks, idempotent }) {
  const key = `${codec} ${acks} ${idempotent}`
  if (!producers.has(key)) {
    const made = producing.producer({ idempotent, createPartitioner: Partitioners.DefaultPartitioner, ...(idempotent ? { maxInFlightRequests: 1 } : {}) })
    await made.connect()
    producers.set(key, made)
  }
  return producers.get(key)
}

// Headers in the form of kafkajs: an object that has a list of values for each name.
function headersOf (pairs) {
  const headers = {}
  for (const [name, value] of pairs) (headers[name] ??= []).push(bytesOf(value))
  return headers
}

async function produce (fields) {
  const messages = fields.records.map(r => ({
    key: bytesOf(r.key),
    value: bytesOf(r.value),
    headers: headersOf(r.headers),
    ...(r.partition === null ? {} : { partition: r.partition }),
    ...(r.timestamp === undefined ? {} : { timestamp: String(r.timestamp) })
  }))
  const compression = { none: CompressionTypes.None, gzip: CompressionTypes.GZIP }[fields.codec]
  try {
    const results = await (await producer(fields)).send({ topic: fields.topic, messages, compression, acks: { 0: 0, 1: 1, all: -1 }[fields.acks] })
    return { records: placesOf(fields.records, (results ?? []).map(t => [t.partition, Number(t.baseOffset)])) }
  } catch (error) {
    return { records: fields.records.map(() => failure(codeOf(error), error)) }
  }
}

// Turns such an object back into pairs.
const pairsOf = headers => Object.entries(headers).flatMap(([name, values]) => [values].flat().map(value => [name, textOf(value)]))

async function startOf ({ topic, partition, from, count }) {
  if (from === 'start' || from === 'end') {
    const response = (await admin.fetchTopicOffsets(topic)).find(p => p.partition === partition)
    return from === 'start' ? Number(response.low) : Math.max(0, Number(response.high) - count)
  }
  if (typeof from === 'number') return from
  return Number((await admin.fetchTopicOffsetsByTimestamp(topic, from.time)).find(p => p.partition === partition).offset)
}

let groups = 0

async function fetch (fields) {
  const { topic, partition, count } = fields
  const consumer = reading.consumer({ groupId: `fetch-${process.pid}-${groups++}`, maxWaitTimeInMs: 50 })
  const records = []
  const first = await startOf(fields)
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await new Promise((resolve, reject) => {
    setTimeout(resolve, fields.timeout_ms)
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
    consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition: of, message }) => {
        if (of !== partition || Number(message.offset) < first || records.length === count) return
        records.push({ offset: Number(message.offset), timestamp: Number(message.timestamp), key: textOf(message.key), value: textOf(message.value), headers: pairsOf(message.headers ?? {}) })
        if (records.length === count) resolve()
      }
    })
  })
  await consumer.disconnect()
  return { records }
}

// A member of a group. It reads, commits what it read, and notes both.
class Member {
  read = []
  assigned = 0
  lastError = null

  async join ({ group, topic }) {
    this.consumer = reading.consumer({ groupId: group, maxWaitTimeInMs: 50, sessionTimeout: 6000, heartbeatInterval: 300, rebalanceTimeout: 10_000, metadataMaxAge: 1000 })
    await this.consumer.connect()
    await this.consumer.subscribe({ topic, fromBeginning: true })
    const { GROUP_JOIN, CRASH } = this.consumer.events
    this.consumer.on(GROUP_JOIN, ({ payload }) => { this.assigned = payload.memberAssignment[topic]?.length ?? 0 })
    this.consumer.on(CRASH, ({ payload }) => { if (!payload.restart) this.lastError = String(payload.error) })
    await this.consumer.run({ autoCommit: false, eachBatch: batch => this.take(batch) })
  }

  async take ({ batch, heartbeat }) {
    const offsets = batch.messages.map(message => Number(message.offset))
    let committed = true
    try {
      await this.consumer.commitOffsets([{ topic: batch.topic, partition: batch.partition, offset: String(offsets.at(-1) + 1) }])
    } catch { // a rebalance came first, and another member reads them again
      committed = false
    }
    this.read.push(...offsets.map(offset => [batch.partition, offset, committed]))
    if (!committed) await heartbeat()
  }

  async leave () {
    await this.consumer.disconnect()
  }
}

const resource = topic => ({ type: ConfigResourceTypes.TOPIC, name: topic })
const entries = configs => Object.entries(configs).map(([name, value]) => ({ name, value }))

const commands = {
  async cluster () {
    const response = await admin.describeCluster()
    return { cluster: response.clusterId, controller: response.controller, nodes: response.brokers.map(n => ({ id: n.nodeId, address: `${n.host}:${n.port}` })) }
  },
  async create ({ topic, partitions, configs }) {
    const made = await admin.createTopics({ topics: [{ topic, numPartitions: partitions, replicationFactor: 1, configEntries: entries(configs) }] })
    if (!made) throw new Refused(TOPIC_ALREADY_EXISTS, 'kafkajs says false')
  },
  async topics () {
    return { topics: await admin.listTopics() }
  },
  async describe ({ topic }) {
    const { topics: [response] } = await admin.fetchTopicMetadata({ topics: [topic] })
    return { partitions: response.partitions.map(p => ({ partition: p.partitionId, leader: p.leader, replicas: p.replicas, isr: p.isr })) }
  },
  async create_partitions ({ topic, partitions }) {
    await admin.createPartitions({ topicPartitions: [{ topic, count: partitions }] })
  },
  async configs ({ topic }) {
    const { resources: [response] } = await admin.describeConfigs({ resources: [resource(topic)] })
    return { configs: Object.fromEntries(response.configEntries.map(entry => [entry.configName, entry.configValue])) }
  },
  async alter ({ topic, configs }) {
    await admin.alterConfigs({ resources: [{ ...resource(topic), configEntries: entries(configs) }] })
  },
  async delete ({ topic }) {
    await admin.deleteTopics({ topics: [topic] })
  },
  async delete_records ({ topic, partition, before }) {
    await admin.fetchTopicOffsets(topic) // the next call finds the leaders only in metadata that it has already
    await admin.deleteTopicRecords({ topic, partitions: [{ partition, offset: String(before) }] })
  },
  produce,
  fetch,
  ...membersOf(Member)
}

await admin.connect()
await serve(commands, codeOf)
