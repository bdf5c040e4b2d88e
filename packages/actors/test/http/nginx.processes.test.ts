// The recipe for nginx, as docs/web/mounts.md has it, with a real nginx in front of a gateway.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { serve } from '@troupe/actors/http'
import { expect, onTestFinished, test } from 'vitest'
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

/** Returns its URL. */
async function startNginx(upstream: string): Promise<string> {
  const page = readFileSync(join(import.meta.dirname, '../../../../docs/web/mounts.md'), 'utf8')
  const port = await freePort()
  const recipe = /```nginx\n([^]*?)```/
    .exec(page)![1]!
    .replace('listen 80;', `listen 127.0.0.1:${port};`)
    .replace('127.0.0.1:3000', new URL(upstream).host)
  const folder = mkdtempSync(join(tmpdir(), 'troupe-nginx-'))
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  const http = `access_log off; gzip on; gzip_types *; ${paths.join(' ')}\n${recipe}`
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
