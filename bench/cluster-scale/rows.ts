// The things that a cluster can have thousands of. Each row says how a node opens them, and how to call and check one.
import { equal, ok, rejects } from 'node:assert/strict'
import { node, NodeLost, type Receiver, type Sender, type System } from '@troupe/actors'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { counter, echo, type EchoReply, mergedVisits, visits } from './actors.ts'
import { RECIPES } from './recipes.ts'
import { CALL_DEADLINE_MS, type Round, type RowName, type Settings } from './settings.ts'

/** Calls the item with this index, and rejects if its answer is wrong. A recipe returns the key's node. */
export type Call = (index: number, round: Round) => Promise<string | void>
/** Runs on every node when it starts. */
export type Row = (system: System, settings: Settings) => Call | Promise<Call>

export const LIMITS = { deadline: CALL_DEADLINE_MS }

const replicatedKeys: Row = async (system, { idle }) => {
  const keys = await system.spawn(sharded(replicated(counter), { name: 'keys', ...(idle !== undefined && { idle }) }))
  return async (index, { number }) => equal(await keys.at(`key ${index}`).with(LIMITS).ask.add(), number)
}

const availableKeys: Row = async (system, { idle }) => {
  // With `read: 2`, a call sees all earlier ones, so its answer can be checked.
  const keys = await system.spawn(sharded(available(mergedVisits, { read: 2 }), idle === undefined ? {} : { idle }))
  return async (index, { number }) => equal(await keys.at(`key ${index}`).with(LIMITS).ask.visit(number), number)
}

/** Each lock is held from one round to the next, so all leases must be renewed during the kill and the return. */
const lockNames: Row = async system => {
  const server = await system.spawn(replicated(lockServer))
  const acquire = (index: number) => mutex(server, `name ${index}`).acquire({ wait: CALL_DEADLINE_MS })
  const held = new Map<number, Awaited<ReturnType<typeof acquire>>>()
  return async index => {
    const previous = held.get(index)
    previous?.signal.throwIfAborted()
    await previous?.release()
    const lock = await acquire(index)
    held.set(index, lock)
    ok(previous === undefined || lock.token > previous.token, 'a fencing token has not grown')
  }
}

/** A singleton must keep its state unless its node was killed. */
const singletons: Row = async (system, { size }) => {
  const spawn = (index: number) => system.spawn(singleton(visits, { name: `singleton ${index}` }))
  const refs = await Promise.all(Array.from({ length: size }, (_, index) => spawn(index)))
  const answers = new Map<number, { count: number; node: string }>()
  return async (index, { number, killed }) => {
    const previous = answers.get(index)
    const answer = await refs[index]!.with(LIMITS).ask.visit(number)
    answers.set(index, answer)
    equal(answer.count, previous === undefined || previous.node === killed ? 1 : previous.count + 1)
  }
}

interface Echo {
  readonly host: string
  readonly requests: Sender<number>
  readonly replies: Receiver<EchoReply>
}

/** Each item is a goroutine on another node, with a channel in each direction. Those of a killed node must fail. */
const channels: Row = system => {
  const echoes = new Map<number, Echo>()
  const start = async (host: string): Promise<Echo> => {
    const replies = system.channel<EchoReply>({ capacity: 1 })
    system.go(echo(replies), { on: node(host) }).done.catch(() => {}) // `replies` reports a loss, too
    return { host, replies, requests: (await replies.receive(LIMITS)).value as Sender<number> }
  }
  return async (index, { number, peers, killed }) => {
    const [host, previous] = [peers[index % peers.length]!, echoes.get(index)]
    if (previous?.host !== host) {
      if (previous !== undefined && previous.host === killed) await rejects(previous.replies.receive(LIMITS), NodeLost)
      else previous?.requests.close()
      echoes.set(index, await start(host))
    }
    const { requests, replies } = echoes.get(index)!
    await requests.send(number, LIMITS)
    equal((await replies.receive(LIMITS)).value, number)
  }
}

export const ROWS: Readonly<Record<RowName, Row>> = {
  replicated: replicatedKeys,
  available: availableKeys,
  locks: lockNames,
  singletons,
  channels,
  ...RECIPES,
}
