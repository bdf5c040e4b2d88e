// Serves pages that React renders, with Troupe.
import { createSystem, offload } from '@troupe/actors'
import { serve } from './ssr.server.ts'
import { render } from './ssr.work.ts'

export const page = offload(import.meta, 'page', render)

const system = await createSystem()
await serve(products => system.run(page, products))
await system.close()
