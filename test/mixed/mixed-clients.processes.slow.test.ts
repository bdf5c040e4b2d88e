// Pages stay open while their server is updated, or rolled back: the last release's client works with this gateway, and
// this client with the last release's gateway.
import { mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { checkOut, missing, PREVIOUS, programs, V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0 } from './releases.ts'
import { node, root } from '../harness/run.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-clients-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

test.skipIf((await missing()) !== undefined).for([
  { old: 'gateway', commit: PREVIOUS },
  { old: 'client', commit: PREVIOUS },
  { old: 'gateway', commit: V0_6_0 },
  { old: 'client', commit: V0_6_0 },
  { old: 'gateway', commit: V0_5_0 },
  { old: 'client', commit: V0_5_0 },
  { old: 'gateway', commit: V0_4_0 },
  { old: 'client', commit: V0_4_0 },
  { old: 'gateway', commit: V0_3_0 },
  { old: 'client', commit: V0_3_0 },
  { old: 'gateway', commit: V0_2_0 },
  { old: 'client', commit: V0_2_0 },
  { old: 'gateway', commit: V0_1_0 },
  { old: 'client', commit: V0_1_0 },
])('a page follows its feeds with the $old of $commit', async ({ old, commit }) => {
  const checkout = join(folder, old, commit)
  const released = await checkOut(checkout, commit)
  symlinkSync(realpathSync(join(root, 'packages/actors/node_modules/ws')), join(checkout, 'node_modules/ws'))
  const [page, server] = old === 'gateway' ? [programs, released] : [released, programs]
  const { stdout } = await node([join(server, 'feeds.ts'), pathToFileURL(join(page, 'page.ts')).href], { cwd: root })
  const heard = ['past', 1, 'new', 2, 'a', 'b']
  expect(JSON.parse(stdout)).toEqual({ socket: heard, stream: heard })
})
