// Runs one mode of an application. In each mode, handlers must run on other threads, and Troupe must not warn. A server
// must also have its side effect once, and give handlers the settings of routes.
import assert from 'node:assert/strict'
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdtempDisposableSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { freePort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { run } from '../harness/run.ts'
import type { DevelopmentMode, Mode, MovedMode, ProductionMode, Project } from './project.ts'
import { Server } from './server.ts'

const RUN_TIMEOUT_MS = 600_000
/** The guide's `./data` has no project to lie in when the output has moved. */
const IN_OUTPUT = /data is in the build's output/
/** The projects that have been built. The next mode starts on that build. */
const built = new Set<Project>()

interface Settings {
  readonly route: unknown[]
  readonly handler: unknown[]
}

/** One run of a mode: its commands, their output, and the journal to which the application appends. */
class Trial {
  readonly project: Project
  readonly root: string
  readonly cwd: string
  /** An empty folder, out of reach of the project. */
  readonly elsewhere: string
  readonly #outputs: { readonly output: string }[] = []
  readonly #journal: string
  readonly #env: NodeJS.ProcessEnv

  constructor(project: Project, root: string, elsewhere: string) {
    this.project = project
    this.root = root
    this.cwd = join(root, project.folder ?? '.')
    this.elsewhere = elsewhere
    this.#journal = join(elsewhere, 'journal')
    this.#env = {
      PATH: `node_modules/.bin:${dirname(process.execPath)}:${process.env['PATH']}`,
      NODE_PATH: undefined,
      JOURNAL: this.#journal,
      NUXT_TELEMETRY_DISABLED: '1',
      NEXT_TELEMETRY_DISABLED: '1',
    }
    writeFileSync(this.#journal, '')
  }

  get output(): string {
    return this.#outputs.map(({ output }) => output).join('')
  }
  record(line: string): void {
    appendFileSync(this.#journal, `${line}\n`)
  }
  count(line: string): number {
    return readFileSync(this.#journal, 'utf8').split(`${line}\n`).length - 1
  }
  threadsOf(who: 'handler' | 'system'): Set<string> {
    return new Set(readFileSync(this.#journal, 'utf8').match(new RegExp(`(?<=^${who} on ).*`, 'gm')))
  }
  /** Resolves with the command's standard output. */
  async run(command: string): Promise<string> {
    const { stdout, stderr } = await run('sh', ['-c', command], {
      cwd: this.cwd,
      env: this.#env,
      timeout: RUN_TIMEOUT_MS,
    })
    this.#outputs.push({ output: `$ ${command}\n${stdout}${stderr}` })
    return stdout
  }
  async serve(command: string, cwd = this.cwd): Promise<Server> {
    const server = new Server(command, cwd, this.#env, await freePort())
    this.#outputs.push({ output: `$ ${command}\n` }, server)
    return server
  }
}

export async function check(project: Project, mode: Mode, root: string): Promise<void> {
  using elsewhere = mkdtempDisposableSync(join(tmpdir(), 'troupe-deployed-'))
  const trial = new Trial(project, root, elsewhere.path)
  rmSync(join(trial.cwd, 'data'), { recursive: true, force: true })
  try {
    if ('build' in mode && !built.has(project)) await build(trial, mode.build)
    if ('test' in mode) await trial.run(mode.test)
    else if ('develop' in mode) await checkDevelopment(trial, mode)
    else if ('output' in mode) await checkMoved(trial, mode)
    else await checkProduction(trial, mode)
    const [handlers, systems] = [trial.threadsOf('handler'), trial.threadsOf('system')]
    assert.ok(
      handlers.size > 0 && systems.size > 0 && handlers.isDisjointFrom(systems),
      'handlers must run on other threads',
    )
    const warnings = trial.output.match(/TroupeWarning.*/g) ?? []
    const isExpected = (warning: string): boolean => 'output' in mode && IN_OUTPUT.test(warning)
    const isComplete = !('output' in mode) || warnings.length > 0
    assert.ok(mode.warns?.test(trial.output) ?? (isComplete && warnings.every(isExpected)), 'the warnings are wrong')
  } catch (error) {
    throw new Error(`${String(error)}\n${trial.output}`, { cause: error })
  }
}

async function build(trial: Trial, command: string): Promise<void> {
  built.delete(trial.project)
  const { size } = trial.threadsOf('system')
  await trial.run(command)
  assert.equal(trial.threadsOf('system').size, size, 'a build must not start the system')
  built.add(trial.project)
}

async function checkDevelopment(trial: Trial, mode: DevelopmentMode): Promise<void> {
  const price = Object.keys(trial.project.files).find(path => path.endsWith('/price.ts'))!
  await using server = await trial.serve(mode.develop)
  const total = await checkRequests(trial, server)
  checkDataFolder(trial)

  using _env = edit(join(trial.cwd, '.env'), 'hello', 'goodbye')
  if (mode.watchesEnv) {
    await server.until('the new setting in a route', async () => {
      const answer = await server.request('/shop/settings')
      if (!answer?.startsWith('{"route":["goodbye"')) return false
      checkSettings(answer, 'goodbye')
      return true
    })
  }
  if ('src/locales/de.json' in trial.project.files) {
    using _locale = edit(join(trial.cwd, 'src/locales/de.json'), 'Hallo', 'Servus')
    await server.until('an edit of a file with a computed name', async () => {
      const answer = await server.request('/shop/settings')
      return answer?.match(/Servus/g)?.length === 2
    })
  }
  using _price = edit(join(trial.root, price), 'Tea = 3', 'Tea = 5')
  await server.until('the new price', async () => (await server.request(`/carts/${Date.now()}`)) === '5')
  checkSettings(await server.request('/shop/settings'), 'goodbye')
  assert.equal(await server.request('/carts/ann'), String(total + 5), 'the state must survive edits')
}

async function checkProduction(trial: Trial, mode: ProductionMode): Promise<void> {
  const cwd = join(trial.cwd, mode.from ?? '.')
  await using first = await trial.serve(mode.serve, cwd)
  const total = await checkRequests(trial, first)
  await checkStop(trial, first)
  assert.ok(first.output.includes(mode.closes ?? ''), `the server must print '${mode.closes}'`)

  await build(trial, mode.build)
  await using second = await trial.serve(mode.serve, cwd)
  await checkRestart(trial, second, total)
  checkDataFolder(trial)
}

async function checkMoved(trial: Trial, mode: MovedMode): Promise<void> {
  const cwd = join(trial.elsewhere, 'app')
  built.delete(trial.project)
  const megabytes = Number.parseInt(await trial.run(`mv ${mode.output} ${cwd} && du -sm ${cwd}`))
  assert.ok(megabytes <= mode.maxMegabytes, `the output has ${megabytes} MB, more than ${mode.maxMegabytes}`)
  if (JSON.stringify(trial.project.files).includes('usePeers')) checkPeersOfGateways(cwd)
  await using first = await trial.serve(mode.serve, cwd)
  const total = await checkRequests(trial, first)
  await checkStop(trial, first)

  await using second = await trial.serve(mode.serve, cwd)
  await checkRestart(trial, second, total)
}

/** A gateway does without these packages in silence, so this loads them as it does. */
function checkPeersOfGateways(output: string): void {
  const [entry] = globSync('**/node_modules/{,.pnpm/*/node_modules/}@troupe/actors/dist/http.js', { cwd: output })
  for (const name of ['ws', '@valibot/to-json-schema']) createRequire(realpathSync(join(output, entry!)))(name)
}

/** Resolves with the total of Ann's cart. */
async function checkRequests(trial: Trial, server: Server): Promise<number> {
  const { hasPage, refuses } = trial.project
  await server.until('an answer', async () => (await server.request('/carts/first')) !== undefined)
  assert.equal(await server.request('/carts/ann'), '3')
  if (refuses) assert.match(String(await server.request('/carts/ann/gold')), /"statusCode":404/)
  if (hasPage) assert.match(String(await server.request('/', 'GET')), /<output>6</)
  const total = hasPage ? 9 : 6
  assert.equal(await server.request('/carts/ann'), String(total))
  checkSettings(await server.request('/shop/settings'), 'hello')
  assert.equal(trial.count('invoices'), 1, 'the side effect must run once')
  return total
}

function checkSettings(answer: string | undefined, greeting: string): void {
  assert.ok(answer?.startsWith(`{"route":["${greeting}"`), `a route must see '${greeting}', but answers ${answer}`)
  const { route, handler } = JSON.parse(answer!) as Settings
  assert.ok(!route.includes(null), `a route must see each setting: ${answer}`)
  assert.deepEqual(handler, route, `a handler must see the settings of a route: ${answer}`)
}

/** The step ends a while after the journal has the line `SIGTERM`. */
async function checkStop(trial: Trial, server: Server): Promise<void> {
  assert.equal(await server.request('/shop/order'), '{"started":true}')
  await server.until('the step', () => trial.count('step started') > 0)
  trial.record('SIGTERM')
  await server.terminate()
  assert.equal(trial.count('step ended'), 1, 'the server must finish the running step')
}

async function checkRestart(trial: Trial, server: Server, total: number): Promise<void> {
  const reminders = trial.count('reminder')
  await server.until('a reminder without a first request', () => trial.count('reminder') > reminders)
  await server.until('an answer', async () => (await server.request('/carts/first')) !== undefined)
  assert.equal(await server.request('/carts/ann'), String(total + 3), 'the state must survive a restart')
  assert.equal(await server.request('/shop/result'), '{"result":"paid 40"}')
  assert.equal(trial.count('step started'), 1, 'the step must run once')
  assert.equal(trial.count('invoices'), 2, 'the side effect must run once for each start')
  await server.terminate()
}

function checkDataFolder({ cwd }: Trial): void {
  assert.ok(existsSync(join(cwd, 'data')), `'./data' must be in the application's folder`)
}

/** Disposing of the result undoes the edit. */
function edit(file: string, before: string, after: string): Disposable {
  const source = readFileSync(file, 'utf8')
  writeFileSync(file, source.replace(before, after))
  return { [Symbol.dispose]: () => writeFileSync(file, source) }
}
