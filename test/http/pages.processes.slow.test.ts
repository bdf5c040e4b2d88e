// Pages in a real browser: two of them chat while the server is restarted and the room moves; and the demo's page shows
// what it should, on a desktop and on a phone. None of them has a build step: the gateway serves them its client.
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSystem, thread } from '@troupe/actors'
import { anyone, door, gateway, serve, type Server } from '@troupe/actors/http'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { openBrowser } from '../harness/browser.ts'
import { room, said } from '../fixtures/room.ts'
import { desk } from './network-actors.ts'
import { root } from '../harness/run.ts'
import { type ServedDemo, serveDemo } from '../demo/served-demo.ts'

let browser: Browser
beforeAll(async () => void (browser = await openBrowser()))
afterAll(() => browser.close())

const chat = `<!doctype html>
<form><input autofocus></form>
<ol></ol>
<output></output>
<script type="module">
  import { client } from '/api/client.js'
  const [input, list, output] = ['input', 'ol', 'output'].map(name => document.querySelector(name))
  const add = text => list.append(Object.assign(document.createElement('li'), { textContent: text }))
  const { room } = client('/api', { state: state => (output.textContent = state), problem: error => add('failed: ' + error) })
  room.on('said', add, { past: 100, missed: () => add('missed') })
  document.querySelector('form').onsubmit = event => {
    event.preventDefault()
    room.with({ deadline: 60_000 }).tell.say(input.value)
    input.value = ''
  }
</script>`

test('over HTTP/1.1, the upload of a stream fails unsent and says why, and that of a Blob works', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(desk)
  const api = gateway(system, { desk: door(ref, { calls: ['add'], allow: anyone }) }, { base: '/api' })
  const server = await serve({ gateway: api, fetch: () => new Response('page') }, 0)
  await using page = await browser.newPage()
  await page.goto(server.url)
  const upload = (file: string): Promise<unknown> =>
    page.evaluate(`import('/api/client.js')
      .then(({ client }) => client('/api').desk.ask.add(${file}, 'file'))
      .catch(({ code, ran, message }) => ({ code, ran, message }))`)
  const refusal = { code: 'invalid-call', ran: 'no', message: expect.stringContaining('HTTP/2') }
  expect(await upload("new Blob(['abc']).stream()")).toEqual(refusal)
  expect([await upload("new Blob(['abc'])"), await ref.ask.ran()]).toEqual([3, ['file']])
})

test('two pages chat while the room moves and the server is restarted, and nobody loses a line', async () => {
  const system = await createSystem({ threads: 2 })
  onTestFinished(() => system.close())
  const ref = await system.spawn(room, undefined, { on: thread(1) })
  const open = async (port = 0): Promise<Server> => {
    const options = { reads: ['lines'], calls: ['say'], events: { said }, allow: anyone, unchecked: true } as const
    const api = gateway(system, { room: door(ref, options) }, { base: '/api' })
    const html = { headers: { 'content-type': 'text/html' } }
    return await serve({ gateway: api, fetch: () => new Response(chat, html) }, port)
  }
  let server = await open()
  onTestFinished(() => server.close())

  const pages = await Promise.all(
    [0, 1].map(async () => {
      const page = await browser.newPage()
      await page.goto(server.url)
      return page
    }),
  )
  const [ann, bob] = pages as [Page, Page]
  const lines: string[] = []
  const say = async (page: Page, line: string): Promise<void> => {
    lines.push(line)
    await page.fill('input', line)
    await page.press('input', 'Enter')
  }
  const all = async (): Promise<void> => {
    for (const page of pages)
      await expect.poll(() => page.locator('li').allTextContents(), { timeout: 60_000 }).toEqual(lines)
  }
  await say(ann, 'hello')
  await all()
  await say(bob, 'hello ann')
  await all()

  const moving = ref.move(thread(2))
  await say(ann, 'we are moving')
  await moving
  await all()

  await server.close()
  for (const page of pages) await expect.poll(() => page.textContent('output')).toBe('waiting')
  lines.push('said by a program')
  await ref.ask.say('said by a program')
  await say(bob, 'is anybody there?') // sent once, when there is somebody
  server = await open(Number(new URL(server.url).port))
  await all()
  await say(ann, 'yes')
  await all()
  expect(await ref.ask.lines()).toEqual(lines)
})

