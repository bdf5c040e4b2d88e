import { expect, test } from 'vitest'
import { Copier } from '../values/copy.ts'
import type { Address } from './address.ts'
import { ActorRef, refCopier } from './ref.ts'

const to = { core: {}, cell: { name: 'receiver' } }
const refOf = (core: object): ActorRef => new ActorRef({ protocol: { core } } as Address, undefined, { deadline: 5 })

function outcome(copier: Copier, args: unknown[]): unknown {
  try {
    const copy = copier.copyArguments(args, to)
    return { copy, isShared: copy[0] === copy[1], bytes: copier.bytes, kinds: copier.kinds }
  } catch (error) {
    return (error as Error).message
  }
}

test('arguments with a ref are copied, weighed and refused as by a walk', () => {
  const ref = refOf(to.core)
  const values = [1, 'text', undefined, null, 1n, Symbol('s'), Object.create(null), { ref }, ref, refOf({})]
  for (const args of values.flatMap(first => values.map(second => [first, second])))
    expect(outcome(new Copier(undefined, refCopier), args)).toEqual(outcome(new Copier(), args))
})
