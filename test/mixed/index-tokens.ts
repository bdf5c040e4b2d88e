// Prints what an index shows of a field with a random default: node index-tokens.ts FILE fill|query|ask
//
// Invariant: it uses only what 0.4.0 has.
import { behavior, createSystem } from '@troupe/actors'
import { findKeys, importActors, persistent, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

const [file, step] = process.argv.slice(2)
/** The first keys have a token, so the page that a start compares with the states shows nothing wrong. */
const [WITH_TOKEN, WITHOUT] = [200, ['y', 'z']]

const user = behavior(import.meta, {
  name: 'user',
  state: () => ({ name: '', ...(step !== 'fill' && { token: crypto.randomUUID() }) }),
  ...(step !== 'fill' && { index: ({ token }: { token?: string }) => ({ token }) }),
  handlers: { rename: (ctx, name: string) => void (ctx.state.name = name), token: ctx => ctx.state.token },
})

const system = await createSystem({ threads: 0, store: sqlite(file!) })
const stored = (n: number) => ({ key: `a${n}`, state: { name: '', token: 'given' }, version: 1, timers: [] })
if (step === 'fill')
  await importActors(
    system,
    persistent(user),
    Array.from({ length: WITH_TOKEN }, (_, n) => stored(n)),
  )
const users = await system.spawn(sharded(persistent(user), { shards: 1 }))
if (step === 'fill') for (const key of WITHOUT) await users.at(key).ask.rename(key)
else {
  const query = () => findKeys(users, { reverse: true, limit: WITHOUT.length })
  let found = await query()
  while (found.incomplete) found = await query()
  for (const { key, fields } of found.items)
    console.log(step === 'query' ? fields['token'] : await users.at(key).ask.token())
}
await system.close()
