// Servers that peers need, as Debian has them: three processes of etcd, one of Redis, one of NATS. Found on the PATH,
// and left out where they are not.
//
// Invariants: they listen on 127.0.0.1 alone, keep what they write in a folder that is deleted, and sync it to disk
// before they answer. They end with the process that has started them, however that one ends: a shell waits for the end
// of a pipe that only that process holds.

import { spawn } from 'node:child_process'
import { accessSync, chownSync, constants, mkdtempSync, statSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from './processes.ts'

/** The file of a program, if it is there. */
export function findProgram(name: string): string | undefined {
  // Debian has some where only administrators look
  const directories = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin']
  const files = directories.map(directory => join(directory, process.platform === 'win32' ? `${name}.exe` : name))
  return files.find(file => {
    try {
      accessSync(file, constants.X_OK)
      return statSync(file).isFile()
    } catch {
      return false
    }
  })
}

/**
 * The arguments are the folder to delete, the signal that ends the server, and what to run. In a session of its own, so
 * that Ctrl-C reaches nobody but us.
 */
const UNTIL_WE_END = 'folder=$1; signal=$2; shift 2; "$@" & read -r _; kill -s "$signal" $!; wait $!; rm -rf "$folder"'

export interface ServeOptions {
  /** Replaces the environment. */
  readonly env?: Readonly<Record<string, string>>
  /** The user who owns the folder and runs the server. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined
  /** The signal that ends the server. */
  readonly signal?: 'KILL' | 'TERM'
}

/** Runs a program of the PATH, whose arguments may name a folder of its own, until this process ends. */
export function serve(name: string, args: (folder: string) => readonly string[]): void {
  const file = findProgram(name)
  if (file === undefined) throw new Error(`${name} is not on the PATH`)
  serveFile(file, args)
}

/** Like `serve`, for a program with a known path. Returns a function that ends it earlier. */
export function serveFile(
  file: string,
  args: (folder: string) => readonly string[],
  { env, user, signal = 'KILL' }: ServeOptions = {},
): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-bench-'))
  if (user) chownSync(folder, user.uid, user.gid)
  const shell = spawn('/bin/sh', ['-c', UNTIL_WE_END, 'sh', folder, signal, file, ...args(folder)], {
    ...user,
    env,
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
    cwd: folder,
  })
  shell.unref()
  return () => void shell.stdin.end()
}

/** Resolves when somebody listens there. */
export async function listening(port: number): Promise<void> {
  for (let left = 400; ; left--) {
    const isThere = await new Promise<boolean>(done => {
      const socket = connect(port, '127.0.0.1', () => done(true))
      socket.once('connect', () => socket.destroy())
      socket.once('error', () => done(false))
    })
    if (isThere) return
    if (left === 0) throw new Error(`a server that was started does not listen on port ${port}`)
    await sleep(50)
  }
}

/** Redis that syncs each write (`appendfsync always`), unless `overrides` says otherwise; gives its port. */
export async function redis(overrides?: Readonly<Record<string, string>>): Promise<number> {
  const port = await freePort()
  const settings = { port, bind: '127.0.0.1', appendonly: 'yes', appendfsync: 'always', save: '', ...overrides }
  serve('redis-server', folder => [...Object.entries({ ...settings, dir: folder }).flatMap(([key, value]) => [`--${key}`, String(value)])]) // prettier-ignore
  await listening(port)
  return port
}

/** NATS with JetStream, as it is by default; gives its address. */
export async function natsServer(): Promise<string> {
  const port = await freePort()
  serve('nats-server', folder => ['-a', '127.0.0.1', '-p', String(port), '-js', '-sd', folder])
  await listening(port)
  return `nats://127.0.0.1:${port}`
}

const MEMBERS = ['a', 'b', 'c']

/** Three members of one etcd, as they are by default; gives the addresses for clients. */
export async function etcd(): Promise<string[]> {
  const members: { name: string; clients: string; peers: string; port: number }[] = []
  for (const name of MEMBERS) {
    const [port, peer] = [await freePort(), await freePort()]
    members.push({ name, port, clients: `http://127.0.0.1:${port}`, peers: `http://127.0.0.1:${peer}` })
  }
  const cluster = members.map(({ name, peers }) => `${name}=${peers}`).join(',')
  for (const { name, clients, peers } of members) {
    serve('etcd', folder => [
      ...['--name', name, '--data-dir', folder, '--initial-cluster', cluster, '--initial-cluster-state', 'new'],
      ...['--listen-client-urls', clients, '--advertise-client-urls', clients],
      ...['--listen-peer-urls', peers, '--initial-advertise-peer-urls', peers],
    ])
  }
  await Promise.all(members.map(({ port }) => listening(port)))
  return members.map(({ clients }) => clients)
}
