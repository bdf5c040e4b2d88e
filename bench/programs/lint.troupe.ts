// Lints source files, with Troupe.
import { createSystem, offload } from '@troupe/actors'
import { finish, sourceFiles } from './program.ts'
import { lint, sumOf } from './source.work.ts'

export const check = offload(import.meta, 'check', lint)

const system = await createSystem()
finish(sumOf((await Promise.all(sourceFiles().map(file => system.run(check, file)))).flat()))
await system.close()
