// A shared system inside a server: its start, its end, its data folder, and the loggers of its threads. The servers
// here handle SIGTERM as the frameworks do. test/applications runs the frameworks themselves.
import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, symlinkSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { forkForTest, type TestProcess } from '../../../../test/harness/processes.ts'
import { root } from '../../../../test/harness/run.ts'
import { hasPostgres, PostgresServer } from '../fixtures/postgres-server.ts'
import { defining, project, runIn } from './project.ts'

const SHOP = {
  'order.js': `import { appendFileSync } from 'node:fs'
    import { setTimeout as sleep } from 'node:timers/promises'
    import { workflow } from '@troupe/actors/persistent'
    export const order = workflow(import.meta, {
      name: 'order',
      run: ctx => ctx.step('charge', async () => {
        console.log('charging')
        await sleep(1_000)
        appendFileSync('charges', 'charged')
      }),
    })`,
  'system.js': `TROUPE\nimport { order } from './order.js'\n${defining('cart', `'tea'`)}
    export const actors = sharedSystem(import.meta, { threads: 1, dataDir: './data' }, async system => ({
      orders: await system.spawn(sharded(order)),
      cart: await system.spawn(cart),
    }))`,
}

/** Its one request starts the workflow, and asks an actor only after the signal. */
const server = (start: string, onSignal: string): string => `import { createServer } from 'node:http'
  import { setTimeout as sleep } from 'node:timers/promises'
  import { actors } from './system.js'
  const server = createServer(async (_, response) => {
    const { orders, cart } = await actors()
    await orders.at('1').ask.start()
    while (server.listening) await sleep(10)
    await sleep(100)
    response.end(await cart.ask.get())
  })
  ${start}
  ${onSignal && `process.once('SIGTERM', ${onSignal})`}
  server.listen(0, '127.0.0.1', () => console.log(server.address().port))`

async function stopDuringStep(source: string): Promise<{ child: TestProcess; code: unknown }> {
  const cwd = project({ ...SHOP, 'main.js': source })
  const child = forkForTest(join(cwd, 'main.js'), [], { cwd })
  const [port] = await child.printed()
  const answer = fetch(`http://127.0.0.1:${port}`).then(response => response.text())
  await child.printed(2)
  child.signal('SIGTERM')
  expect(await answer).toBe('tea')
  const code = await Promise.race([child.ended, sleep(20_000, 'it waits for the deadline', { ref: false })])
  expect([readFileSync(join(cwd, 'charges'), 'utf8'), child.stderr]).toEqual(['charged', ''])
  return { child, code }
}

describe('on SIGTERM, the request and the step finish, and the process ends', () => {
  const START = 'await actors.start()'
  const SECOND = `await (await import('@troupe/actors')).sharedSystem(import.meta, { threads: 0 }, () => {})`
  const lateAsk = `await sleep(300); console.log(await (await actors()).cart.ask.get())`

  test.each([
    ['has no listener', START, '', 0, []],
    ['has no listener, and a timer', `${START}; setInterval(() => {}, 1_000)`, '', 0, []],
    ['closes, and runs out', START, `() => server.close(error => error && console.log(error))`, 0, []],
    ['exits at once', START, '() => process.exit(0)', 0, []],
    ['closes the system itself', START, '() => server.close(() => actors.close())', 0, []],
    [
      'closes the system itself, and a timer still asks for it',
      `${START}; let count = 0; const systems = new Set()
      const timer = setInterval(() => actors().then(one => systems.add(one), () => ++count > 20 && clearInterval(timer)), 10)
      process.on('exit', () => console.log(systems.size))`,
      '() => server.close(() => actors.close())',
      0,
      ['1'],
    ],
    ['has a second system, and a timer', `${START}; ${SECOND}.start(); setInterval(() => {}, 1_000)`, '', 0, []],
    ['has a second system, without start()', `${SECOND}()`, '() => server.close()', 0, []],
    ['cleans up for long', START, `() => server.close(() => setTimeout(console.log, 2_000, 'clean'))`, 0, ['clean']],
    [
      'calls actors after its requests, and exits, as Next.js does',
      `process.title = 'next-server'; ${START}`,
      `() => server.close(async () => { await sleep(1_000); ${lateAsk}; process.exit(143) })`,
      143,
      ['tea'],
    ],
    ['closes, without start()', '', '() => server.close()', 0, []],
    ['closes and calls unref(), without start()', '', '() => server.close().unref()', 0, []],
    [
      'closes and goes on, without start()',
      '',
      `() => server.close(async () => { ${`${lateAsk};`.repeat(3)} })`,
      0,
      ['tea', 'tea', 'tea'],
    ],
  ])('if the server %s', async (_, start, onSignal, exitCode, lines) => {
    const { child, code } = await stopDuringStep(server(start, onSignal))
    expect([code, child.lines.slice(2)]).toEqual([exitCode, lines])
  })
})

