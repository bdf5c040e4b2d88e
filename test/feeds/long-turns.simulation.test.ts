// Live answers while their actor is in a turn that outlasts the deadline of an ask.
import { behavior, event, refusal } from '@troupe/actors'
import { type CallError, client } from '@troupe/actors/client'
import { door, gateway } from '@troupe/actors/http'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { user } from './room.ts'
import { Web } from './web.ts'

const TURN_MS = 200_000
const Barred = refusal('barred')
const said = event<string>('said')
let sleep: (ms: number) => Promise<void>

const atOnce = { readonly: true, interleave: true } as const
const agent = behavior(import.meta, {
  name: 'agent',
  state: () => ({ status: 'idle', isPrivate: false }),
  handlers: {
    async think(ctx, isPrivate: boolean) {
      if (isPrivate) user.dismiss(ctx, () => true)
      Object.assign(ctx.state, { status: 'thinking', isPrivate })
      await sleep(TURN_MS)
      ctx.state.status = 'done'
    },
    async say(ctx, text: string) {
      await sleep(100)
      said.emit(ctx, text)
    },
    status: ctx => ctx.state.status,
    statusNow: ctx => ctx.state.status,
    admit(ctx) {
      if (ctx.state.isPrivate) throw Barred()
    },
  },
  options: { think: { deadline: Infinity }, status: { readonly: true }, statusNow: atOnce, admit: atOnce },
})

describe.for(['plain', 'sharded'])('a %s actor', host => {
  /** Resolves with the answers and the codes of errors that a page gets. */
  async function shownBy(
    read: 'status' | 'statusNow',
    { isPrivate = false, turnStartMs = 2_000 } = {},
  ): Promise<string[]> {
    let web: Web | undefined
    const shown: string[] = []
    const run = async (sim: Simulation): Promise<void> => {
      web = new Web(sim)
      sleep = ms => sim.sleep(ms)
      const ref = host === 'plain' ? await sim.spawn(agent) : (await sim.spawn(sharded(agent))).at('one')
      const doors = { agent: door(ref, { reads: [read], allow: user, enter: 'admit' }) }
      void sleep(turnStartMs).then(() => ref.tell.think(isPrivate))
      await sleep(1_000)
      const stop = client(gateway(sim, doors, { identify: () => user('ann') }))
        .agent.with({ state: (_, error) => error && shown.push((error as CallError).code), problem: () => {} })
        .live(read, status => shown.push(status))
      await sleep(TURN_MS + 5_000)
      stop()
    }
    await simulate(1, run).finally(() => web?.restoreGlobals())
    return shown
  }

  test('keeps the last answer of a read that waits for the turn', async () => {
    expect(await shownBy('status')).toEqual(['idle', 'done'])
  })
  test('updates an interleaving read behind a door with enter', async () => {
    expect(await shownBy('statusNow')).toEqual(['idle', 'thinking', 'done'])
  })
  test('lets a page begin an interleaving read during the turn', async () => {
    expect(await shownBy('statusNow', { turnStartMs: 0 })).toEqual(['thinking', 'done'])
  })
  test('gives a new listener no events of earlier messages', () =>
    simulate(1, async sim => {
      sleep = ms => sim.sleep(ms)
      const ref = host === 'plain' ? await sim.spawn(agent) : (await sim.spawn(sharded(agent))).at('one')
      await ref.ask.status()
      const texts: string[] = []
      ref.tell.say('before')
      said.on(sim, ref, text => texts.push(text))
      ref.tell.say('after')
      await sleep(1_000)
      expect(texts).toEqual(['after'])
    }))
  test('shows nothing more to a page that the open turn has dismissed', async () => {
    expect(await shownBy('statusNow', { isPrivate: true })).toEqual(['idle', 'barred'])
  })
})
