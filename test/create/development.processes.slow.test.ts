// A newcomer's first minutes: `troupe create` in a clone, `npm install`, `npm test`, and `npm run dev` with Chromium.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openBrowser } from '../harness/browser.ts'
import { node, root, run } from '../harness/run.ts'
import { COMMAND, Project, TIMEOUT_MS } from './project.ts'
import { add, expectReady, expectText, PASSWORD, PATIENTLY, press, signUp, statusOf, submit } from './shopper.ts'

const project = new Project()
const inProject = { cwd: project.folder, timeout: TIMEOUT_MS }
let printed = ''
afterAll(() => project[Symbol.dispose]())
beforeAll(async () => {
  printed = (await node([COMMAND, 'create', 'My App'], { ...inProject, cwd: project.parent })).stdout
}, TIMEOUT_MS)
let installation: Promise<string> | undefined
const install = (): Promise<string> => (installation ??= project.run('npm install'))

test('a name with a space gives a valid package', () => {
  expect(printed).toContain("  cd 'My App'\n  npm install\n  npm run dev\n")
  expect(JSON.parse(project.read('package.json'))).toMatchObject({ name: 'my-app' })
})

test('after `npm install`, the package refers to nothing outside its folder', async () => {
  await install()
  expect(project.read('package-lock.json')).not.toMatch(/"file:(?!vendor\/)|"link"/)
})

test.for([
  [[], /failed with 2\ntroupe: FOLDER is missing/],
  [[''], /failed with 2\ntroupe: FOLDER is missing/],
  [['my', 'app'], /failed with 2\ntroupe: there are too many arguments/],
  [['.'], /failed with 1\ntroupe: .* is not empty/],
  [['notes.txt'], /failed with 1\ntroupe: .* is a file/],
] as const)('create %j is refused, and writes nothing', async ([args, message]) => {
  const cwd = join(project.parent, 'taken')
  mkdirSync(cwd, { recursive: true })
  writeFileSync(join(cwd, 'notes.txt'), '')
  await expect(node([COMMAND, 'create', ...args], { cwd })).rejects.toThrow(message)
  expect(readdirSync(cwd)).toEqual(['notes.txt'])
})

// The workspace lacks the template's libraries, so only here do the compiler and the linter know all types.
test('its types, its tests and the lint rules of this repository pass', async () => {
  await install()
  expect(await project.run('npm test')).toMatch(/Tests +3 passed/)
  await run('oxlint', ['--config', join(root, '.oxlintrc.jsonc'), '--deny-warnings', 'src', 'web', 'test'], inProject)
})

test('the login, the cart and an order outlive a change of the code and a kill of the server', async () => {
  await install()
  await using dev = await project.develop('npm run dev')
  await using browser = await openBrowser()
  async function restart(mark: string): Promise<void> {
    project.save('src/main.ts', `${project.read('src/main.ts')}console.log('${mark}', String(process.pid))\n`)
    await expect.poll(() => dev.output, PATIENTLY).toContain(mark)
  }
  await expectReady(dev.url)
  expect(await statusOf(`${dev.url}/api/cart/contents`)).toBe(401)
  expect(await statusOf(`${dev.url}/data/users.sqlite`)).toBe(403)
  const ann = await signUp(browser, dev.url, 'ann@example.com')
  await add(ann, 'House Espresso')

  await restart('first change')
  await press(ann, 'Place order')
  await expectText(ann, 'Order 1')
  await add(ann, 'Morning Filter')
  process.kill(Number(dev.output.match(/(?<=first change )\d+/g)!.at(-1)), 'SIGKILL')
  await expectText(ann, 'Reconnecting')
  await restart('second change')
  await expectText(ann, /Order 1\s+\$14.00\s+shipped/)
  await press(ann, 'Add Morning Filter')
  await expectText(ann, '2 × Morning Filter')
  expect(dev.output).not.toContain('ECONNREFUSED')

  // Another user in the same tab gets a cart of their own, and Ann's old cookie is void.
  const cookie = (await ann.context().cookies()).map(({ name, value }) => `${name}=${value}`).join('; ')
  const asAnn = (path: string): Promise<number> => statusOf(`${dev.url}/api/cart/${path}`, { headers: { cookie } })
  expect([await asAnn('contents'), await asAnn('bob/contents'), await asAnn('updateOrder')]).toEqual([200, 404, 404])
  await press(ann, 'Sign out')
  await press(ann, 'I need an account')
  await submit(ann, 'Sign up', 'bob@example.com', PASSWORD)
  await expectText(ann, 'Nothing here yet')
  expect(await asAnn('contents')).toBe(401)

  await press(ann, 'Sign out')
  await submit(ann, 'Sign in', 'ann@example.com', 'not her password')
  await expectText(ann, 'Invalid email or password')
  await submit(ann, 'Sign in', 'ann@example.com', PASSWORD)
  await expectText(ann, '2 × Morning Filter')

  await ann.goto(/Dashboard: (\S+)/.exec(dev.output)![1]!.replace('#', '#/runs?'))
  await expectText(ann, 'checkout')
})
