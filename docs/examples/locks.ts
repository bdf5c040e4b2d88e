// Goroutines on two threads share what is outside of any actor: a service that takes two calls at a time, and a file
// that each reads and then writes. A semaphore guards the service, and a mutex the file. For locks that survive the
// loss of a node, spawn `replicated(lockServer)` instead: nothing else changes.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem, goroutine, type Ref } from '@troupe/actors'
import { lockServer, type LockServer, mutex, semaphore } from '@troupe/lock'

export const sell = goroutine(import.meta, 'sell', async (ctx, locks: Ref<LockServer>, file: string, price: number) => {
  await semaphore(locks, 'payment service', 2).using(() => ctx.sleep(10))

  return await mutex(locks, file).using(async ({ signal, token }) => {
    // `signal` aborts if the lock is lost, as when its lease cannot be renewed
    const total = Number(await readFile(file, { encoding: 'utf8', signal })) + price
    await writeFile(file, `${total}`, { signal })
    return { token, total }
  })
})

const system = await createSystem({ threads: 2 })
const folder = await mkdtemp(join(tmpdir(), 'till-'))
const file = join(folder, 'total')
await writeFile(file, '0')

const locks = await system.spawn(lockServer)
const sales = await system.goAll(Array.from({ length: 10 }, () => sell(locks, file, 5)))

// Each holder has a greater fencing token than the one before. A database can use it to refuse a late write.
const byToken = sales.toSorted((a, b) => Number(a.token - b.token))
console.log('totals, by token:', byToken.map(({ total }) => total).join(' '))

await system.close()
await rm(folder, { recursive: true })

/* prints
totals, by token: 5 10 15 20 25 30 35 40 45 50
*/
