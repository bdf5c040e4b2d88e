import { serveStatic } from '@hono/node-server/serve-static'
import { createSystem } from '@troupe/actors'
import { dashboard } from '@troupe/actors/dashboard'
import { door, gateway, serve } from '@troupe/actors/http'
import { persistent, postgres } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { auth, backUpUsers } from './auth.ts'
import { cart } from './cart.ts'
import { checkout } from './checkout.ts'
import { env, isDevelopment } from './env.ts'
import { identify, user } from './user.ts'

// All processes with the same DATABASE_URL form a cluster. Without it, the state is in a file.
const system = await createSystem({
  ...(env.DATABASE_URL ? { store: postgres(env.DATABASE_URL), node: 'auto' } : { dataDir: 'data' }),
  onBackup: backUpUsers,
})
await system.spawn(sharded(checkout))
const carts = await system.spawn(sharded(persistent(cart)))

const ownCart = door(carts, {
  allow: user,
  key: user.key(({ id }) => id), // the session chooses the cart, so nobody can reach another's
  reads: ['contents', 'orders'],
  calls: ['add', 'remove', 'placeOrder'],
})
const feedLifetime = 15_000 // live data then checks its session again, so a logout ends it on every node
export const api = gateway(system, { cart: ownCart }, { base: '/api', identify, feedLifetime, proxies: env.PROXIES })

// Without a token, only this machine reaches the dashboard: npx troupe top
await dashboard(system, {
  actions: true,
  state: true,
  allowedHosts: [new URL(env.APP_URL).hostname],
  ...(env.DASHBOARD_TOKEN && { gateway: api, token: env.DASHBOARD_TOKEN }),
})

const app = new Hono<{ Bindings: { address: string } }>()
app.all('/auth/*', bodyLimit({ maxSize: 100_000 }), c => {
  c.req.raw.headers.set('x-forwarded-for', c.env.address) // the login limits attempts by this header
  return auth.handler(c.req.raw)
})
if (!isDevelopment) app.use(serveStatic({ root: 'dist' })) // in development, Vite serves the page

await serve({ gateway: api, fetch: app.fetch }, env.PORT, isDevelopment ? undefined : '0.0.0.0')
// On SIGTERM, /api/health.ready fails at once. The delay lets a load balancer notice that.
await system.leaveOnSignal({ delay: isDevelopment ? 0 : 5_000 })

console.log(`Shop:      ${env.APP_URL}`)
if (isDevelopment) console.log(`Dashboard: ${env.APP_URL}/api/dashboard/#token=${env.DASHBOARD_TOKEN}`)
