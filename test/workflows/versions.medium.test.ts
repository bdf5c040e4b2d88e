// Two versions of one workflow on one store, in simulated time.
import { keysOf, workflow } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const mails: string[] = []

const trialOf = (version: number) =>
  workflow(
    { url: `${import.meta.url}?version=${version}` },
    {
      name: 'trial',
      version,
      async run(ctx) {
        await ctx.step('welcome', () => mails.push(`welcome ${ctx.key}`))
        if (version >= 2 && ctx.version >= 2) await ctx.step('tips', () => mails.push(`tips ${ctx.key}`))
        await ctx.sleep(60_000)
        return `started with ${ctx.version}, ended with ${version}`
      },
    },
  )
const [first, second] = [trialOf(1), trialOf(2)]

test('a run keeps its version under newer code, and is stuck under older code', () =>
  simulate(1, async one => {
    await (await one.spawn(sharded(first))).at('ann').ask.start()
    await one.close()

    const two = one.restart()
    const upgraded = await two.spawn(sharded(second))
    await upgraded.at('bob').ask.start()
    await upgraded.at('ann').ask.status()
    expect((await Array.fromAsync(keysOf(upgraded))).map(({ version }) => version)).toEqual([1, 2])
    await two.close()

    const back = two.restart()
    back.on('log', () => {})
    const rolledBack = await back.spawn(sharded(first))
    expect(await rolledBack.at('ann').ask.status()).toMatchObject({ status: 'running', version: 1 })
    await rolledBack.at('bob').ask.status()
    await back.sleep(100)
    expect(await rolledBack.at('bob').ask.status()).toMatchObject({
      status: 'stuck',
      why: 'it has started with version 2, and this node runs version 1',
    })
    await back.close()

    const again = await back.restart().spawn(sharded(second))
    const results = ['ann', 'bob'].map(key => again.at(key).with({ deadline: 100_000 }).ask.result())
    expect(await Promise.all(results)).toEqual(['started with 1, ended with 2', 'started with 2, ended with 2'])
    expect(mails).toEqual(['welcome ann', 'welcome bob', 'tips bob'])
  }))