/** What a command says, to its end or until that is enough. */
async function saidBy(command: string, enough?: RegExp): Promise<string> {
  const child = spawn('sh', ['-c', `exec ${command}`], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void child.kill())
  let said = ''
  for await (const text of child.stdout.setEncoding('utf8')) {
    said += text
    if (enough?.test(said)) return said
  }
  if (enough !== undefined) throw new Error(`${command} ended, and has said only:\n${said}`)
  return said
}

describe('pnpm demo --serve', () => {
  let demo: ServedDemo
  let url: string
  beforeAll(async () => {
    demo = await serveDemo('--nodes', '1', '--threads', '1', '--rate', '25')
    url = demo.url
  })
  afterAll(() => demo[Symbol.asyncDispose]())

  test.for([
    ['a desktop', 1280, 8],
    ['a phone', 390, 8],
  ] as const)('its page fits %s, and shows the airports live', async ([, width, rows]) => {
    const page = await browser.newPage({ viewport: { width, height: 800 } })
    const errors: string[] = []
    page.on('pageerror', error => errors.push(String(error)))
    page.on('console', message => errors.push(message.text()))
    await page.goto(url)
    const visible = page.locator('#rows tr').filter({ visible: true })
    await expect.poll(() => visible.count(), { timeout: 60_000 }).toBe(rows)
    expect(await visible.first().textContent()).toMatch(/^[A-Z]{3}.+node-1 · 1$/)
    await expect.poll(() => page.locator('#airports .mark').count()).toBeGreaterThan(100)
    expect(await page.textContent('#state')).toBe('Live')
    const landed = await page.textContent('#landed')
    await expect.poll(() => page.textContent('#landed')).not.toBe(landed)
    const tooWide = `[...document.querySelectorAll('body *')].filter(one => one.getBoundingClientRect().right > innerWidth).length`
    expect(await page.evaluate(tooWide)).toBe(0)
    expect(errors).toEqual([])
    await page.close()
  })

  test('what apps/demo/README.md says to type prints what it says', async () => {
    const [, block] = /```sh\n(curl [^`]*)```/.exec(readFileSync(join(root, 'apps/demo/README.md'), 'utf8'))!
    const said: string[] = []
    // feeds have no end
    const figure = String.raw`data: \{"departed":\d+,.*\n\n`
    const enough = [undefined, undefined, new RegExp(`^${figure}${figure}`), undefined, /^id: .*\n/]
    for (const [at, line] of block!.trim().split('\n').entries()) {
      const command = line.replaceAll('http://localhost:3000', url).replaceAll('localhost:3000', new URL(url).host)
      said.push(await saidBy(`${command} --silent --show-error --no-buffer`, enough[at]))
    }
    const [figures, cluster, , grown] = said
    expect(JSON.parse(figures!)).toMatchObject({ departed: expect.any(Number) as number })
    expect(JSON.parse(cluster!)).toEqual({ nodes: ['node-1'], most: 4, changing: false })
    expect(grown).toBe('')
  })
  test('nodes come and go as one wants on the page, and airports move there and back', async () => {
    const page = await browser.newPage()
    await page.goto(url)
    const nodes = page.locator('#nodes li[data-node]')
    const airports = (name: string) => page.locator(`#airports .mark[data-node=${name}]`).count()
    const long = { timeout: 60_000 }
    // the line before has added one
    await expect.poll(() => airports('node-2'), long).toBeGreaterThan(0)
    await page.click('#shrink', long)
    await expect.poll(() => page.textContent('#log li'), long).toMatch(/^Removed node-2\. \d+ airports moved/)
    await expect.poll(() => nodes.count(), long).toBe(1)
    expect(await airports('node-2')).toBe(0)
    await page.click('#grow', long)
    await expect.poll(() => airports('node-2'), long).toBeGreaterThan(0)
    await expect.poll(() => page.textContent('#log li'), long).toMatch(/^Added node-2\. \d+ airports moved/)
    await page.close()
  })

  test('Ctrl-C ends it, and all that it has started', async () => {
    expect(await demo.interrupt()).toMatchObject({ code: 0, stderr: '', left: [] })
  })
})
