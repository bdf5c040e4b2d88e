// Parses source files, and searches their syntax trees on the main thread, with Troupe.
import { createSystem, offload, asPlain } from '@troupe/actors'
import { finish, sourceFiles } from './program.ts'
import { findingsIn, sumOf, treeOf } from './source.work.ts'

export const parse = offload(import.meta, 'parse', (file: string) => asPlain(treeOf(file)))

const system = await createSystem()
finish(sumOf((await Promise.all(sourceFiles().map(async file => findingsIn(await system.run(parse, file))))).flat()))
await system.close()