test.each([
  ['ends', 'sleep(300)', 0, /^$/],
  ['hangs', 'new Promise(() => {})', 1, /waiting for the set-up has failed: it took over/],
])('a SIGTERM during a set-up that %s lets the running step finish', async (_, rest, code, stderr) => {
  const cwd = project({
    ...SHOP,
    'main.js': `TROUPE\nimport { createServer } from 'node:http'\nimport { setTimeout as sleep } from 'node:timers/promises'
      import { order } from './order.js'
      const server = createServer()
      await sharedSystem(import.meta, { threads: 1, dataDir: './data' }, async system => {
        const orders = await system.spawn(sharded(order))
        await Promise.all([new Promise(done => process.once('SIGTERM', done)), orders.at('1').ask.start()])
        await ${rest}
        await orders.at('1').ask.status()
      }).start({ deadline: 10_000, after: () => console.log(server.listening) })
      server.listen(0, '127.0.0.1')`,
  })
  const child = forkForTest(join(cwd, 'main.js'), [], { cwd, quiet: true })
  await child.printed()
  child.signal('SIGTERM')
  expect([await child.ended, child.lines, child.stderr]).toEqual([
    code,
    ['charging', 'false'],
    expect.stringMatching(stderr),
  ])
  expect(readFileSync(join(cwd, 'charges'), 'utf8')).toBe('charged')
})

test('a call that waits for the previous close starts no system after a signal', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport { setTimeout as sleep } from 'node:timers/promises'
      const stopping = () => (process.kill(process.pid, 'SIGTERM'), sleep(1_000))
      const slow = behavior(import.meta, { name: 'slow', state: () => 0, handlers: {}, stopping })
      const actors = sharedSystem(import.meta, { threads: 0 }, system => (console.log('set-up'), system.spawn(slow)))
      await actors.start({ after: () => sleep(1_000) })
      void actors.close()
      await actors().catch(error => console.log(error.name))`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'set-up\nSystemClosed', stderr: '' })
})

test('a start whose probes fail leaves nothing running, and the next call tries again', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport { once } from 'node:events'\nimport { createServer } from 'node:net'
      const taken = createServer().listen(0, '127.0.0.1')
      await once(taken, 'listening')
      const probes = { port: taken.address().port, host: '127.0.0.1' }
      const isReady = () => fetch('http://127.0.0.1:' + probes.port + '/ready').then(({ ok }) => ok, () => false)
      const systems = []
      const actors = sharedSystem(import.meta, { threads: 0 }, async system => {
        if (systems.push(system) > 1) console.log(await isReady())
      })
      await actors.start({ probes }).catch(error => console.log(error.code, systems[0].health().leaving))
      await once(taken.close(), 'close')
      await actors()
      console.log(await isReady())
      await actors.close()`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'EADDRINUSE true\nfalse\ntrue', stderr: '' })
})

