// A server that a peer needs ends with the process that has started it, also where that one is killed, and leaves
// nothing behind.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { findProgram } from './servers.ts'

/** A program that starts a server, says where it is, and is then busy for a minute. */
const STARTER = `
  import { listening, serve } from ${JSON.stringify(fileURLToPath(new URL('./servers.ts', import.meta.url)))}
  import { freePort } from ${JSON.stringify(fileURLToPath(new URL('./processes.ts', import.meta.url)))}
  const port = await freePort()
  let folder
  serve('node', made => {
    folder = made
    return ['-e', 'require("node:net").createServer().listen(' + port + ', "127.0.0.1")']
  })
  await listening(port)
  console.log(JSON.stringify({ port, folder }))
  setTimeout(() => {}, 60_000)`

const isThere = (port: number): Promise<boolean> =>
  new Promise(done => {
    const socket = connect(port, '127.0.0.1', () => done(true))
    socket.once('connect', () => socket.destroy())
    socket.once('error', () => done(false))
  })

test.skipIf(findProgram('node') === undefined || process.platform === 'win32').each(['SIGKILL', 'SIGINT'] as const)(
  'it ends with its starter: %s',
  async signal => {
    const child = execFile(process.execPath, ['--input-type=module', '-e', STARTER])
    const said = await new Promise<string>(done => child.stdout!.once('data', done))
    const { port, folder } = JSON.parse(said) as { port: number; folder: string }
    expect(await isThere(port)).toBe(true)
    expect(existsSync(folder)).toBe(true)
    child.kill(signal)
    while ((await isThere(port)) || existsSync(folder)) await new Promise(setImmediate)
  },
)
