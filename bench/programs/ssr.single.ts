// Serves pages that React renders, without worker threads.
import { serve } from './ssr.server.ts'
import { render } from './ssr.work.ts'

await serve(render)
