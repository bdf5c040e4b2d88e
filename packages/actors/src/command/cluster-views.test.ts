// `problems` suggests ending an actor, which loses its messages, only if the actor makes no headway.
import { expect, test } from 'vitest'
import { problems } from './cluster-views.ts'
import type { Invocation } from './command.ts'
import { Output, type Terminal } from './output.ts'

test.each([
  ['full-mailbox', 'error', true],
  ['long-turn', 'warning', true],
  ['full-mailbox', 'warning', false],
  ['hot-actor', 'warning', false],
])('%s as %s: %s', async (kind, severity, suggestsEnd) => {
  let written = ''
  const output = new Output({ stdout: { write: (text: string) => (written += text) } } as unknown as Terminal, false)
  const problem = {
    kind,
    severity,
    text: '',
    advice: 'Wait for it.',
    subject: { kind: 'actor', target: { actor: 'mailer' } },
  }
  const view = async (): Promise<object> => ({ problems: [problem], unanswered: [] })
  await problems.run({ output, inspector: () => ({ view }) } as unknown as Invocation)
  expect(written).toMatch(/^ +Wait for it\.$/m)
  expect([written.includes('troupe inspect mailer'), written.includes('troupe end mailer')]).toEqual([
    true,
    suggestsEnd,
  ])
})
