// 100 creatures meet in pairs at one mall and change their colors, 200,000 times. Messages hold a ref and a number.
// Contention for one mailbox.
//
// Checked: the creatures count two participants for each meeting.
import { behavior, type Later, type Ref, type System } from '@troupe/actors'
import { check, PATIENT, size } from './program.ts'

const CREATURES = 100
const MEETINGS = size(200_000, 200)

interface Creature {
  meet(other: Ref<Creature>, color: number): void
  change(color: number): void
  fade(): void
}
interface Mall {
  come(who: Ref<Creature>, color: number): void
  faded(meetings: number): void
}
const creature = behavior(import.meta, {
  name: 'creature',
  state: (init: { mall: Ref<Mall>; color: number }) => ({ ...init, meetings: 0 }),
  started: ctx => ctx.state.mall.tell.come(ctx.self, ctx.state.color),
  handlers: {
    meet(ctx, other: Ref<Creature>, color: number) {
      const { state } = ctx
      state.color = state.color === color ? color : 3 - state.color - color
      state.meetings++
      other.tell.change(state.color)
      state.mall.tell.come(ctx.self, state.color)
    },
    change(ctx, color: number) {
      ctx.state.color = color
      ctx.state.meetings++
      ctx.state.mall.tell.come(ctx.self, color)
    },
    fade(ctx) {
      ctx.state.mall.tell.faded(ctx.state.meetings)
      ctx.stop()
    },
  },
})
const mall = behavior(import.meta, {
  name: 'mall',
  state: () => ({
    left: MEETINGS,
    waiting: undefined as Ref<Creature> | undefined,
    faded: 0,
    sum: 0,
    done: undefined as Later<number> | undefined,
  }),
  handlers: {
    open(ctx) {
      for (let i = 0; i < CREATURES; i++) ctx.spawn(creature, { mall: ctx.self, color: i % 3 })
      return (ctx.state.done = ctx.later<number>())
    },
    come({ state }, who: Ref<Creature>, color: number) {
      if (state.left === 0) return who.tell.fade()
      if (state.waiting === undefined) return void (state.waiting = who)
      state.left--
      state.waiting.tell.meet(who, color)
      state.waiting = undefined
    },
    faded({ state }, meetings: number) {
      state.sum += meetings
      if (++state.faded === CREATURES) state.done!.resolve(state.sum)
    },
  },
})

export async function run(system: System): Promise<void> {
  const place = await system.spawn(mall)
  check('meetings', await place.with(PATIENT).ask.open(), 2 * MEETINGS)
  await place.stop()
}
