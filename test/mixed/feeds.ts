// A gateway of one release, used by the client that the argument names (page.ts of another release). Prints what the
// client has heard over each kind of connection.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { behavior, createSystem, event, identity } from '@troupe/actors'
import { door, gateway } from '@troupe/actors/http'
import type * as Page from './page.ts'

const user = identity<string>('user')
const said = event<string>('said')
export const room = behavior(import.meta, {
  name: 'room',
  state: () => 0,
  handlers: {
    say(ctx, text: string) {
      said.emit(ctx, text)
      ctx.state++
    },
    count: ctx => ctx.state,
    letters(ctx) {
      const letters = ctx.channel<string>({ capacity: 2 })
      for (const letter of 'ab') letters.trySend(letter)
      letters.close()
      return letters.receiver
    },
  },
  options: { count: { readonly: true } },
})

const { client } = (await import(process.argv[2]!)) as typeof Page
const system = await createSystem({ threads: 0 })

async function use(hasSockets: boolean): Promise<unknown[]> {
  const options = {
    reads: ['count'],
    calls: ['say', 'letters'],
    events: { said },
    allow: user,
    unchecked: true,
  } as const
  const api = gateway(system, { room: door(await system.spawn(room), options) }, { identify: () => user('ann') })
  const server = createServer(api.node)
  let sockets = 0
  if (hasSockets) server.on('upgrade', api.upgrade).on('upgrade', () => sockets++)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const remote = client<typeof api>(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).room

  const heard: unknown[] = []
  let wake = (): void => {}
  const hear = (what: unknown): void => {
    if (heard.push(what) !== 3) wake() // the second event and the second answer come together
  }
  const next = (): Promise<void> => new Promise(resolve => (wake = resolve))
  await remote.ask.say('past')
  remote.on('said', hear, { past: 1 })
  await next()
  remote.live('count', hear)
  await next()
  remote.tell.say('new')
  await next()
  for await (const letter of await remote.ask.letters()) heard.push(letter)
  if (hasSockets && sockets === 0) heard.push('no WebSocket was used')
  return heard
}
console.log(JSON.stringify({ socket: await use(true), stream: await use(false) }))
process.exit()
