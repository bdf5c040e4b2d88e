// Who can talk over a pipe, and what a dialer learns when nobody listens. On Linux, abstract sockets stand in for named
// pipes. test/outside runs nodes on the pipes of Wine.
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { PathPipes } from '../paths/pipes.ts'
import { PipeTransport } from './pipe.ts'
import { connectWithKey, serverWithKey } from './shared-key.ts'
import type { Listener } from './transport.ts'

const LIMITS = { connections: 8, unknown: 8, handshake: 30_000 }
const namespace = process.platform === 'win32' ? '\\\\.\\pipe\\' : '\0'
const WRONG_KEY = Buffer.alloc(32, 1)

describe.skipIf(process.platform === 'darwin')('pipes', () => {
  let folder: string
  let path: string
  let accepted: number
  const listeners: Listener[] = []
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'troupe-'))
    path = join(folder, 'sockets', 'a')
    accepted = 0
  })
  afterEach(async () => {
    for (const listener of listeners.splice(0)) await listener.close()
    rmSync(folder, { recursive: true })
  })

  const transportOf = (user: string): PipeTransport =>
    new PipeTransport({ keyFile: join(folder, user, 'key'), namespace })
  async function listen(): Promise<Listener> {
    const listener = await transportOf('ann').listen(
      `unix:${path}`,
      connection => (accepted++, connection.finish()),
      LIMITS,
    )
    listeners.push(listener)
    return listener
  }
  /** `opened`, or why not. */
  function dial(user = 'ann', address = `unix:${path}`): Promise<string> {
    return new Promise(done => {
      const connection = transportOf(user).connect(address, {
        opened: () => (connection.finish(), done('opened')),
        data: () => {},
        drained: () => {},
        ended: ({ reason }) => done(reason),
      })
    })
  }
  /** Leaves what a killed process leaves: the marker file, and no pipe. Returns the name that the pipe had. */
  async function listenAndDie(): Promise<string> {
    const listener = await listen()
    const name = readFileSync(path, 'latin1')
    await listener.close()
    writeFileSync(path, name)
    return name
  }

  test('a client without the key is not accepted, though it knows the name of the pipe', async () => {
    await listen()
    const target = { path: namespace + readFileSync(path, 'latin1') }
    await once(connectWithKey(WRONG_KEY, target), 'error')
    const plain = connect(target).on('error', () => {})
    await new Promise(done => plain.end('no TLS at all').resume().once('close', done))
    expect(accepted).toBe(0)
    expect(await dial('bob')).toBe('absent')
    expect(await dial()).toBe('opened')
    await expect.poll(() => accepted).toBe(1)
  })

  test('a server without the key is not trusted, though it has the name of the pipe', async () => {
    const target = { path: namespace + (await listenAndDie()) }
    for (const server of [serverWithKey(WRONG_KEY, {}, () => {}), createServer(socket => socket.resume().end())]) {
      await once(server.listen(target), 'listening')
      expect(await dial()).toMatch(/^(error|closed)$/)
      await once(server.close(), 'close')
    }
  })

  test('a node that was killed refuses, and is replaced; one that has closed is absent', async () => {
    await listenAndDie()
    expect(await dial()).toBe('refused')
    const listener = await listen()
    expect(await dial()).toBe('opened')
    await listener.close()
    expect(await dial()).toBe('absent')
    expect(readdirSync(join(folder, 'sockets'))).toEqual([])
  })

  test('of several that listen at once, one gets the path and keeps it', async () => {
    const results = await Promise.allSettled([listen(), listen(), listen()])
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
    await expect(listen()).rejects.toThrow(`${path} is in use: another process listens there`)
    expect(readdirSync(join(folder, 'sockets'))).toEqual(['a'])
    expect(await dial()).toBe('opened')
  })

  test('a node is reached after its file was cleaned away, and by a path in other case', async () => {
    await listen()
    rmSync(path)
    expect(await dial('ann', `unix:${path.toUpperCase()}`)).toBe('opened')
  })

  test('another file, or a folder, is left alone', async () => {
    mkdirSync(path, { recursive: true })
    await expect(listen()).rejects.toThrow(`${path} exists and is not a socket`)
    path = join(folder, 'notes')
    writeFileSync(path, 'kept')
    await expect(listen()).rejects.toThrow(`${path} exists and is not a socket`)
    expect(readFileSync(path, 'utf8')).toBe('kept')
    expect(await dial()).toBe('absent')
  })

  test('the key is closed to other users, and a damaged one is reported', async () => {
    await listen()
    const key = join(folder, 'ann', 'key')
    expect(readdirSync(join(folder, 'ann'))).toEqual(['key'])
    if (process.platform !== 'win32') expect(statSync(key).mode & 0o777).toBe(0o600)
    writeFileSync(key, '')
    await expect(listen()).rejects.toThrow(`${key}, is damaged: remove the file`)
  })

  test('threads of two nodes of one name have pipes of their own', async () => {
    const threads = [1, 2].map(() => new PathPipes(transportOf('ann'), path, 1))
    const addresses: (string | undefined)[] = []
    for (const thread of threads) addresses.push(await thread.listen(connection => connection.finish()))
    expect(addresses).toEqual([`unix:${path}~1`, expect.stringMatching(/a~1~[\da-f]{8}$/)])
    for (const address of addresses) expect(await dial('ann', address)).toBe('opened')
    for (const thread of threads) thread.close()
    expect(readdirSync(join(folder, 'sockets'))).toEqual([])
  })
})
