// Ours, in the subject "ring": a sharded group on three processes, to which a fourth one comes while all keys are
// asked.
//
// What has moved is what the actors say of where they are, and every reply is checked: an actor that was made anew, or
// asked twice, fails the trial. The best that any placement can do is to move a quarter of the keys.
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type NodeOptions } from '@troupe/actors'
import { sharded, shardTable } from '@troupe/ring'
import { type Figures, measureRate, type Plan, scaled, type Span, type Trials } from '../harness/measure.ts'
import { renamed } from '../harness/steady.ts'
import { folder, longer, start } from './processes.ts'
import { keyedCounter } from './troupe-shards.actors.ts'

const SHARDS = 64
/** ms between two looks at where all are, which ask each of them. */
const LOOK = 250
/** Asks under way. */
const WIDTH = 64

async function joining(plan: Plan): Promise<Figures> {
  const at = folder()
  const options = (name: string): NodeOptions => {
    const join = name === 'a' ? [] : [`unix:${at}/a.sock`]
    return { name, cluster: 'shards', listen: `unix:${at}/${name}.sock`, join, within: 60_000 }
  }
  const other = (name: string) => start('./troupe-shards.node.ts', JSON.stringify(options(name)))
  const system = await createSystem({ threads: 0, askDeadline: 60_000, node: options('a') })
  system.on('nodeChanged', () => {})
  const table = await system.spawn(shardTable)
  await Promise.all(['b', 'c'].map(other))
  const group = await system.spawn(sharded(keyedCounter, { shards: SHARDS, table }))
  const keys = Array.from({ length: scaled(plan, 5_000, 200) }, (_, n) => group.at(`key ${n}`))
  const places = (): Promise<string[]> => Promise.all(keys.map(key => key.ask.where()))
  /** Resolves with where all keys are, once they are spread over so many nodes as they are to be. */
  const spread = async (nodes: number): Promise<string[]> => {
    for (;;) {
      const { owners } = await table.ask.read()
      const now = await places()
      const wanted = new Set(owners)
      if (wanted.size === nodes && now.every(place => wanted.has(place)) && new Set(now).size === nodes) {
        if (stable(now, await places())) return now
      }
      await sleep(LOOK)
    }
  }

  const counts = new Uint32Array(keys.length)
  let replies = 0
  let over = false
  const line = async (first: number): Promise<void> => {
    for (let n = first; !over; n = (n + WIDTH) % keys.length) {
      const count = await keys[n]!.ask.add(1)
      if (count !== ++counts[n]!) throw new Error(`key ${n} has counted to ${count}, and not to ${counts[n]}`)
      replies++
    }
  }
  const repliesWhile = async <T>(work: Promise<T>): Promise<Span & { done: T }> => {
    const [begun, before] = [performance.now(), replies]
    const done = await work
    const ms = performance.now() - begun
    return { count: replies - before, ms, done }
  }

  const before = await spread(3)
  const lines = Array.from({ length: Math.min(WIDTH, keys.length) }, (_, n) => line(n))
  const still = await measureRate(longer(plan), ms => repliesWhile(sleep(ms)))
  await other('d')
  const moving = await repliesWhile(spread(4))
  over = true
  await Promise.all(lines)
  const moved = moving.done.filter((place, n) => place !== before[n]).length
  return {
    moved: moved / (keys.length / 4),
    settled: moving.ms,
    ...renamed(still, 'rate', 'still'),
    during: moving.count / (moving.ms / 1_000),
  }
}
const stable = (one: readonly string[], two: readonly string[]): boolean => one.every((place, n) => place === two[n])

export const trials: Trials = { 'ring-join': joining }