test.each([
  ['its first use closes by itself', 'await actors()', ''],
  ['start() keeps it running', 'await actors.start()', 'alive'],
  ['start() keeps it running after a first use', 'await actors(); await actors.start()', 'alive'],
  [
    'the close of its own probes does not end the next system',
    `await actors.start({ probes: { port: 0, host: '127.0.0.1' } }); await actors.close(); await actors()`,
    'alive',
  ],
])('if the server has closed before the system starts, %s', async (_, start, stdout) => {
  const cwd = project({
    'main.js': `TROUPE\nimport { createServer } from 'node:http'
      const actors = sharedSystem(import.meta, { threads: 0 }, () => {})
      const server = createServer().listen(0, '127.0.0.1', () => server.close(async () => {
        ${start}
        setTimeout(() => (console.log('alive'), process.exit()), 3_000).unref()
      }))`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout, stderr: '' })
})

test('a worker of node:cluster that has no connection closes its server before its system', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport cluster from 'node:cluster'\nimport { createServer } from 'node:http'
      if (cluster.isPrimary) cluster.fork().on('listening', function () { this.process.kill('SIGTERM') })
      else {
        const server = createServer()
        await sharedSystem(import.meta, { threads: 0 }, () => {}).start({ after: () => console.log(server.listening) })
        server.listen(0, '127.0.0.1')
      }`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'false', stderr: '' })
})

test.each([
  ['before', 'on'],
  ['after', 'once'],
])('during the delay, a server that listens for the signal %s the start goes on serving', async (when, method) => {
  const start = `await sharedSystem(import.meta, { threads: 0 }, () => {}).start({ delay: 1_000 })`
  const listen = `process.${method}('SIGTERM', signal => server.close(() => console.log(signal, requests > 2)))`
  const cwd = project({
    'main.js': `TROUPE\nimport { createServer } from 'node:http'
      let requests = 0
      const server = createServer((_, response) => response.end(String(++requests))).listen(0, '127.0.0.1')
      const removed = () => console.log('removed')
      process.on('SIGTERM', removed).once('SIGTERM', removed)
      ${when === 'before' ? `${listen}; ${start}` : `${start}; ${listen}`}
      const url = 'http://127.0.0.1:' + (await new Promise(done => setImmediate(() => done(server.address().port))))
      const isServed = () => fetch(url).then(response => response.text(), () => false)
      await isServed()
      process.off('SIGTERM', removed).off('SIGTERM', removed)
      process.kill(process.pid, 'SIGTERM')
      while (await isServed());`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'SIGTERM true', stderr: '' })
})

test.each([
  ['reads its input', `process.stdin.resume()`, `process.stdin.destroy()`],
  ['serves a Unix socket', `const other = createNetServer().listen('socket')`, `other.close()`],
])('a system outlives a closed server while its program %s', async (_, start, end) => {
  const cwd = project({
    'main.js': `TROUPE\nimport { createServer } from 'node:http'\nimport { createServer as createNetServer } from 'node:net'
      ${defining('cart', `'tea'`)}
      const cartRef = await sharedSystem(import.meta, { threads: 0 }, system => system.spawn(cart))()
      ${start}
      const server = createServer().listen(0, '127.0.0.1', () => server.close())
      setTimeout(async () => { console.log(await cartRef.ask.get()); ${end} }, 1_500).unref()`,
  })
  const child = spawn(process.execPath, ['main.js'], { cwd, stdio: ['pipe', 'pipe', 'inherit'] })
  expect(await text(child.stdout)).toBe('tea\n')
})

test.skipIf(!hasPostgres)('a closed server ends although its system has connections to PostgreSQL', async () => {
  const database = await PostgresServer.start()
  onTestFinished(() => database.close())
  const cwd = project({
    'main.js': `TROUPE\nimport { createServer } from 'node:http'\nimport { persistent, postgres } from '@troupe/actors/persistent'
      ${defining('cart', `'tea'`)}
      const options = { threads: 0, store: postgres('${await database.createDatabase()}') }
      const carts = await sharedSystem(import.meta, options, system => system.spawn(sharded(persistent(cart))))()
      console.log(await carts.at('ann').ask.get())
      const server = createServer().listen(0, '127.0.0.1', () => server.close())`,
  })
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'tea', stderr: '' })
})

test('start() does nothing in the build of a plugin', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport { troupe } from '@troupe/actors/vite'
      import { resolveConfig } from 'vite'
      await resolveConfig({ plugins: [troupe()] }, process.argv[2])
      const actors = sharedSystem(import.meta, { threads: 0 }, () => console.log('started'))
      await actors.start()
      await actors.close()`,
  })
  expect((await runIn(cwd, 'main.js', 'build')).stdout).toBe('')
  expect((await runIn(cwd, 'main.js', 'serve')).stdout).toBe('started')
})

