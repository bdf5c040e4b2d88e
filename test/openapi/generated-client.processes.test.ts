// The OpenAPI document as its users take it: openapi-typescript makes types of it, the compiler checks calls of
// openapi-fetch against them, and the gateway answers these calls.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { behavior, createSystem, takes } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import openapiTypescript, { astToString } from 'openapi-typescript'
import { expect, onTestFinished, test } from 'vitest'
import * as z from 'zod'

const Address = z.object({ city: z.string(), country: z.string().default('DE') }).meta({ id: 'Address' })
const Tree = z.object({
  name: z.string(),
  get children() {
    return z.array(Tree)
  },
})
const shop = behavior(import.meta, {
  name: 'described-shop',
  state: () => ({}),
  handlers: {
    tag: takes(z.array(z.string()), (_, tags) => tags, z.array(z.string())),
    pick: takes(z.union([z.string(), z.array(z.string())]), (_, what) => what),
    ship: takes(z.object({ to: Address }), (_, { to }) => to, Address),
    plant: takes(Tree, (_, tree) => tree.children.length, z.number()),
    order: takes([z.string(), z.int().default(1)], (ctx, name, count) => `${ctx.key}: ${count} ${name}`, z.string()),
    due: takes(z.date(), (_, date) => date, z.date()),
    double: takes(z.number(), (_, n) => 2 * n, z.number()),
  },
  options: { double: { readonly: true } },
})

const CALLS = `
import createClient from 'openapi-fetch'
import type { paths } from './schema.ts'

export async function run(fetch: (request: Request) => Promise<Response>) {
  const { GET, POST } = createClient<paths>({ baseUrl: 'http://localhost', fetch })
  const params = { path: { key: 'a b' } }
  const tags: string[] | undefined = (await POST('/api/shop/{key}/tag', { params, body: [['a', 'b']] })).data
  const city: string | undefined = (await POST('/api/shop/{key}/ship', { params, body: { to: { city: 'Ulm' } } })).data?.city
  // @ts-expect-error: this would be two arguments
  const issues = (await POST('/api/shop/{key}/tag', { params, body: ['a', 'b'] })).error?.code
  return [
    tags,
    city,
    issues,
    (await POST('/api/shop/{key}/pick', { params, body: [['a']] })).data,
    (await POST('/api/shop/{key}/plant', { params, body: { name: 'a', children: [{ name: 'b', children: [] }] } })).data,
    (await POST('/api/shop/{key}/order', { params, body: ['lamp'] })).data,
    (await POST('/api/shop/{key}/order', { params, body: ['lamps', 2] })).data,
    (await POST('/api/shop/{key}/due', { params, body: { $date: '2026-12-24T08:00:00.000Z' } })).data?.$date,
    (await GET('/api/shop/{key}/double', { params: { ...params, query: { args: '[4]' } } })).data,
  ]
}`

test('calls that fit the generated types work', async () => {
  const system = await createSystem({ threads: 0 })
  onTestFinished(() => system.close())
  const shops = await system.spawn(sharded(shop, { shards: 1 }))
  const calls = ['tag', 'pick', 'ship', 'plant', 'order', 'due'] as const
  const api = gateway(system, { shop: door(shops, { calls, reads: ['double'], allow: anyone }) }, { base: '/api' })

  const folder = mkdtempSync(join(import.meta.dirname, '.generated-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const types = await openapiTypescript(JSON.stringify(api.openapi()), { defaultNonNullable: false })
  writeFileSync(join(folder, 'schema.ts'), astToString(types))
  writeFileSync(join(folder, 'calls.ts'), CALLS)
  const compilerOptions = {
    strict: true,
    noEmit: true,
    module: 'nodenext',
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    types: [],
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  const compiler = join(import.meta.dirname, '../../node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [compiler, '-p', folder], { stdio: 'inherit' })

  const { run } = (await import(join(folder, 'calls.ts'))) as { run(this: void, fetch: unknown): Promise<unknown[]> }
  const replies = [
    ['a', 'b'],
    'Ulm',
    'invalid-arguments',
    ['a'],
    1,
    'a b: 1 lamp',
    'a b: 2 lamps',
    '2026-12-24T08:00:00.000Z',
    8,
  ]
  expect(await run(api.fetch)).toEqual(replies)
})
