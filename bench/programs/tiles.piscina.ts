// Blurs image tiles, with Piscina.
import { crc32 } from 'node:zlib'
import { move, Piscina } from 'piscina'
import { cores, each, finish, size } from './program.ts'
import { indexes, tileOf } from './tiles.work.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./tiles.piscina-worker.ts'),
  name: 'work',
  minThreads: cores,
  maxThreads: cores,
})
const sums: number[] = []
await each(indexes(size), 2 * cores, async index => (sums[index] = crc32(await pool.run(move(tileOf(index))))))
finish(crc32(sums.join()))
await pool.destroy()