test.each(['close', 'upgrade'])(
  'the buffered logs of handlers and offloaded functions are written at a %s',
  async end => {
    const logging = `TROUPE\nimport { createWriteStream } from 'node:fs'\nimport { isMainThread } from 'node:worker_threads'\nimport pino from 'pino'
    const logger = pino(pino.destination({ dest: 'pino.log', sync: false, minLength: 4096 }))
    const stream = createWriteStream('stream.log', { flags: 'a' })
    const transport = pino.transport({ target: 'pino/file', options: { destination: 'transport.log', minLength: 4096 } })
    await new Promise(done => transport.once('ready', done))
    process.on('beforeExit', () => isMainThread || console.error('beforeExit'))
    const log = text => void (logger.child({}).info(text), pino(transport).info(text), stream.write(text))
    export const job = offload(import.meta, 'job', () => log('job'))
    ${defining('cart', `log('handler')`)}`
    const cwd = project({
      'cart.js': logging,
      'next.js': `TROUPE\n${defining('cart', '0').replace('state:', 'version: 2, upgrade: state => state, state:')}`,
      'main.js': `TROUPE\nimport { cart, job } from './cart.js'
      const system = await createSystem({ threads: 1 })
      await system.run(job)
      await (await system.spawn(cart)).ask.get()
      if (${end === 'upgrade'}) await system.upgrade(new URL('next.js', import.meta.url))
      await system.close()`,
    })
    symlinkSync(join(root, 'node_modules/pino'), join(cwd, 'node_modules/pino'))
    const { stderr } = await runIn(cwd, 'main.js')
    for (const file of ['pino.log', 'transport.log', 'stream.log'])
      expect(
        readFileSync(join(cwd, file), 'utf8')
          .match(/job|handler/g)
          ?.toSorted(),
      ).toEqual(['handler', 'job'])
    expect(stderr).toBe('')
  },
)

