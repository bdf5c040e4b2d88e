// `npx troupe`, as it is built, against a sick cluster of three nodes: one command finds each sickness, and the command
// that it suggests mends it. docs/operate/command.md makes the promises.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { dashboard, type ViewResult } from '@troupe/actors/dashboard'
import { gateway, serve } from '@troupe/actors/http'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type SickCluster, startSickCluster } from '../fixtures/sick-cluster.ts'
import { root } from '../harness/run.ts'

const COMMAND = join(root, 'packages/actors/dist/troupe.js')
const HOSTILE_KEY = "it's\x1b[2J\n\u202eforged"

let cluster: SickCluster
beforeAll(async () => void (cluster = await startSickCluster()))
afterAll(() => cluster.close())

interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}
/** Runs a line of bash, in which `troupe` is the command for the sick cluster. */
async function shell(line: string, input = ''): Promise<Ended> {
  const troupe = `troupe() { "$NODE" "$COMMAND" "$@"; }; export -f troupe`
  const env = { PATH: process.env['PATH'], NODE: process.execPath, COMMAND, TROUPE_URL: cluster.url, SHELL: 'bash' }
  const child = spawn('bash', ['--norc', '-c', `${troupe}\n${line}`], {
    env: { ...env, TMPDIR: process.env['TMPDIR'] },
  })
  child.stdin.end(input)
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return { code: code as number | null, stdout, stderr }
}
const stdoutOf = async (line: string): Promise<string> => (await shell(line)).stdout
async function problemKinds(): Promise<string[]> {
  const { problems } = JSON.parse(await stdoutOf('troupe problems --json')) as ViewResult<'problems'>
  return problems.map(({ kind }) => kind)
}

