// Behaviors that throw an application's own errors. The tests declare these, so worker threads do not load the declaration.
import { EventEmitter } from 'node:events'
import { behavior, goroutine, offload, takes } from '@troupe/actors'
import { counter, mergeable } from '@troupe/ring/mergeable'

class Violation {
  readonly field = 'size'
  readonly help = new URL('https://shop.example/sizes')
  readonly connection = Object.assign(new EventEmitter(), { secret: 'the password is wrong' })
}
export class HttpError extends Error {
  readonly status: number
  readonly options = { cause: new Error('the password is wrong'), retry: (): void => {}, of: this }
  readonly violations = [new Violation()]
  constructor(status: number) {
    super(`status ${status}`)
    this.name = new.target.name
    this.status = status
  }
}
export class NotFound extends HttpError {}

function findItem(): never {
  throw new NotFound(404)
}
function parseItem(): never {
  throw new RangeError('no such size')
}

export const shop = behavior(import.meta, {
  name: 'shop',
  state: () => ({ visits: 0 }),
  handlers: {
    find: takes([], ctx => (ctx.state.visits++, findItem())),
    findLater(ctx) {
      const reply = ctx.later<never>()
      reply.reject(new NotFound(404))
      return reply
    },
    parse: () => parseItem(),
    visits: ctx => ctx.state.visits,
  },
})

export const mergingShop = behavior(import.meta, {
  name: 'merging shop',
  state: () => mergeable({ visits: counter() }),
  handlers: { find: ctx => (ctx.state.visits.add(1), findItem()), visits: ctx => ctx.state.visits.value },
})

export const search = goroutine(import.meta, 'search', async () => findItem())
export const lookUp = offload(import.meta, 'look up', (isKnown: boolean) => (isKnown ? findItem() : parseItem()))
