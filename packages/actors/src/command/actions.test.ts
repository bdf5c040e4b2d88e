// An action's question names the harm that it can do here, and its exit code says whether a script may go on.
import { expect, test } from 'vitest'
import { ACTIONS } from './actions.ts'
import { EXIT, type Invocation } from './command.ts'
import { Output, type Terminal } from './output.ts'

test.each([
  [0, EXIT.ok, 1],
  [1, EXIT.failed, 2],
  [100, EXIT.failed, 12],
])('a drain that leaves %i actors ends with %i, in %i lines', async (length, code, lines) => {
  let written = ''
  const output = new Output({ stdout: { write: (text: string) => (written += text) } } as unknown as Terminal, false)
  const left = Array.from({ length }, () => ({ actor: 'cart', why: 'no other node is up' }))
  const act = async (): Promise<object> => ({ message: 'Node b is drained.', moved: 0, left })
  const call = { args: ['b'], output, flag: () => true, inspector: () => ({ act }) } as unknown as Invocation
  expect(await ACTIONS.find(({ name }) => name === 'drain')!.run(call)).toBe(code)
  expect(written.trimEnd().split('\n')).toHaveLength(lines)
})

test.each([
  ['down', { majority: true }, /is lost\.$/],
  ['down', { majority: false }, /takes your word/],
  ['discard', { force: false }, /goes on at its next time/],
  ['discard', { force: true }, /never fires again/],
])('the question of %s with %o', async (command, facts, question) => {
  const view = async (): Promise<object> => ({ allowsActions: true, ...facts })
  const call = {
    args: ['cart/ann', 'tick'],
    output: new Output({ stdin: {} } as Terminal, false),
    text: () => undefined,
    flag: (option: string) => (facts as Record<string, boolean>)[option] === true,
    inspector: () => ({ view }),
  }
  await expect(ACTIONS.find(({ name }) => name === command)!.run(call as unknown as Invocation)).rejects.toThrow(
    question,
  )
})
