// Parses source files, and searches their syntax trees on the main thread, with Piscina.
import { Piscina } from 'piscina'
import { cores, finish, sourceFiles } from './program.ts'
import { findingsIn, sumOf } from './source.work.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./source.work.ts'),
  name: 'treeOf',
  minThreads: cores,
  maxThreads: cores,
})
finish(sumOf((await Promise.all(sourceFiles().map(async file => findingsIn(await pool.run(file))))).flat()))
await pool.destroy()
