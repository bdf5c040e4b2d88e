import { expect, test } from 'vitest'
import { chooseWay, type HomeReason } from './way-choice.ts'

const TABLE: Record<HomeReason, [fromRing: string, fromHome: string]> = {
  sealed: ['home', 'ring'],
  order: ['home', 'ring'],
  threadEnded: ['home', 'ring'],
  unshared: ['home', 'ring'],
  localUse: ['home', 'ring'],
  oversized: ['home', 'ring'],
  otherNode: ['home', 'home'],
  misfit: ['home', 'home'],
  inTransit: ['home', 'home'],
  returnedValue: ['home', 'home'],
  overtaken: ['home', 'home'],
  leaving: ['home', 'home'],
  failure: ['home', 'home'],
}

test.each(Object.keys(TABLE) as HomeReason[])(
  "the reason '%s' puts a channel's buffer where the table says",
  reason => {
    expect([chooseWay('ring', [reason]), chooseWay('home', [false, reason])]).toEqual(TABLE[reason])
  },
)

test("a channel's buffer belongs in a ring if no reason applies", () => {
  expect([chooseWay('ring', []), chooseWay('home', [false, false])]).toEqual(['ring', 'ring'])
})
