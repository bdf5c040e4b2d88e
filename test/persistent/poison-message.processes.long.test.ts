// A stored message whose handler ends its thread or process, as an operator sees it.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type Inspector, type ViewResult } from '@troupe/actors/dashboard'
import { beforeEach, expect, test } from 'vitest'
import { forkForTest, type TestProcess } from '../harness/processes.ts'

const patient = { timeout: 60_000, interval: 250 }
const POISON = { group: 'parser', key: 'bad', name: 'crash' }

let dataDir: string
beforeEach(({ onTestFinished }) => {
  dataDir = mkdtempSync(join(tmpdir(), 'troupe-poison-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
})

function launch(threads: number, env: Record<string, string> = {}): TestProcess {
  return forkForTest(new URL('../fixtures/poison.ts', import.meta.url), [dataDir, threads], { env, quiet: true })
}
const inspectorOf = async (child: TestProcess): Promise<Inspector> => connect({ url: await child.next<string>() })
const call = (inspector: Inspector, key: string, handler: string, ...args: unknown[]) =>
  inspector.act('call', { target: { group: 'parser', key }, handler, args })
const failing = async (inspector: Inspector): Promise<string[]> =>
  (await inspector.view('messages', { only: 'failing' })).messages.map(({ name }) => name)

async function poison(inspector: Inspector): Promise<void> {
  await call(inspector, 'other', 'schedule', 'fail')
  await expect.poll(() => failing(inspector), patient).toEqual(['fail'])
  await call(inspector, 'bad', 'schedule', 'crash')
}
/** Poisons a program without threads, and waits until it has ended for that. */
async function crash(): Promise<void> {
  const child = launch(0)
  await poison(await inspectorOf(child))
  expect(await child.ended).toBe(70)
}

test('a message that ends its thread is listed as overdue, and is discarded with force while the node runs', async () => {
  const inspector = await inspectorOf(launch(1))
  await poison(inspector)
  const losses = async (): Promise<number> =>
    (await Array.fromAsync(inspector.logs({ follow: false }))).filter(({ text }) => /thread \d+ has ended/.test(text))
      .length
  await expect.poll(losses, patient).toBeGreaterThan(1)
  const overdue = async (): Promise<ViewResult<'messages'>['messages']> => {
    const { messages, at } = await inspector.view('messages')
    return messages.filter(({ tries, due }) => tries === 0 && due < at)
  }
  await expect.poll(overdue, patient).toMatchObject([POISON])
  // The thread that reads the store may be the one that ends.
  await expect
    .poll(
      () =>
        inspector
          .act('discard', { ...POISON, force: true })
          .catch(() => {})
          .then(overdue),
      patient,
    )
    .toEqual([])
  await expect.poll(async () => (await call(inspector, 'bad', 'count')).reply.text, patient).toMatch(/^\d+$/)
})

test(
  'a message that ends its process becomes a failing message, and its key serves again',
  { timeout: 300_000 },
  async () => {
    await crash()
    for (let start = 0; start < 5; start++) expect(await launch(0).ended).toBe(70)
    const inspector = await inspectorOf(launch(0))
    await expect.poll(() => failing(inspector), patient).toEqual(['crash', 'fail'])
    expect((await call(inspector, 'bad', 'count')).reply.text).toBe('1')
  },
)

test('with a handler that throws instead, it becomes a failing message', async () => {
  await crash()
  const inspector = await inspectorOf(launch(0, { MENDED: '1' }))
  await expect.poll(() => failing(inspector), patient).toEqual(['crash', 'fail'])
})
