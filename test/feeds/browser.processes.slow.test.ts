// A sample of the search (search.ts) in Chromium, with the React hooks, real cookies and real connections.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem } from '@troupe/actors'
import { gateway, serve } from '@troupe/actors/http'
import { persistent, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { rolldown } from 'rolldown'
import { expect, onTestFinished, test } from 'vitest'
import { openBrowser } from '../harness/browser.ts'
import { doorsTo, room, user } from './room.ts'

const FEED_LIFETIME_MS = 2_000

async function bundle(): Promise<string> {
  const input = join(import.meta.dirname, 'react-main.ts')
  const define = { 'process.env.NODE_ENV': '"development"' }
  return (await (await rolldown({ input, logLevel: 'silent', transform: { define } })).generate()).output[0].code
}

test.for(['socket', 'stream'])('pages follow a ban, a renewed login and an ended one: %s', async transport => {
  const folder = mkdtempSync(join(tmpdir(), 'feeds-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const system = await createSystem({ threads: 0, store: sqlite(join(folder, 'store.sqlite')) })
  onTestFinished(() => system.close())
  system.on('log', () => {})
  const lobby = (await system.spawn(sharded(persistent(room)))).at('lobby')
  const tokens = new Set(['ann=1', 'bob=1', 'eve=1'])
  const identify = ({ headers }: Request) => {
    const cookie = headers.get('cookie') ?? ''
    if (!tokens.has(cookie)) throw new Error('jwt expired')
    return user(cookie.split('=')[0]!)
  }
  const script = await bundle()
  const fetch = ({ url }: Request): Response =>
    url.endsWith('.js')
      ? new Response(script, { headers: { 'content-type': 'text/javascript' } })
      : new Response('<body><script type="module" src="/page.js"></script>', {
          headers: { 'content-type': 'text/html' },
        })
  const api = gateway(system, doorsTo(lobby), { base: '/api', identify, feedLifetime: FEED_LIFETIME_MS })
  const server = await serve({ gateway: api, fetch }, 0)
  onTestFinished(() => server.close())
  const browser = await openBrowser()
  onTestFinished(() => browser.close())

  const open = async (name: string) => {
    const page = await browser.newPage()
    const logIn = (value: string) => page.context().addCookies([{ name, value, url: server.url }])
    const shows = (id: string, text: string | RegExp) =>
      expect.poll(() => page.textContent(`#${id}`)).toMatch(typeof text === 'string' ? new RegExp(`^${text}$`) : text)
    await logIn('1')
    await page.goto(`${server.url}/?${transport}`)
    await shows('greeting', `0 for ${name} open`)
    await shows('said', 'whole open')
    return { logIn, shows }
  }
  const [ann, bob, eve] = [await open('ann'), await open('bob'), await open('eve')]
  await lobby.ask.say(1)
  await bob.shows('heard', '1')

  // the ban is the first turn of an actor that knows no pages yet
  await Promise.all([lobby.stop(), lobby.ask.ban('bob'), lobby.ask.say(2), lobby.ask.set(2)])
  await bob.shows('said', '403')
  await bob.shows('secret', '403')
  await bob.shows('greeting', '2 for bob open')

  tokens.add('ann=2')
  await ann.logIn('2')
  for (const expired of ['ann=1', 'eve=1']) tokens.delete(expired)
  await eve.shows('secret', '401')
  await sleep(FEED_LIFETIME_MS)
  await lobby.ask.say(3)
  await lobby.ask.set(3)
  await ann.shows('secret', '3 open')
  await ann.shows('heard', /^1,(2,)?3$/)

  await eve.logIn('3')
  tokens.add('eve=3')
  await eve.shows('secret', '3 open')
})
