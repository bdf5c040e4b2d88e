// Where the sockets of threads are, and who may use them.
import { spawnSync } from 'node:child_process'
import { lstatSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MAX_SOCKET_PATH_BYTES } from '../net/socket-path.ts'
import { PathSockets } from './sockets.ts'

let folder: string
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'troupe-paths-'))))
afterEach(() => rmSync(folder, { recursive: true, force: true }))

test('a thread listens beside its node, for this user alone', async () => {
  const sockets = new PathSockets(join(folder, 'a.sock'), 1)
  expect(await sockets.listen(() => {})).toBe(`unix:${folder}/a.sock~1`)
  expect(statSync(`${folder}/a.sock~1`).mode & 0o777).toBe(0o600)
  sockets.close()
})

test('a thread takes no socket away from a node whose name ends in a number', async () => {
  const [threads, other] = [new PathSockets(join(folder, 'a'), 1), createServer(socket => socket.destroy())]
  await new Promise<void>(done => other.listen(join(folder, 'a.1'), done))
  await threads.listen(() => {})
  const met = new Promise(done => connect(join(folder, 'a.1'), () => done('met')).on('error', done))
  expect(await met).toBe('met')
  threads.close()
  other.close()
})

test('where the folder is deleted meanwhile nobody can connect, and nothing fails', async () => {
  const sockets = new PathSockets(join(folder, 'a.sock'), 1)
  const listening = sockets.listen(() => {})
  rmSync(folder, { recursive: true })
  expect(await listening).toBeUndefined()
  sockets.close()
})

test('it takes none away from a node of that name in another cluster, but that of one which has ended', async () => {
  const [first, second] = [new PathSockets(join(folder, 'a'), 1), new PathSockets(join(folder, 'a'), 1)]
  let met = 0
  const accept = (): void => void met++
  expect(await first.listen(accept)).toBe(`unix:${folder}/a~1`)
  expect(await second.listen(() => {})).toMatch(/a~1~[\da-f]{8}$/)
  second.close()
  await new Promise(done => connect(join(folder, 'a~1')).once('connect', done))
  await vi.waitFor(() => expect(met).toBeGreaterThan(0), 30_000)
  first.close()
  // as of a process that was killed
  const script = `require('node:net').createServer().listen(process.argv[1], () => process.kill(process.pid, 'SIGKILL'))`
  spawnSync(process.execPath, ['-e', script, join(folder, 'a~1')])
  expect(lstatSync(join(folder, 'a~1')).isSocket()).toBe(true)
  const third = new PathSockets(join(folder, 'a'), 1)
  expect(await third.listen(() => {})).toBe(`unix:${folder}/a~1`)
  third.close()
})

test('its folder is made for this user alone; where none can be, or its path is too long, nobody can connect', async () => {
  const sockets = new PathSockets(join(folder, 'troupe', 'shop', 'a'), 1)
  expect(await sockets.listen(() => {})).toMatch(/shop\/a~1$/)
  expect(statSync(join(folder, 'troupe')).mode & 0o777).toBe(0o700)
  sockets.close()
  writeFileSync(join(folder, 'file'), '')
  for (const path of ['file/a', 'x'.repeat(200)])
    expect(await new PathSockets(join(folder, path), 1).listen(() => {})).toBeUndefined()
})

test('threads can listen beside a node with the longest path, also for a second node of that name', async () => {
  const node = join(folder, 'n').padEnd(MAX_SOCKET_PATH_BYTES - 4, 'n')
  const all = [1, 1, 1_000].map(thread => new PathSockets(node, thread))
  const paths = new Set<string>()
  for (const sockets of all) paths.add((await sockets.listen(() => {}))!.slice('unix:'.length))
  expect([...paths].map(path => lstatSync(path).isSocket())).toEqual([true, true, true])
  for (const sockets of all) sockets.close()
})