test('threads call their exit listeners when a signal ends the process', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport pino from 'pino'
      const logger = pino(pino.transport({ target: 'pino/file', options: { destination: 'pino.log' } }))
      const lines = []
      process.on('exit', () => lines.forEach(line => console.log(line)))
      const log = text => void (lines.push(text), logger.info(text))
      export const job = offload(import.meta, 'job', () => log('job'))
      ${defining('cart', `log('handler')`)}
      const system = await createSystem({ threads: 1, offload: { minThreads: 1 }, blockedAfter: 0 })
      await system.leaveOnSignal()
      await Promise.all([system.run(job), (await system.spawn(cart)).ask.get()])
      process.kill(process.pid, 'SIGTERM')`,
  })
  symlinkSync(join(root, 'node_modules/pino'), join(cwd, 'node_modules/pino'))
  expect(await runIn(cwd, 'main.js')).toEqual({ stdout: 'job\nhandler', stderr: '' })
  expect(readFileSync(join(cwd, 'pino.log'), 'utf8').match(/job|handler/g)).toHaveLength(2)
})

test('a thread that an exception ends calls no exit listener', async () => {
  const cwd = project({
    'main.js': `TROUPE\nimport { writeSync } from 'node:fs'
      const listen = () => process.on('exit', () => writeSync(1, 'exit'))
      const crash = () => new Promise(() => setTimeout(() => { listen(); throw new Error('broken') }))
      export const job = offload(import.meta, 'job', crash)
      // Troupe's listener would keep a host thread alive.
      const crashHost = () => (process.removeAllListeners('uncaughtException'), crash())
      ${defining('cart', 'crashHost()')}
      const system = await createSystem({ threads: 1 })
      const ref = await system.spawn(cart)
      listen()
      await Promise.allSettled([system.run(job), ref.ask.get()])
      await system.close()`,
  })
  expect((await runIn(cwd, 'main.js')).stdout).toBe('exit')
})

describe('the data of a built server', () => {
  const TOOLS = {
    'package.json': '{ "type": "module", "dependencies": { "@adonisjs/core": "7" } }',
    'nest-cli.json': '{ "compilerOptions": { "deleteOutDir": true } }',
  }
  const STORE = `import { sqlite } from '@troupe/actors/persistent'; const options = { store: sqlite('data/store.sqlite') }`
  const program = (
    options: string,
  ): string => `TROUPE\nimport { persistent } from '@troupe/actors/persistent'\n${options}
    ${defining('cart', '0')}
    const actors = sharedSystem(import.meta, { threads: 0, ...options }, async system => {
      await (await system.spawn(sharded(persistent(cart)))).at('ann').ask.get()
      await system.backup('backup')
    })
    await actors().then(() => console.log('started'), error => console.log(error.message))
    await actors.close()`
  const inFolder = (dataDir: string): string => program(`const options = { dataDir: ${dataDir} }`)
  async function serve(folder: string, main: string, cwd: string): Promise<string> {
    const child = forkForTest(join(folder, main), [], { cwd: join(folder, cwd), quiet: true })
    await child.ended
    return (child.stdout + child.stderr).replaceAll(folder, '').trim()
  }

  test.each([
    ['.next/standalone/apps/web/server.js', '.next/standalone/apps/web', inFolder(`'./data'`)],
    ['out/standalone/server.js', 'out/standalone', inFolder(`'./data'`)],
    ['.output/server/index.js', '.output', program(STORE)],
    ['build/bin/server.js', 'build', inFolder(`'data'`)],
    ['dist/main.js', 'dist', inFolder(`'data'`)],
  ])('is in the project if %s runs in %s', async (main, cwd, source) => {
    const folder = project({
      ...TOOLS,
      [main]: source,
      'out/BUILD_ID': '',
      'build/package.json': '{ "type": "module" }',
    })
    expect(await serve(folder, main, cwd)).toBe('started')
    for (const file of ['data/store.sqlite', 'backup/store.sqlite']) expect(existsSync(join(folder, file))).toBe(true)
  })

  describe.each([
    ['@sveltejs/adapter-node', 'out', ['handler.js', 'client/robots.txt', 'server/chunks/a.js']],
    ['@react-router/dev', 'dist/web', ['client/assets/manifest-1f2e3d4c.js', 'server/index.js']],
    ['@adonisjs/core', 'compiled', ['ace.js', 'adonisrc.js']],
    ['nuxt', 'deploy/app', ['nitro.json']],
  ])('if %s builds into %s', (tool, output, files) => {
    const built = (dataDir: string, has: readonly string[] = files): string =>
      project({
        'package.json': `{ "type": "module", "devDependencies": { "${tool}": "*" } }`,
        ...Object.fromEntries(has.map(file => [`${output}/${file}`, ''])),
        [`${output}/main.js`]: inFolder(dataDir),
      })

    test('is in the project', async () => {
      const folder = built(`'data'`)
      expect(await serve(folder, `${output}/main.js`, output)).toBe('started')
      expect(existsSync(join(folder, 'data/store.sqlite'))).toBe(true)
    })
    test('is refused in the output, but not in another folder of that name', async () => {
      const dataDir = `'${output}/data'`
      expect(await serve(built(dataDir), `${output}/main.js`, '.')).toContain('which the next build deletes')
      expect(await serve(built(dataDir, []), `${output}/main.js`, '.')).toMatch(/^started/)
    })
  })

  test('is found although the program may not read the folders above it', async () => {
    const folder = project({
      'main.js': `import { createSystem } from '@troupe/actors'
        await (await createSystem({ threads: 0, dataDir: 'data' })).close()
        console.log('found')`,
    })
    const allowed = [`--allow-fs-read=${folder}`, `--allow-fs-read=${root}`, `--allow-fs-write=${folder}`]
    expect(await runIn(folder, '--permission', '--allow-worker', ...allowed, 'main.js')).toMatchObject({
      stdout: 'found',
    })
  })

  test.each([
    [`'data'`, 'build', /'data' means \/data, but there is data in \/build\/data, .* Move it there/],
    [`import.meta.dirname + '/new'`, '.', /\/build\/new is in \/build, which the next build deletes/],
    [`'build/new'`, '.', /\/build\/new is in \/build, which the next build deletes/],
    [`'data'`, 'elsewhere', /'data' means \/data in the project, but \/elsewhere\/data here/],
  ])('is refused at %s, from %s', async (dataDir, cwd, message) => {
    const folder = project({
      ...TOOLS,
      'build/main.js': inFolder(dataDir),
      'build/data/store.sqlite': '',
      'elsewhere/file': '',
    })
    expect(await serve(folder, 'build/main.js', cwd)).toMatch(message)
  })

  test("is refused in the output that a framework's own command serves", async () => {
    const files = { 'build/server/index.js': inFolder(`import.meta.dirname + '/../data'`) }
    const folder = project({ ...TOOLS, ...files, 'serve.js': `import './build/server/index.js'` })
    expect(await serve(folder, 'serve.js', '.')).toMatch(/\/build\/data is in \/build, which the next build deletes/)
  })

  test.each([
    [`'data'`, 'dist'],
    [`import.meta.dirname + '/data'`, '.'],
  ])('stays at %s in an output that no known tool deletes, with one warning', async (dataDir, cwd) => {
    const folder = project({ 'dist/main.js': inFolder(dataDir) })
    const output = await serve(folder, 'dist/main.js', cwd)
    expect(output.match(/^started|Warning: .*? may delete/g)).toEqual([
      'started',
      expect.stringContaining('/dist/data is in'),
    ])
    expect(existsSync(join(folder, 'dist/data/store.sqlite'))).toBe(true)
  })

  test('is in the project if the output of Next.js is a nested folder', async () => {
    const folder = project({
      'build/next/standalone/server.js': inFolder(`'data'`),
      'build/next/BUILD_ID': '',
      'build/next/required-server-files.json': '{ "config": { "distDir": "build/next" } }',
    })
    expect(await serve(folder, 'build/next/standalone/server.js', 'build/next/standalone')).toBe('started')
    expect(existsSync(join(folder, 'data/store.sqlite'))).toBe(true)
  })

  test.each([
    ['other files', 'seed.json', 'after', false, /^started$/],
    ["the build's copy of the store", 'store.sqlite', 'during', true, /^started$/],
    ['a store that a server has written', 'store.sqlite', 'after', true, /has data too\. Keep one of the two/],
    ['a store over which a new build was copied', 'store.sqlite', 'before', true, /has data too/],
    ['the only store', 'store.sqlite', 'during', false, /Move it there/],
    ['available copies', 'available/votes/lock', 'after', false, /Move it there/],
  ] as const)('if the standalone output has %s in that folder', async (_, file, when, hasOwn, output) => {
    const [server, copied] = ['.next/standalone/server.js', `.next/standalone/data/${file}`]
    const own = hasOwn && { 'data/store.sqlite': '' }
    const folder = project({ [server]: inFolder(`'data'`), [copied]: '', '.next/BUILD_ID': '', ...own })
    const setTime = (path: string, minutes: number): void =>
      utimesSync(join(folder, path), 0, Date.now() / 1_000 + minutes * 60)
    const begin = { before: 10, during: -10, after: -30 }[when]
    setTime('.next/BUILD_ID', begin)
    setTime(server, begin + 20)
    if (when === 'during') setTime(copied, -60) // A copy keeps the time of its original.
    expect(await serve(folder, server, '.next/standalone')).toMatch(output)
  })

  test.each([
    ['is refused', { 'data/store.sqlite': '' }, /'data' means \/data in the project/],
    ['is taken if the project has no data', {}, /^started\n.* lacks the files of notes.txt [^\n]*$/],
  ])('an existing folder without data, outside the project, %s', async (_, files, output) => {
    const folder = project({ ...TOOLS, ...files, 'build/main.js': inFolder(`'data'`), 'home/data/notes.txt': '' })
    expect(await serve(folder, 'build/main.js', 'home')).toMatch(output)
  })

  test.each([
    ['.', /'data' means \/web\/data in the project, but \/data here/],
    ['web', /^started$/],
  ])('is in the project, or refused, if next start runs in %s', async (cwd, output) => {
    const folder = project({
      'web/next.config.js': `import { withTroupe } from '@troupe/actors/next'\nexport default withTroupe({})`,
      'web/system.js': inFolder(`'data'`),
      'next.js': `process.env.NODE_ENV = 'production'
        await (await import('./web/next.config.js')).default('phase-production-server')
        await import('./web/system.js')`,
    })
    expect(await serve(folder, 'next.js', cwd)).toMatch(output)
  })

  test.each([
    ['a package that the application uses', 'core', true, 'api/main.js', /^started$/],
    ['a package that another one uses', 'service', false, 'api/main.js', /^started$/],
    ['an application that is started elsewhere', 'core', true, 'core/dist/system.js', /means \/core\/data in the/],
  ])('is compared with the right project if the system is in %s', async (_, used, isOfNest, main, output) => {
    const folder = project({
      'core/package.json': '{ "name": "core", "type": "module" }',
      ...(isOfNest && { 'core/nest-cli.json': TOOLS['nest-cli.json'] }),
      'core/dist/system.js': inFolder(`'data'`),
      'api/package.json': `{ "type": "module", "dependencies": { "${used}": "*" } }`,
      'api/main.js': `import '../core/dist/system.js'`,
    })
    expect(await serve(folder, main, 'api')).toMatch(output)
  })

  test('stops a build of Next.js that would delete it, unless the build has copied it there', async () => {
    const [server, store] = ['.next/standalone/server.js', '.next/standalone/data/store.sqlite']
    const cwd = project({
      [server]: '',
      [store]: '',
      'main.js': `import { withTroupe } from '@troupe/actors/next'
        await withTroupe({})('phase-production-build').catch(error => console.log(error.message))`,
    })
    utimesSync(join(cwd, server), 2, 2)
    expect((await runIn(cwd, 'main.js')).stdout).toContain('would delete the data in .next/standalone/data')
    utimesSync(join(cwd, store), 1, 1)
    expect((await runIn(cwd, 'main.js')).stdout).not.toContain('would delete')
  })

  test('stays where a link leads out of the output, and in a project below a folder called build', async () => {
    const source = inFolder(`'data'`)
    const folder = project({
      ...TOOLS,
      'dist/main.js': source,
      'build/shop/main.js': source,
      'build/shop/package.json': '{ "type": "module" }',
    })
    mkdirSync(join(folder, 'volume'))
    symlinkSync(join(folder, 'volume'), join(folder, 'dist/data'))
    await serve(folder, 'dist/main.js', 'dist')
    await serve(folder, 'build/shop/main.js', 'build/shop')
    for (const place of ['volume', 'build/shop/data'])
      expect(existsSync(join(folder, place, 'store.sqlite'))).toBe(true)
  })
})

test('a build reads the stored state, but changes nothing and runs no stored work', async () => {
  const cwd = project({
    'system.js': `TROUPE
      import { persistent, remind, workflow } from '@troupe/actors/persistent'
      const isBuilding = process.env.ROLE === 'build'
      const room = behavior(import.meta, {
        name: 'room',
        ...(isBuilding && { version: 2, upgrade: (_, old) => old + 100 }),
        state: () => 0,
        handlers: { book: ctx => (remind(ctx, 'nudge', { in: 1_000 }), ++ctx.state), count: ctx => ctx.state, nudge: () => console.log('nudged') },
      })
      const order = workflow(import.meta, {
        name: 'order',
        run: ctx => ctx.step('charge', () => (isBuilding ? console.log('charged') : new Promise(() => {}))),
      })
      export const actors = sharedSystem(import.meta, { threads: 1, dataDir: './data' }, async system => ({
        room: (await system.spawn(sharded(persistent(room)))).at('1'),
        order: (await system.spawn(sharded(order))).at('1'),
      }))`,
    'serve.js': `const { room, order } = await (await import('./system.js')).actors()
      await order.ask.start()
      console.log(await room.ask.book())
      process.exit()`,
    'build.js': `import { troupe } from '@troupe/actors/nitro'
      import { setTimeout as sleep } from 'node:timers/promises'
      process.env.ROLE = 'build'
      const [options, hooks] = [{ externals: {}, alias: {}, rootDir: '.' }, {}]
      troupe().setup({ options, hooks: { hook: (name, listener) => (hooks[name] = listener) } })
      if (process.env['troupe_build'.toUpperCase()]) throw new Error('a preview sets the module up too')
      options.rollupConfig.plugins[0].buildStart()
      await sleep(1_000)
      const { room, order } = await (await import('./system.js')).actors()
      console.log(await room.ask.count(), (await order.ask.status()).status)
      await sleep(1_000)
      process.stderr.write(process.env['troupe_build'.toUpperCase()])
      hooks['prerender:done']()`,
  })
  await runIn(cwd, 'serve.js')
  const { stdout, stderr } = await runIn(cwd, 'build.js')
  expect([stdout, stderr]).toEqual(['101 running', expect.stringContaining('works on a copy of the store')])
  expect(existsSync(stderr.split('\n').at(-1)!), 'the copy').toBe(false)
  expect((await runIn(cwd, 'serve.js')).stdout).toMatch(/^2$/m)
})

test.each([
  [`'data'`, /data is in the build's output/],
  [`'../data'`, /^$/],
  [`process.cwd() + '/data'`, /^$/],
])('a moved standalone server warns of a relative dataDir inside it: %s', async (dataDir, warning) => {
  const folder = project({
    'release/server.js': `TROUPE\nprocess.env.__NEXT_PRIVATE_STANDALONE_CONFIG = '{}'
      await (await createSystem({ threads: 0, dataDir: ${dataDir} })).close()`,
  })
  expect((await runIn(join(folder, 'release'), 'server.js')).stderr).toMatch(warning)
})

test.each([
  ['release', /data is in the build's output/],
  ['.', /^$/],
])('a moved output of Nitro that is started in %s warns only of data inside it', async (cwd, warning) => {
  const folder = project({
    'release/nitro.json': '{}',
    'release/server/index.mjs': `TROUPE\nawait (await createSystem({ threads: 0, dataDir: 'data' })).close()`,
  })
  expect((await runIn(join(folder, cwd), join(folder, 'release/server/index.mjs'))).stderr).toMatch(warning)
})

test("a build warns that it uses a node's real data", async () => {
  const folder = project({
    'build.js': `TROUPE\nprocess.env.NEXT_PHASE = 'phase-production-build'
      const node = { name: 'a', cluster: 'build-' + process.pid }
      const actors = sharedSystem(import.meta, { threads: 0, dataDir: 'data', node }, () => {})
      await actors()
      await actors.close()`,
  })
  expect((await runIn(folder, 'build.js')).stderr).toMatch(/this build uses the real data.*a store of its own/)
})

test.each([
  ['2', /^[^\n]*job.js has changed since this process loaded it[^\n]*\n[^\n]*\n$/],
  ['1', /^$/],
])('a thread that starts after a build in place warns if its code is new (%s)', async (version, warning) => {
  const folder = project({
    'job.js': `TROUPE\nexport const job = offload(import.meta, 'job', () => 1)`,
    'main.js': `TROUPE\nimport { readFileSync, writeFileSync } from 'node:fs'\nimport { job } from './job.js'
      const system = await createSystem({ threads: 1 })
      writeFileSync('job.js', readFileSync('job.js', 'utf8').replace('=> 1', '=> ${version}'))
      console.log(await system.run(job))
      await system.close()`,
  })
  expect(await runIn(folder, 'main.js')).toEqual({ stdout: version, stderr: expect.stringMatching(warning) })
})
