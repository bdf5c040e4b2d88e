// Lints source files, with Piscina.
import { Piscina } from 'piscina'
import { cores, finish, sourceFiles } from './program.ts'
import { sumOf } from './source.work.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./source.work.ts'),
  name: 'lint',
  minThreads: cores,
  maxThreads: cores,
})
finish(sumOf((await Promise.all(sourceFiles().map(file => pool.run(file)))).flat()))
await pool.destroy()
