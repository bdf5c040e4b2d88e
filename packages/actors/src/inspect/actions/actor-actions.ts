// The actions on actors, replicas and locks. Each finds the actor's thread, and has its probe act.
//
// Invariant: an action is sent once, and never repeated. After a timeout nobody knows whether it has taken effect.
import { messageOf } from '../../core/errors.ts'
import type { Discarded } from '../../persistent/messages/discard.ts'
import { locate, type Located, nameOfTarget } from '../views/actor-views.ts'
import {
  type ActionInput,
  type ActionResult,
  describePlace,
  describeUnanswered,
  type Done,
  InspectError,
} from '../api.ts'
import type { Cluster, ThreadPlace } from '../questions/cluster.ts'
import type { KeyTarget, MessageTarget, Target, ValueText } from '../views.ts'

/** Calls and moves have their own deadlines, which are shorter unless the program has raised them. */
const ACTION_TIMEOUT_MS = 30_000
/** A new replica has 60 s to catch up. */
const REPLACE_TIMEOUT_MS = 70_000
const WAKE_TIMEOUT_MS = 5_000

export const nameOfKey = ({ group, key }: KeyTarget): string => nameOfTarget({ group, key })

/** Threads keep what they have found for a while, and an action's target may have started since. */
const forgetSearches = (cluster: Cluster): Promise<unknown> => cluster.askAll('refresh', null)

async function find(cluster: Cluster, target: Target): Promise<NonNullable<Located['found']>> {
  await forgetSearches(cluster)
  const located = await locate(cluster, target)
  if (located.found === undefined) throw notFound(target, located)
  return located.found
}
function notFound(target: Target, { unanswered }: Located): InspectError {
  const name = nameOfTarget(target)
  if (unanswered.length === 0) return new InspectError('not-found', `no actor '${name}' runs`)
  const silences = unanswered.map(describeUnanswered).join('; ')
  return new InspectError('unanswered', `no actor '${name}' was found, but ${silences}`)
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
  const isEnding = (await cluster.askOne(found, 'end', { id: found.id }, ACTION_TIMEOUT_MS)) === false
  const outcome = isEnding ? 'is ending, but its stopping hook, a child or a goroutine still runs' : 'has ended'
  return { message: `${nameOfTarget(target)} ${outcome}.` }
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
  await forgetSearches(cluster)
  const owner = await ownerOf(cluster, target)
  // A name such as `carts/ann` may also be that of a plain actor.
  const located = owner !== undefined && 'group' in target ? undefined : await locate(cluster, target)
  const found = located?.found
  if (found !== undefined) return await cluster.askOne(found, 'call', { id: found.id, ...what }, ACTION_TIMEOUT_MS)
  if (owner === undefined) throw notFound(target, located!)
  const key = name.slice(owner.group.length + 1)
  return await cluster.askOne(owner, 'callKey', { group: owner.group, key, ...what }, ACTION_TIMEOUT_MS)
}

/** Finds a thread that has the table of the target's group, or copies of its shards. */
async function ownerOf(cluster: Cluster, target: Target): Promise<(ThreadPlace & { group: string }) | undefined> {
  const name = nameOfTarget(target)
  const { answers } = await cluster.askAll('shards', null)
  const owners = answers.flatMap(({ value, ...place }) =>
    [...value.tables, ...value.copies].map(({ group }) => ({ ...place, group })),
  )
  return owners
    .filter(({ group }) =>
      'group' in target ? group === target.group : name === group || name.startsWith(`${group}/`),
    )
    .toSorted((a, b) => b.group.length - a.group.length)[0]
}

/** Starts the actor of a message's key, and has it discard the message. */
export async function discardThroughActor(cluster: Cluster, { group, key, name }: MessageTarget): Promise<Discarded> {
  const target = { group, key }
  const wake = async (): ReturnType<typeof find> => {
    const owner = await ownerOf(cluster, target)
    if (owner === undefined) throw new Error('no node has opened its group')
    await cluster.askOne(owner, 'wakeKey', target, WAKE_TIMEOUT_MS)
    return await find(cluster, target)
  }
  const found = await wake().catch((cause: unknown) => {
    const why = `${nameOfKey(target)} cannot discard the message: ${messageOf(cause)}. With force, it is deleted anyway`
    throw new InspectError('failed', why, { cause })
  })
  return await cluster.askOne(found, 'discardFailing', { id: found.id, name }, ACTION_TIMEOUT_MS)
}

export async function replaceReplica(
  cluster: Cluster,
  { group, from, to }: ActionInput<'replaceReplica'>,
): Promise<Done> {
  if ((await cluster.member(to)).state === 'leaving')
    throw new InspectError('failed', `node ${to} is drained or leaving, and takes no replica until it restarts`)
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
