// `findOrSpawn` looks again when it loses the race for a name, and passes on every other error.
import { expect, test } from 'vitest'
import { NameTaken } from '../../core/errors.ts'
import { findOrSpawn } from './find-or-spawn.ts'

test('a caller that loses the race for the name gets the actor of the winner', async () => {
  let named: string | undefined
  const spawnAs = (actor: string) => async () => {
    if (named !== undefined) throw new NameTaken('taken')
    return (named = actor)
  }
  const both = ['first', 'second'].map(actor => findOrSpawn(async () => named, spawnAs(actor)))
  expect(await Promise.all(both)).toEqual(['first', 'first'])
})

test('a spawn that fails for another reason is not repeated', async () => {
  const spawn = () => Promise.reject(new Error('no such node'))
  await expect(findOrSpawn(async () => undefined, spawn)).rejects.toThrow('no such node')
})
