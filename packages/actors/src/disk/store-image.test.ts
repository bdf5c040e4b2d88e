import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { writeWithin } from './copied-files.ts'
import { openStore } from './open-store.ts'
import { StoreImage } from './store-image.ts'

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'troupe-image-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

test('an image has all that was synced, without damage, while the store writes and removes files', async () => {
  const folder = temporaryFolder()
  const options = { segment: 4_096, reserve: 0 }
  const store = await openStore(join(folder, 'original'), options)
  let [synced, isDone] = [0, false]
  const write = async (): Promise<void> => {
    for (let slot = 1; !isDone; synced = slot++) {
      const snapshot = { slot, state: 'x'.repeat(500) }
      store.write('log', [{ do: 'snapshot', snapshot, first: slot + 1 }])
      await store.sync()
    }
  }
  const writing = write()
  await store.sync()
  for (let n = 0; n < 10; n++) {
    const before = synced
    const image = await StoreImage.of(join(folder, 'original'))
    for (const name of image.names) await writeWithin(folder, `${n}/${name}`, at => image.read(name, at, 3_000))
    await image.close()
    const copy = await openStore(join(folder, String(n)), options)
    expect(copy.read('log')?.snapshot?.slot).toBeGreaterThanOrEqual(before)
    expect(copy.takeDamage()).toEqual([])
    await copy.close()
  }
  isDone = true
  await writing
  await store.close()
})

test('a file is not written outside of the folder', async () => {
  const within = join(temporaryFolder(), 'backup')
  await expect(writeWithin(within, '../outside', () => new Uint8Array())).rejects.toThrow(/not a path within/)
})
