// What gateways say of themselves: OpenAPI, with schemas of several libraries.
import { behavior, bytes, createSystem, event, type System, takes } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { Validator } from '@seriousme/openapi-schema-validator'
import * as v from 'valibot'
import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { routed } from '../fixtures/routers.ts'
import { opened } from './open.ts'

const rung = event<{ at: Date }>('rung')
const clock = behavior(import.meta, {
  name: 'described-clock',
  state: () => ({ zone: 'UTC' }),
  handlers: {
    set: takes(v.object({ zone: v.string() }), (ctx, { zone }) => void (ctx.state.zone = zone)),
    alarm: takes([z.int().min(0), z.string().optional()], (_ctx, minute) => minute, z.number()),
    face: takes(bytes(100), () => {}),
    zone: takes([], ctx => ctx.state.zone),
    free: (_ctx, any: string) => any,
  },
  options: { zone: { readonly: true } },
})

async function systemOf(): Promise<System> {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  return system
}
async function described(): Promise<Record<string, any>> {
  const system = await systemOf()
  const clocks = await system.spawn(routed(clock, 'clocks', [0]))
  const one = await system.spawn(clock)
  const calls = ['set', 'alarm', 'face'] as const
  const doors = {
    clocks: door(clocks, { calls, reads: ['zone'], events: { rung }, allow: anyone }),
    one: door(one, { calls: ['free'], allow: anyone, unchecked: true }),
  }
  const api = gateway(system, doors, { base: '/api' })
  const answer = await api.fetch(new Request('http://localhost/api/openapi.json'))
  return (await answer.json()) as Record<string, any>
}

test('it is valid', async () => {
  const validator = new Validator()
  expect(await validator.validate(await described())).toEqual({ valid: true })
  const shop = await (await opened(await systemOf())).fetch(new Request('http://localhost/openapi.json'))
  expect(await validator.validate((await shop.json()) as Record<string, any>)).toEqual({ valid: true })
})

test('zod and valibot say what they take, and a key is part of the path', async () => {
  const { paths } = await described()
  expect(Object.keys(paths)).toEqual(
    ['zone', 'set', 'alarm', 'face', 'rung'].map(name => `/api/clocks/{key}/${name}`).concat('/api/one/free'),
  )
  const bodyOf = (name: string) => paths[`/api/clocks/{key}/${name}`].post.requestBody?.content
  expect(bodyOf('set')['application/json'].schema).toMatchObject({
    properties: { zone: { type: 'string' } },
    required: ['zone'],
  })
  expect(bodyOf('alarm')['application/json'].schema).toMatchObject({
    type: 'array',
    prefixItems: [{ type: 'integer', minimum: 0 }, { type: 'string' }],
  })
  expect(Object.keys(bodyOf('face'))).toEqual(['application/octet-stream'])
  expect(bodyOf('zone')).toBeUndefined()
})
