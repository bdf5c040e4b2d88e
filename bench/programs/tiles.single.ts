// Blurs image tiles, without worker threads.
import { crc32 } from 'node:zlib'
import { finish, size } from './program.ts'
import { blur, indexes, tileOf } from './tiles.work.ts'

finish(crc32(Array.from(indexes(size), index => crc32(blur(tileOf(index)))).join()))
