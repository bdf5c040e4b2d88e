// A view that lacks an answer never reads as an empty one, whichever command shows it.
import { expect, test } from 'vitest'
import type { Unanswered } from '../inspect/api.ts'
import { actors, behaviors } from './actor-views.ts'
import { problems } from './cluster-views.ts'
import { type Command, EXIT, type Invocation } from './command.ts'
import { groups, locks, shards } from './group-views.ts'
import { Output, type Terminal } from './output.ts'
import { keys, messages, readers, runs } from './store-views.ts'
import { top } from './top.ts'

const LISTS = 'problems nodes behaviors actors groups locks keys messages counts runs readers shardedGroups'.split(' ')
const EMPTY_VIEW = { at: 0, total: 0, next: null, safety: null, ...Object.fromEntries(LISTS.map(list => [list, []])) }
const STORE_IS_DOWN: Unanswered = { node: 'a', thread: 1, why: 'failed', detail: 'the store: it is down' }

async function ended(command: Command, args: string[], unanswered: Unanswered[]): Promise<object> {
  const written = { stdout: '', stderr: '' }
  const stream = (name: keyof typeof written): object => ({ write: (text: string) => (written[name] += text) })
  const output = new Output({ stdout: stream('stdout'), stderr: stream('stderr') } as Terminal, false)
  const view = async (name: string): Promise<object> =>
    name === 'stored' ? { groups: [{ group: 'cart' }], unanswered: [] } : { ...EMPTY_VIEW, unanswered }
  const noOptions = { text: () => undefined, integer: () => undefined, flag: () => false }
  const code = await command.run({ args, output, inspector: () => ({ view }), ...noOptions } as unknown as Invocation)
  return { code, ...written }
}

test.each([problems, top, behaviors, actors, groups, shards, locks, keys, messages, runs, readers])(
  '$name',
  async command => {
    const args = command === keys ? ['cart'] : []
    expect(await ended(command, args, [])).toEqual({
      code: EXIT.ok,
      stdout: expect.stringMatching(/\bno\b/i) as string,
      stderr: '',
    })
    expect(await ended(command, args, [STORE_IS_DOWN])).toEqual({
      code: EXIT.incomplete,
      stdout: expect.stringMatching(/^(?![^]*\bno\b)[^]*not known/i) as string,
      stderr: expect.stringContaining('the store: it is down') as string,
    })
  },
)
