// A behavior whose actors are large in memory, and small in the store.
import { behavior } from '@troupe/actors'

/** Gives each awake key 200 kB, which the store need not write. */
const ballast = new WeakMap<object, number[]>()
export const page = behavior(import.meta, {
  name: 'page',
  state: () => ({ likes: 0 }),
  handlers: {
    like({ state }) {
      ballast.set(state, new Array<number>(25_000).fill(0.5))
      return ++state.likes
    },
  },
})
