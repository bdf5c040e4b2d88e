// Blurs image tiles, with Troupe.
import { crc32 } from 'node:zlib'
import { createSystem, moved, offload } from '@troupe/actors'
import { cores, each, finish, size } from './program.ts'
import { blur, indexes, tileOf } from './tiles.work.ts'

export const soften = offload(import.meta, 'soften', (tile: Uint8Array) => moved(blur(tile)))

const system = await createSystem()
const sums: number[] = []
await each(
  indexes(size),
  2 * cores,
  async index => (sums[index] = crc32(await system.run(soften, moved(tileOf(index))))),
)
finish(crc32(sums.join()))
await system.close()
