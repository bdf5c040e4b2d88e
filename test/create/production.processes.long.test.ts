// A project that is created from the tarballs, built by the steps of its Dockerfile, and run alone and as a cluster.
// No Docker engine takes part: each stage is a folder, and the workspace's Node.js is that of the image.
import { randomBytes } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs'
import { request } from 'node:http'
import { join, matchesGlob, relative } from 'node:path'
import { afterAll, beforeAll, expect, inject, onTestFinished, test } from 'vitest'
import { freePort, hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { openBrowser } from '../harness/browser.ts'
import { usable } from '../harness/packed.ts'
import { forkForTest, type TestProcess } from '../harness/processes.ts'
import { node, run } from '../harness/run.ts'
import { Project, TIMEOUT_MS } from './project.ts'
import { describeShopPage } from './shop-page.ts'
import { add, expectReady, expectText, PATIENTLY, press, signUp, statusOf } from './shopper.ts'

const AUTH_SECRET: string = randomBytes(32).toString('hex')
const project = new Project()
const [buildStage, image] = [join(project.parent, 'build'), join(project.parent, 'image')]
let dockerfile = ''

afterAll(() => project[Symbol.dispose]())
beforeAll(async () => {
  const tarballs = usable(inject('packed')).tarballs.filter(file => /troupe-(actors|ring)-/.test(file))
  mkdirSync(join(project.folder, '.git'), { recursive: true })
  await project.run(`npx --yes ${tarballs.map(file => `--package '${file}'`).join(' ')} troupe create .`)
  await project.run('npm install --package-lock-only')
  dockerfile = project.read('Dockerfile')
  const [, first, second] = dockerfile.split(/^FROM .*/m)
  await runStage(first!, buildStage)
  await runStage(second!, image)
  for (const folder of [project.folder, buildStage]) rmSync(folder, { recursive: true })
}, TIMEOUT_MS)

async function runStage(steps: string, cwd: string): Promise<void> {
  const ignored = project.read('.dockerignore').trim().split('\n')
  const filter = (path: string): boolean => !ignored.some(glob => matchesGlob(relative(project.folder, path), glob))
  for (const [, instruction, rest = ''] of steps.matchAll(/^(COPY|RUN) (.*)/gm)) {
    if (instruction === 'RUN') {
      await run('sh', ['-c', rest], { cwd, timeout: TIMEOUT_MS, env: { npm_config_audit: 'false' } })
      continue
    }
    const sources = rest.split(' ').flatMap(word => (word.startsWith('--') ? [] : word.replace('/app/', '')))
    const target = sources.pop()!
    const from = rest.includes('--from=build') ? buildStage : project.folder
    for (const source of sources)
      cpSync(join(from, source), join(cwd, target === './' ? source : target), {
        recursive: true,
        verbatimSymlinks: true,
        filter,
      })
  }
}

/** The arguments that an instruction of the Dockerfile passes to `node`. */
const argumentsOf = (instruction: string): string[] =>
  (JSON.parse(new RegExp(`^${instruction} (.*)`, 'm').exec(dockerfile)![1]!) as string[]).slice(1)

async function startContainer(more: NodeJS.ProcessEnv): Promise<{ url: string; PORT: string; server: TestProcess }> {
  const PORT = String(await freePort())
  const url = `http://127.0.0.1:${PORT}`
  const env = { NODE_ENV: 'production', TEST: undefined, DATABASE_URL: undefined, APP_URL: url, PORT, AUTH_SECRET }
  const server = forkForTest(argumentsOf('CMD')[0]!, [], { cwd: image, env: { ...env, ...more }, quiet: true })
  return { url, PORT, server }
}

test.for([undefined, 'short', 'development-only-secret-for-signing-cookies'])(
  'the secret %s is refused',
  async secret => {
    const { server } = await startContainer({ AUTH_SECRET: secret, NODE_ENV: undefined })
    expect(await server.ended).toBe(1)
    expect(server.stderr).toContain('AUTH_SECRET')
  },
)

test('the image serves the shop from a file, shows no dashboard, and ends in order', async () => {
  expect(['node', 'vite', 'typescript'].filter(name => existsSync(join(image, 'node_modules', name)))).toEqual([])
  const { url, PORT, server } = await startContainer({})
  const checkHealth = (): Promise<unknown> => node(argumentsOf('HEALTHCHECK CMD'), { cwd: image, env: { PORT } })
  await expectReady(url)
  await checkHealth()
  await using browser = await openBrowser()
  await add(await signUp(browser, url, 'ann@example.com'), 'House Espresso')
  for (const path of ['api/dashboard/', 'data/users.sqlite', 'src/env.ts'])
    expect(await statusOf(`${url}/${path}`), path).toBe(404)
  server.signal('SIGTERM')
  expect(await server.ended).toBe(0)
  await expect(checkHealth()).rejects.toThrow('failed with 1')
})

test('without a proxy, each client address has its own rate limit for logins, whatever its forwarding headers claim', async () => {
  const { url } = await startContainer({})
  await expectReady(url)
  const logIn = (localAddress: string, more: object = {}): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': 'application/json', origin: url, ...more }
      request(`${url}/auth/sign-in/email`, { method: 'POST', localAddress, headers }, answer =>
        resolve(answer.resume().statusCode),
      )
        .on('error', reject)
        .end(JSON.stringify({ email: 'nobody@example.com', password: 'not the password' }))
    })
  await expect.poll(() => logIn('127.0.0.2')).toBe(429)
  expect(await logIn('127.0.0.3')).toBe(401)
  expect(await logIn('127.0.0.2', { 'x-forwarded-for': '203.0.113.7, 10.0.0.1' })).toBe(429)
})

describeShopPage(image)

test.skipIf(!hasPostgres)('nodes that start together share logins and carts, and outlive a kill', async () => {
  const database = await PostgresServer.start()
  onTestFinished(() => database.close())
  const env = { DATABASE_URL: database.url, DASHBOARD_TOKEN: randomBytes(16).toString('hex') }
  const [a, b, c] = await Promise.all([startContainer(env), startContainer(env), startContainer(env)])
  for (const { url } of [a, b, c]) await expectReady(url)

  await using browser = await openBrowser()
  const atA = await signUp(browser, a.url, 'ann@example.com')
  const atB = await atA.context().newPage() // cookies hold for all ports of a host
  await atB.goto(`${b.url}/api/dashboard/#token=${env.DASHBOARD_TOKEN}`)
  await expectText(atB, /3 of 3/)
  await atB.goto(b.url)
  await add(atA, 'House Espresso')
  await expectText(atB, '1 × House Espresso')
  await press(atA, 'Place order')
  await expectText(atB, 'Order 1')
  await a.server.kill()
  await expectText(atB, 'shipped')

  // An outage of the database is no logout.
  const statusAtC = async (): Promise<number> => (await atB.request.get(`${c.url}/api/cart/contents`)).status()
  await database.crash()
  expect(await statusAtC()).toBe(503)
  await database.restart()
  await expect.poll(statusAtC, PATIENTLY).toBe(200)
})
