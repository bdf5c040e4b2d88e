// That a process suffers what it is told to, and nothing of it any more once it is over.
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { type Injected, preload, WELL } from './injected.ts'

/**
 * Says which of its messages came back, what became of a sync, and how wrong its clock is, whenever it is asked to do
 * all that.
 */
const THREAD = `
import fs from 'node:fs'
import net from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'
const { folder, began } = workerData
const file = fs.openSync(folder + '/file', 'w')
const sockets = ['near', 'far'].map(name => {
  const socket = net.connect({ path: folder + '/' + name + '.sock' })
  socket.on('data', bytes => parentPort.postMessage({ [name]: String(bytes) }))
  return socket
})
parentPort.on('message', text => {
  sockets[1].write(text)
  fs.fdatasync(file, error => {
    const days = Math.round((Date.now() - began) / 86_400_000)
    parentPort.postMessage({ sync: error?.code ?? 'done', days })
    sockets[0].write(text)
  })
})`

test('a link is cut and delivers late, a disk fails, a clock jumps, and all is well again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-injected-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 20 }))
  const order = (what: Partial<Injected>): void => {
    writeFileSync(join(folder, 'new'), JSON.stringify({ ...WELL, ...what }))
    renameSync(join(folder, 'new'), join(folder, 'orders'))
  }
  for (const name of ['near', 'far']) {
    const server = createServer(socket => socket.pipe(socket))
    onTestFinished(() => void server.close())
    await new Promise<void>(done => server.listen(join(folder, `${name}.sock`), done))
  }
  order({})
  const execArgv = ['--import', preload(join(folder, 'orders'))]
  const program = new URL(`data:text/javascript,${encodeURIComponent(THREAD)}`) // with `eval` nothing would be preloaded
  const worker = new Worker(program, { execArgv, workerData: { folder, began: Date.now() } })
  onTestFinished(() => void worker.terminate())
  const heard: Record<string, unknown>[] = []
  let more = (): void => {}
  worker.on('message', (news: Record<string, unknown>) => {
    heard.push(news)
    more()
  })
  /** What it says until this is among it. */
  const until = async (isLast: (news: Record<string, unknown>) => boolean): Promise<Record<string, unknown>> => {
    while (!heard.some(isLast)) await new Promise<void>(done => (more = done))
    return Object.assign({}, ...heard.splice(0)) as Record<string, unknown>
  }

  worker.postMessage('a')
  await until(({ near }) => near === 'a')
  order({ cut: ['far'], disk: 'unsynced', clock: 3 * 86_400_000 })
  // it looks at its orders every now and then
  for (let days: unknown = 0; days !== 3; { days } = await until(({ near }) => near === 'b')) worker.postMessage('b')
  worker.postMessage('c')
  expect(await until(({ near }) => near === 'c')).toEqual({ near: 'c', sync: 'EIO', days: 3 })
  order({})
  expect(await until(({ far }) => String(far).endsWith('c'))).toEqual({ far: expect.stringMatching(/^b*c$/) })
  worker.postMessage('d')
  expect(await until(({ near }) => near === 'd')).toMatchObject({ sync: 'done', days: 0 })
})
