// Serves pages that React renders, with Piscina.
import { Piscina } from 'piscina'
import { cores } from './program.ts'
import { serve } from './ssr.server.ts'

const pool = new Piscina({
  filename: import.meta.resolve('./ssr.work.ts'),
  name: 'render',
  minThreads: cores,
  maxThreads: cores,
})
await serve(products => pool.run(products))
await pool.destroy()
