// A gateway over actors, for tests: each test file has one, on the loopback address.
import type { Ref, System } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, type GatewayOptions, serve } from '@troupe/actors/http'
import { afterAll, beforeAll } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { room, said, shop, user } from '../fixtures/doors.ts'

function doorsOf(one: Ref<typeof shop>, talk: Ref<typeof room>) {
  return {
    shop: door(one, {
      reads: ['left', 'secret', 'find', 'count', 'file', 'values', 'rows'],
      calls: ['take', 'put', 'make', 'boom', 'nothing', 'setFile', 'slow', 'upload'],
      allow: anyone,
    }),
    talk: door(talk, {
      reads: ['past', 'here', 'mine'],
      calls: ['say'],
      events: { said },
      enter: 'enter',
      allow: user,
    }),
    owner: door(talk, { calls: ['ban'], allow: user.if(({ name }) => name === 'ann') }),
  }
}
export type Api = ReturnType<typeof gateway<ReturnType<typeof doorsOf>>>
export interface Opened {
  readonly system: System
  readonly api: Api
  readonly url: string
}

const identify = (request: Request) => {
  const name = request.headers.get('authorization')
  return name === null ? undefined : user({ name })
}
export async function opened(system: System, options: GatewayOptions = {}): Promise<Api> {
  return gateway(system, doorsOf(await system.spawn(shop), await system.spawn(room)), { identify, ...options })
}
/** One for all tests of a file. */
export function open(options: GatewayOptions = {}): () => Opened {
  let all: Opened & { end(): Promise<void> }
  beforeAll(async () => {
    const system = await createTestSystem({ threads: 1 })
    for (const event of ['fault', 'log'] as const) system.on(event, () => {}) // what these tests want to see
    const api = await opened(system, { limits: { rate: 100_000 }, ...options })
    const server = await serve(api, 0)
    const end = async (): Promise<void> => {
      await server.close()
      await system.close()
    }
    all = { system, api, url: server.url, end }
  })
  afterAll(() => all.end())
  return () => all
}
export const as = (url: string, name: string) => client<Api>(url, { headers: () => ({ authorization: name }) })
export const json = (body: unknown, headers: Record<string, string> = {}): RequestInit => ({
  method: 'POST',
  body: JSON.stringify(body),
  headers: { 'content-type': 'application/json', ...headers },
})
