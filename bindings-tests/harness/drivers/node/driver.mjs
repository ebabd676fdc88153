// The loop that every Node driver runs: a line of JSON in, a line of JSON out.

import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'

export const address = process.argv[2]

// How the driver authenticates, if it does (../README.md, "Authentication").
const { SASL_MECHANISM: mechanism, SASL_USER: username, SASL_SECRET: password, SASL_TRUST: trust } = process.env
export const credentials = mechanism && { tls: { ca: readFileSync(trust) }, sasl: { mechanism, username, password }, token: password }

export const bytesOf = text => (text === null ? null : Buffer.from(text, 'base64'))

export const textOf = data => (data === null || data === undefined ? null : data.toString('base64'))

export class Refused extends Error {
  constructor (kafkas, message) {
    super(message)
    this.kafkas = kafkas
  }
}

export const failure = (code, message) => ({ error: { code: code ?? null, message: String(message) } })

// The partition and the offset of each record of one request. Those of a partition count up from its first offset.
export function placesOf (records, firstOffsets) {
  const next = new Map(firstOffsets)
  return records.map(({ partition }) => {
    const offset = next.get(partition)
    if (offset === undefined) return { partition, offset: null }
    next.set(partition, offset + 1)
    return { partition, offset }
  })
}

// The commands about members of groups. They use the driver's class Member: join() starts a member, leave() ends it, and
// `assigned`, `read` and `lastError` say what became of it.
export function membersOf (Member) {
  const members = new Map()
  return {
    async join (fields) {
      members.set(fields.member, new Member())
      await members.get(fields.member).join(fields)
    },
    describe_members () {
      return { members: Object.fromEntries([...members].map(([name, m]) => [name, { assigned: m.assigned, read: m.read.length, error: m.lastError }])) }
    },
    async leave ({ member }) {
      const leaving = members.get(member)
      members.delete(member)
      await leaving.leave()
      return { read: leaving.read }
    }
  }
}

// Answers commands until its input ends. codeOf finds Kafka's code in an error.
export async function serve (commands, codeOf) {
  for await (const line of createInterface({ input: process.stdin })) {
    const fields = JSON.parse(line)
    let answer
    try {
      answer = (await commands[fields.do](fields)) ?? {}
    } catch (error) {
      answer = failure(error.kafkas ?? codeOf(error), error.stack)
    }
    process.stdout.write(JSON.stringify(answer) + '\n')
  }
  process.exit(0)
}
