// @confluentinc/schemaregistry with its serializers. ../../clients_test.py describes the input and the output.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

// Both must use the same instance of the Protobuf library.
const require = createRequire(import.meta.url)
const confluent = require('@confluentinc/schemaregistry')
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')

const { url, order, descriptors, cases } = JSON.parse(readFileSync(0, 'utf8'))
const connect = () => new confluent.SchemaRegistryClient({ baseURLs: [url] })
const files = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')))
const Order = files.getMessage('shop.Order')
const { VALUE } = confluent.SerdeType
const prefixes = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }

async function write({ type, reference, customer, schema, topic }) {
  const client = connect()
  const Serializer = confluent[`${prefixes[type]}Serializer`]
  if (type === 'PROTOBUF') {
    const options = { autoRegisterSchemas: true, registry: createMutableRegistry(Order) }
    return new Serializer(client, VALUE, options).serialize(topic, fromJson(Order, order))
  }
  const subject = `${topic}-customer`
  await client.register(subject, { schemaType: type, schema: customer })
  const references = [{ name: reference, subject, version: 1 }]
  await client.register(`${topic}-value`, { schemaType: type, schema, references })
  return new Serializer(client, VALUE, { useLatestVersion: true, validate: true }).serialize(topic, order)
}

async function read({ type, record }) {
  const deserializer = new confluent[`${prefixes[type]}Deserializer`](connect(), VALUE, { validate: true })
  const value = await deserializer.deserialize(`ours-${type}`, Buffer.from(record, 'base64'))
  return type === 'PROTOBUF' ? toJson(Order, value) : value
}

const results = []
for (const each of cases) results.push({ written: (await write(each)).toString('base64'), read: await read(each) })
console.log(JSON.stringify(results))