test('the manual and the help list the same commands', async () => {
  const inHelp = Array.from((await stdoutOf('troupe --help')).matchAll(/^ {2}([a-z][\w-]+)/gm), ([, name]) => name)
  const rows = readFileSync(join(root, 'docs/operate/command.md'), 'utf8')
    .match(/^\| `.*?` \|/gm)!
    .join('')
  expect(new Set(Array.from(rows.matchAll(/`([a-z][\w-]+)/g), ([, name]) => name))).toEqual(new Set(inHelp))
})

test.each([
  ['nodes', /^b +up +yes +eu-b .* [MG]iB$/m],
  ['top', /^3 of 3 nodes up/],
  // 199, if the mailer took its first message only after the mailbox had filled
  ['behaviors', /^mailer +1 +(199|200)/m],
  ['actors --by mailbox', /^ACTOR.*\nmailer .* (199|200 \(full\)) +\d.* in send/],
  ['inspect subscription/bob', /card: .expired[^]*^renew +reminder .*the card has expired/m],
  ['groups', /^stock +[abc] +\d+ +a/m],
  ['shards', /^product +[abc] +\d+ of 12/m],
  ['locks', /^holds .* export job .*\nwaits .* invoice run/m],
  ['keys subscription', /^subscription\/cleo/m],
  ['messages --failing', /^KEY.*\nsubscription\/bob .*\n$/],
  ['runs', /^\S+ +stuck/m],
  ['logs --level error', /fault +subscription\/bob renew: .*the card has expired/],
])('%s', async (command, shown) => {
  await expect.poll(() => stdoutOf(`troupe ${command}`)).toMatch(shown)
})

test.each([
  ['troupe nods', 2, "there is no command 'nods'; did you mean nodes?"],
  ['troupe inspect', 2, 'ACTOR is missing'],
  ['troupe actors --limit many', 2, '--limit takes a whole number'],
  ['troupe runs ordr', 1, "the store has nothing of 'ordr'; it has "],
  ['troupe inspect nobody', 1, 'is neither running nor a persistent key'],
  ['troupe nodes --url "${TROUPE_URL%#*}" --token wrong', 4, 'token'],
  ['troupe nodes --pid 1 --url "$TROUPE_URL"', 2, 'and not both'],
  ['troupe nodes --pid 1', 3, 'runs no dashboard of yours'],
  ['troupe move mailer --node a --thread main', 2, 'Move mailer to node a, main?'],
  ['troupe end mailer', 2, 'nothing was done'],
])('%s ends with %i', async (line, code, reason) => {
  expect(await shell(line)).toEqual({ code, stdout: '', stderr: expect.stringContaining(reason) as string })
})

test('it finds a system of this user without a token, and a read-only one refuses actions', async () => {
  expect(await stdoutOf(`TROUPE_URL= troupe nodes --pid ${process.pid}`)).toMatch(/^c +up/m)
  const readOnly = await dashboard(cluster.systems.b)
  expect((await shell(`troupe end mailer --yes --url '${readOnly.url}'`)).code).toBe(4)
  expect(await stdoutOf(`troupe inspect mailer --url '${readOnly.url}'`)).toMatch(/^State\n +hidden/m)
  await readOnly.close()
})

test('the URL of a gateway that has no dashboard there ends with 3', async () => {
  const server = await serve(gateway(cluster.systems.b, {}, { base: '/api' }), 0)
  onTestFinished(() => server.close())
  expect(await shell(`troupe problems --url '${new URL('/api', server.url).href}' --token any`)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('no dashboard answers') as string,
  })
})

test('a hostile key stays text, in tables and in JSON', async () => {
  await cluster.subscriptions.at(HOSTILE_KEY).ask.subscribe('valid')
  expect(await stdoutOf('troupe keys subscription')).toContain(
    String.raw`subscription/it's\u{1b}[2J\u{a}\u{202e}forged`,
  )
  const json = await stdoutOf('troupe keys subscription --json')
  expect(json).toMatch(/^[ -~]+\n$/)
  expect(JSON.parse(json)).toMatchObject({
    keys: expect.arrayContaining([expect.objectContaining({ key: HOSTILE_KEY })]) as unknown,
  })
})

// `script` gives the command a terminal.
test.runIf(process.platform === 'linux')(
  'in a terminal an action asks first, and top restores the screen',
  async () => {
    const call = `script -qec 'troupe call stock take 1' /dev/null`
    expect(await shell(call, 'n\n')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('Call take(1) of stock? [y/N]') as string,
    })
    expect(await shell(call, 'y\n')).toMatchObject({ code: 0, stdout: expect.stringContaining('4987') as string })
    const top = await shell(`script -qec 'troupe top' /dev/null`, 'q')
    expect(top.code).toBe(0)
    expect(top.stdout).toContain('3 of 3 nodes up')
    expect(top.stdout).not.toMatch(/(?<!\n|\[H)\p{Cc}\[K/u) // behind a full line, it would erase the last character
    expect(top.stdout.endsWith('\x1b[?25h\x1b[?1049l')).toBe(true)
  },
)

test('one command finds all sicknesses, and each is mended', async () => {
  const sicknesses = ['hot-actor', 'full-mailbox', 'held-lock', 'stuck-run', 'failing-message']
  await expect.poll(problemKinds).toEqual(expect.arrayContaining(sicknesses))
  const { code, stdout } = await shell('troupe problems')
  expect(code).toBe(1)
  const suggested = (start: string): string => new RegExp(`(troupe ${start}.*)`).exec(stdout)![1]!

  expect(await stdoutOf(suggested('inspect product/'))).toMatch(/^CALLED BY.*\nprice scraper/m)
  const mends = [
    `troupe end 'price scraper'`,
    suggested('end'),
    suggested('break-lock'),
    suggested('retry'),
    suggested('retry').replace('retry', 'discard'),
    suggested('resume').replace('resume', 'cancel'),
  ]
  for (const mend of mends) expect(await shell(`${mend} --yes`), mend).toMatchObject({ code: 0, stderr: '' })
  expect(await Promise.all(cluster.waiters)).toEqual(['invoice run', 'tax report'])
  await expect.poll(async () => (await problemKinds()).filter(kind => sicknesses.includes(kind))).toEqual([])
  expect(await stdoutOf('troupe logs')).toMatch(/action .*nightly export/)
})

test('recover marks the folder of a node only after it has stopped', async () => {
  const recover = `TROUPE_URL= troupe recover c --yes --data-dir '${join(cluster.folder, 'c')}'`
  expect((await shell(recover)).code).toBe(1)
  await cluster.systems.c.close({ deadline: 1_000 }).catch(() => {})
  expect(await shell(recover)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('will found a new cluster') as string,
  })
})
