// The recipe for nginx, as docs/web/mounts.md has it, with a real nginx in front of a gateway.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, event, takes } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { routed } from '../fixtures/routers.ts'
import { callOverWebSocket, createApi, expectItWorks } from './mounted.ts'
import { json } from './open.ts'

// Debian has it where only administrators look
const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` }
const hasNginx = process.env['CI'] !== undefined || spawnSync('nginx', ['-v'], { env }).status === 0

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** Returns its URL. `edit` changes the recipe. */
async function startNginx(upstream: string, edit = (recipe: string): string => recipe): Promise<string> {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/web/mounts.md'), 'utf8')
  const port = await freePort()
  const recipe = /```nginx\n([^]*?)```/
    .exec(page)![1]!
    .replace('listen 80;', `listen 127.0.0.1:${port};`)
    .replace('127.0.0.1:3000', new URL(upstream).host)
  const folder = mkdtempSync(join(tmpdir(), 'troupe-nginx-'))
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  const http = `access_log off; gzip on; gzip_types *; ${paths.join(' ')}\n${edit(recipe)}`
  writeFileSync(join(folder, 'nginx.conf'), `daemon off; master_process off; pid pid; events {} http { ${http} }`)
  const nginx = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], { env, stdio: 'inherit' })
  const exited = once(nginx, 'exit')
  onTestFinished(async () => {
    nginx.kill('SIGKILL')
    await exited
    rmSync(folder, { recursive: true })
  })
  const url = `http://127.0.0.1:${port}`
  await expect.poll(async () => (await fetch(`${url}/api/openapi.json`)).status, { timeout: 20_000 }).toBe(200)
  return url
}

test('calls, files, feeds and WebSockets work behind nginx, and the caller keeps its address', async ({ skip }) => {
  skip(!hasNginx, 'nginx is not installed: apt-get install nginx-light')
  const { api } = await createApi({ proxies: 1 })
  const server = await serve(api, 0, '127.0.0.1')
  onTestFinished(() => server.close())
  const url = `${await startNginx(server.url)}/api`
  await expectItWorks(url)
  expect(await callOverWebSocket(url)).toBe(3)
  // identify makes the address the caller's name
  const callerOf = async (headers: Record<string, string>): Promise<string | null> =>
    (await fetch(`${url}/shop/make`, json([], headers))).headers.get('troupe-caller')
  expect(await callerOf({ 'x-forwarded-for': '203.0.113.1' })).toBe(await callerOf({}))
})

const named = event<string>('named')
export const note = behavior(import.meta, {
  name: 'proxied-note',
  state: () => ({}),
  handlers: {
    name: takes([], ctx => (named.emit(ctx, String(ctx.key)), String(ctx.key))),
    read: takes([], ctx => String(ctx.key)),
    slow: takes(z.number(), (_ctx, ms) => new Promise(done => setTimeout(done, ms, 'late'))),
  },
  options: { read: { readonly: true }, slow: { readonly: true } },
})
/** A gateway behind middleware that refuses the keys below `ann`. Returns its URL and its type. */
async function serveNotes() {
  const system = await createSystem({ threads: 0, askDeadline: 20_000 })
  onTestFinished(() => system.close())
  const notes = door(await system.spawn(routed(note, 'notes', [0])), {
    calls: ['name'],
    reads: ['read', 'slow'],
    events: { named },
    allow: anyone,
  })
  const api = gateway(
    system,
    { notes },
    { base: '/api', limits: { rate: Infinity, keys: Infinity, feeds: [500, 500] } },
  )
  const server = createHttpServer((request, response) =>
    request.url!.startsWith('/api/notes/ann/') ? response.writeHead(403).end() : api.node(request, response),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { api, upstream: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}
const normalizing = (recipe: string): string => recipe.replace('http://troupe;', 'http://troupe/api/;')

test('any key reaches its own actor through an nginx that normalizes paths', async ({ skip }) => {
  skip(!hasNginx, 'nginx is not installed: apt-get install nginx-light')
  const { api: _api, upstream } = await serveNotes()
  const url = `${await startNginx(upstream, normalizing)}/api`
  const parts = fc.constantFrom(...'/ // . .. %2F %2e % \\ ; ? # & + @ : a ü 😀 \0 \n'.split(' '), ' ')
  const random = fc.sample(
    fc.array(parts, { maxLength: 6 }).map(all => all.join('')),
    100,
  )
  const keys = new Set(['', '.', '..', '@', '@.', '/', 'a/', 'https://x/y', '../../a', 'a/'.repeat(1_200), ...random])
  for (const to of [url, `${upstream}/api`]) {
    const page = client<typeof _api>(to, { fetch })
    const reach = async (key: string): Promise<unknown[]> => {
      const actor = page.notes.at(key)
      const query = new URLSearchParams({ 'troupe-key': key })
      return await Promise.all([
        actor.ask.name(),
        fetch(`${to}/notes/read?${String(query)}`).then(response => response.json()),
        new Promise(problem => onTestFinished(actor.with({ problem }).live('read', problem))),
        new Promise(problem => onTestFinished(actor.with({ problem }).on('named', problem, { past: 1 }))),
      ])
    }
    expect(await Promise.all(Array.from(keys, reach))).toEqual(Array.from(keys, key => [key, key, key, key]))
  }
})

test('an actor key in the query is checked by the middleware of its canonical path, and an ambiguous key is refused', async ({
  skip,
}) => {
  skip(!hasNginx, 'nginx is not installed: apt-get install nginx-light')
  const url = `${await startNginx((await serveNotes()).upstream, normalizing)}/api/notes`
  const statusOf = async (path: string): Promise<number> =>
    (await fetch(url + path, json([], { prefer: 'wait=5, resumable' }))).status
  const guarded = [
    '/name?troupe-key=ann',
    '/name?troupe-key=ann%2Fx%2F..%2Fy',
    '//ann/name?troupe-key=%2Fann',
    '/name?x&troupe-key=%61nn',
  ]
  for (const path of guarded) expect(await statusOf(path), path).toBe(403)
  expect(await statusOf('/bob/name?troupe-key=ann')).toBe(400)
  // as the client of 0.8.0 sends them
  const old = ['/news/today/name', '/bob%40x/name', '/u%3A1/c/name', '/q8/9A%3D/name', '/https%3A//x/y/name']
  expect(await Promise.all(old.map(statusOf))).toEqual([200, 200, 200, 200, 400])
})

test('a feed behind a second nginx that buffers it reports that problem, and a merely slow feed does not', async ({
  skip,
}) => {
  skip(!hasNginx, 'nginx is not installed: apt-get install nginx-light')
  const { api: _api, upstream } = await serveNotes()
  const inner = await startNginx(upstream)
  const outer = await startNginx(inner, recipe => recipe.replace('proxy_http_version 1.1;', ''))
  const first = (url: string, ms: number): Promise<unknown> =>
    new Promise(problem =>
      onTestFinished(client<typeof _api>(`${url}/api`, { problem }).notes.at(url).live('slow', problem, ms)),
    )
  expect(await Promise.all([first(outer, 0), first(inner, 6_000)])).toMatchObject([{ code: 'buffered' }, 'late'])
})
