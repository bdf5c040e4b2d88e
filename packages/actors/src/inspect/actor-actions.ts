// The actions on actors, replicas and locks. Each finds the actor's thread, and has its probe act.
//
// Invariant: an action is sent once, and never repeated. After a timeout nobody knows whether it has taken effect.
import { locate, type Located, nameOfTarget } from './actor-views.ts'
import {
  type ActionInput,
  type ActionResult,
  describePlace,
  describeUnanswered,
  type Done,
  InspectError,
} from './api.ts'
import type { Cluster } from './cluster.ts'
import type { KeyTarget, Target, ValueText } from './views.ts'

/** Calls and moves have their own deadlines, which are shorter unless the program has raised them. */
const ACTION_TIMEOUT_MS = 30_000
/** A new replica has 60 s to catch up. */
const REPLACE_TIMEOUT_MS = 70_000

export const nameOfKey = ({ group, key }: KeyTarget): string => nameOfTarget({ group, key })

async function find(cluster: Cluster, target: Target): Promise<NonNullable<Located['found']>> {
  const located = await locate(cluster, target)
  if (located.found === undefined) throw notFound(target, located)
  return located.found
}
function notFound(target: Target, { unanswered }: Located): InspectError {
  const name = nameOfTarget(target)
  if (unanswered.length === 0) return new InspectError('not-found', `no actor '${name}' runs`)
  return new InspectError(
    'unanswered',
    `no actor '${name}' was found, but ${unanswered.map(describeUnanswered).join('; ')}`,
  )
}

export async function move(cluster: Cluster, { target, node, thread }: ActionInput<'move'>): Promise<Done> {
  if (node === undefined && thread === undefined)
    throw new InspectError('bad-request', 'action move: give a node or a thread')
  if (node !== undefined) await cluster.member(node)
  const found = await find(cluster, target)
  const to = { ...(node !== undefined && node !== found.node && { node }), ...(thread !== undefined && { thread }) }
  const place = describePlace(node ?? found.node, thread ?? null)
  if (Object.keys(to).length === 0) return { message: `${nameOfTarget(target)} is on ${place} already.` }
  await cluster.askOne(found, 'move', { id: found.id, ...to }, ACTION_TIMEOUT_MS)
  return { message: `${nameOfTarget(target)} has moved to ${place}.` }
}

export async function end(cluster: Cluster, { target }: ActionInput<'end'>): Promise<Done> {
  const found = await find(cluster, target)
  await cluster.askOne(found, 'end', { id: found.id })
  return { message: `${nameOfTarget(target)} has ended.` }
}

export async function call(
  cluster: Cluster,
  input: ActionInput<'call'>,
  maxStateChars: number,
): Promise<ActionResult<'call'>> {
  const { target, handler, args = [] } = input
  const reply = await callHandler(cluster, target, handler, args, maxStateChars)
  return { message: `${nameOfTarget(target)} has answered ${handler}.`, reply }
}

/** Calls a handler of a running actor, or of a key, whose actor that starts. */
export async function callHandler(
  cluster: Cluster,
  target: Target,
  handler: string,
  args: readonly unknown[],
  maxStateChars: number,
): Promise<ValueText> {
  const what = { handler, args: JSON.stringify(args), maxStateChars }
  const name = nameOfTarget(target)
  const { answers } = await cluster.askAll('shards', null)
  const owners = answers.flatMap(({ value, ...place }) => value.tables.map(({ group }) => ({ ...place, group })))
  const owner = owners
    .filter(({ group }) =>
      'group' in target ? group === target.group : name === group || name.startsWith(`${group}/`),
    )
    .toSorted((a, b) => b.group.length - a.group.length)[0]
  // A name such as `carts/ann` may also be that of a plain actor.
  const located = owner !== undefined && 'group' in target ? undefined : await locate(cluster, target)
  const found = located?.found
  if (found !== undefined) return await cluster.askOne(found, 'call', { id: found.id, ...what }, ACTION_TIMEOUT_MS)
  if (owner === undefined) throw notFound(target, located!)
  const key = name.slice(owner.group.length + 1)
  return await cluster.askOne(owner, 'callKey', { group: owner.group, key, ...what }, ACTION_TIMEOUT_MS)
}

export async function replaceReplica(
  cluster: Cluster,
  { group, from, to }: ActionInput<'replaceReplica'>,
): Promise<Done> {
  await cluster.member(to)
  const found = await find(cluster, { group, key: '' })
  await cluster.askOne(found, 'replaceReplica', { id: found.id, from, to }, REPLACE_TIMEOUT_MS)
  return { message: `${group} has a new replica on node ${to}, in place of that on node ${from}.` }
}

export async function breakLock(cluster: Cluster, { server, lock, token }: ActionInput<'breakLock'>): Promise<Done> {
  const found = await find(cluster, { actor: server })
  const count = await cluster.askOne(
    found,
    'breakLock',
    { id: found.id, lock, token: token ?? null },
    ACTION_TIMEOUT_MS,
  )
  if (count === 0)
    throw new InspectError(
      'not-found',
      `${token === undefined ? 'nobody holds' : `token ${token} does not hold`} the lock '${lock}'`,
    )
  return { message: `The lock ${lock} is taken from ${count === 1 ? 'its holder' : `${count} holders`}.` }
}
