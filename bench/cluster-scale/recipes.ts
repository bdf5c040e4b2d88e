// The recipes of docs/actors/sharding.md as rows. Their calls have the default deadline, as in the guide.
import { equal, ok } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Ref, System } from '@troupe/actors'
import { keysOf, persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { sharded, singleton } from '@troupe/ring'
import { config, device, person } from './recipe-actors.ts'
import type { Row } from './rows.ts'
import { CALL_DEADLINE_MS, type RecipeName, type Round, type Settings } from './settings.ts'

const KEYS_PER_SHARD = 300
const POLL_INTERVAL_MS = 100
/** The first event could overtake the subscriptions of the keys that start last, so these wait for theirs. */
const CONFIRMED_KEYS = 200
const IDLE_MS = 2_000

const shardsFor = ({ size }: Settings): number => Math.min(Math.max(64, Math.ceil(size / KEYS_PER_SHARD)), 4_096)

/** Returns a function that runs `prepare` at its first call in each round. */
function oncePerRound<T>(prepare: (round: Round) => Promise<T>): (round: Round) => Promise<T> {
  const results: Promise<T>[] = []
  return round => (results[round.number] ??= prepare(round))
}

/** Each key is created once, and tells the next key in each round. It must keep its state, also if it is stopped as idle. */
const people =
  (idle: number): Row =>
  async (system, settings) => {
    const group = await system.spawn(sharded(person, { shards: shardsFor(settings), idle }))
    return async (index, { number, count }) => {
      const ref = group.at(`key ${index}`)
      equal(await ref.ask.exists(), number > 1)
      const { visits, node } = await ref.ask.visit(`key ${(index + 1) % count}`)
      equal(visits, number)
      return node
    }
  }

/** After the first round, the keys come from `keysOf`. */
const storedPeople: Row = async (system, settings) => {
  const group = await system.spawn(sharded(persistent(person), { shards: shardsFor(settings) }))
  const list = oncePerRound(() => Array.fromAsync(keysOf(group), ({ key }) => key))
  return async (index, round) => {
    const key = round.number === 1 ? `key ${index}` : (await list(round))[index]!
    const { visits, node } = await group.at(key).ask.visit()
    equal(visits, round.number)
    return node
  }
}

/** Each round but the first emits one event. Every key must get each event once. */
const broadcast =
  (spawnPublisher: (system: System) => Promise<Ref<typeof config>>): Row =>
  async (system, settings) => {
    const publisher = await spawnPublisher(system)
    const devices = await system.spawn(sharded(device, { shards: shardsFor(settings), init: publisher }))
    const emit = oncePerRound(() => publisher.ask.change())
    return async (index, round) => {
      if (round.number > 1) await emit(round)
      else if (index >= round.count - CONFIRMED_KEYS) await devices.at(`key ${index}`).ask.confirm()
      for (const until = performance.now() + CALL_DEADLINE_MS; ; await sleep(POLL_INTERVAL_MS)) {
        const { events, node } = await devices.at(`key ${index}`).ask.read()
        if (events === round.number - 1) return node
        ok(
          events < round.number && performance.now() < until,
          `key ${index} has ${events} events in round ${round.number}`,
        )
      }
    }
  }

export const RECIPES: Readonly<Record<RecipeName, Row>> = {
  neighbours: people(Infinity),
  idle: people(IDLE_MS),
  listed: storedPeople,
  'broadcast-plain': broadcast(system => system.spawn(singleton(config))),
  'broadcast-persistent': broadcast(system => system.spawn(singleton(persistent(config)))),
  'broadcast-replicated': broadcast(system => system.spawn(replicated(config))),
}
