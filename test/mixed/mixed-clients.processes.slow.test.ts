// Pages stay open while their server is updated, or rolled back: the last release's client works with this gateway, and
// this client with the last release's gateway.
import { mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, expect, test } from 'vitest'
import { checkOut, missing, PREVIOUS, programs } from './releases.ts'
import { node, root } from '../harness/run.ts'

const folder = mkdtempSync(join(tmpdir(), 'troupe-clients-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

test.skipIf((await missing()) !== undefined).for(['gateway', 'client'])(
  "a browser client's feeds work in combination with the previous release's %s",
  async old => {
    const checkout = join(folder, old)
    const released = await checkOut(checkout, PREVIOUS)
    symlinkSync(realpathSync(join(root, 'packages/actors/node_modules/ws')), join(checkout, 'node_modules/ws'))
    const [page, server] = old === 'gateway' ? [programs, released] : [released, programs]
    const { stdout } = await node([join(server, 'feeds.ts'), pathToFileURL(join(page, 'page.ts')).href], { cwd: root })
    const heard = ['past', 1, 'new', 2, 'a', 'b']
    expect(JSON.parse(stdout)).toEqual({ socket: heard, stream: heard })
  },
)
