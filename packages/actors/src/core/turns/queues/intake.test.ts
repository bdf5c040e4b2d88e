import { expect, test } from 'vitest'
import { ASKED, METHOD_SHIFT } from '../../frames/message.ts'
import { MessageBudget } from '../../message-budget.ts'
import { Intake } from './intake.ts'
import { Mailbox, type TakenMessage } from './mailbox.ts'

const [LIMITED, OTHER] = [1, 2]
const [ask, tell, otherAsk] = [
  (LIMITED << METHOD_SHIFT) | ASKED,
  LIMITED << METHOD_SHIFT,
  (OTHER << METHOD_SHIFT) | ASKED,
]

test('a limit refuses the asks of its handler that wait behind it, and keeps all else in order', () => {
  const mailbox = new Mailbox(new MessageBudget(), undefined as never)
  const refused: number[] = []
  const intake = new Intake({ mailbox, refuse: head => void refused.push(head) }, LIMITED)
  for (const [n, head] of [ask, tell, ask, tell, otherAsk, ask].entries()) mailbox.push(head, undefined, n, 10 ** n)
  intake.limit(2)
  expect([refused, mailbox.bytes]).toEqual([[ask, ask], 11_011])
  const one: TakenMessage = { head: 0, from: undefined, argument: undefined }
  expect(Array.from({ length: mailbox.count }, () => (mailbox.take(one), one.argument))).toEqual([0, 1, 3, 4])

  expect([ask, tell, otherAsk].map(head => intake.admits(head, 2))).toEqual([false, true, true])
  expect(intake.admits(ask, 1)).toBe(true)
  intake.limit(Infinity)
  expect(intake.admits(ask, 2)).toBe(true)
})
