import type { AnyBehavior, AnyRef, Context } from '@troupe/actors'
import { expect, test } from 'vitest'
import { Peers } from './peers.ts'

test('a replica begins as soon as it has found enough others, also while nobody can say where one of them is', async () => {
  const lookups: Record<string, Promise<unknown>> = { b: new Promise(() => {}), c: Promise.resolve({ id: 'actor c' }) }
  const ctx = { lookup: (_: unknown, name: string) => lookups[name] } as unknown as Context<unknown, 'gone' | 'found'>
  const peers = new Peers(ctx, {} as AnyBehavior)
  await peers.lookUpAll(['b', 'c'], 1)
  expect(peers.get('c')).toEqual({ id: 'actor c' })
})
test('where nobody else is found it begins by itself', async () => {
  const ctx = { lookup: () => Promise.reject(new Error('no answer')) } as unknown as Context<unknown, 'gone' | 'found'>
  await expect(new Peers(ctx, {} as AnyBehavior).lookUpAll(['b', 'c'], 1)).resolves.toBeUndefined()
})
test('a leader that has begun again is watched as the actor that it is now', () => {
  const watched: string[] = []
  const watch = ({ id }: { id: string }): void => void watched.push(id)
  const unwatch = ({ id }: { id: string }): void => void watched.splice(watched.indexOf(id), 1)
  const ctx = { watch, unwatch } as unknown as Context<unknown, 'gone' | 'found'>
  const peers = new Peers(ctx, {} as AnyBehavior)
  const know = (member: string, id: string): boolean => peers.remember(member, { id } as AnyRef)
  know('b', 'b of before')
  know('c', 'c of before')
  peers.follow('b')
  know('b', 'b')
  know('c', 'c')
  expect(watched).toEqual(['b'])
  peers.follow(undefined)
  know('b', 'b once more')
  expect(watched).toEqual([])
})
