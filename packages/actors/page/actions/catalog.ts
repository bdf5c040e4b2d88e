// Every action that the page offers: what it asks, what it warns of, and the call that it makes.
//
// Invariant: an action names its subject exactly. A lock is broken by its holder's token, so a confirmation that comes
// late never hits the next holder.
import { describeRuns, DOWN_WITHOUT_MAJORITY, parseJson } from '../format.ts'
import type {
  ActionInput,
  ActionResult,
  ActorDetail,
  KeyTarget,
  LockRow,
  MessageRow,
  MessageTarget,
  Target,
} from '../inspector.ts'
import type { Action, Outcome } from './dialog.tsx'
import { checkJson } from './check-json.ts'
import { typedName } from './fields.tsx'

export const drain = (node: string): Action => ({
  verb: 'Drain',
  subject: `node ${node}`,
  consequence:
    'Its actors move to other nodes, with their state and their messages. It then takes no new ones until it restarts.',
  async run(inspector) {
    const { message, left } = await inspector.act('drain', { node })
    if (left.length === 0) return { message }
    return {
      message,
      isPartial: true,
      reply: { text: left.map(({ actor, why }) => `${actor}: ${why}`).join('\n'), truncated: false },
    }
  },
})

export const declareDown = (node: string, hasMajority: boolean): Action => ({
  verb: 'Declare down',
  subject: `node ${node}`,
  consequence: hasMajority
    ? 'The others go on without it. If it still runs, its system closes. State that only this node has is lost.'
    : `${DOWN_WITHOUT_MAJORITY} State that only this node has is lost.`,
  isDestructive: true,
  fields: [typedName(node)],
  run: inspector => inspector.act('down', { node }),
})

export const recover = (node: string): Action => ({
  verb: 'Recover',
  subject: `from the disk of node ${node}`,
  consequence:
    'Do this only if the majority is lost for good. This node’s system closes, and the dashboard with it. Its next start founds a new cluster from its disk alone. Writes that it has not seen are lost.',
  isDestructive: true,
  fields: [typedName(node)],
  run: inspector => inspector.act('recover', { node }),
})

export const move = (actor: ActorDetail, nodes: readonly string[]): Action => ({
  verb: 'Move',
  subject: actor.label,
  consequence: `It moves with its state, its mailbox and its timers.${'key' in actor.target ? ' A key stays there until its actor ends or its shard moves.' : ''}`,
  fields: [
    { name: 'node', label: 'To node', options: [...nodes.filter(node => node !== actor.node), actor.node] },
    {
      name: 'thread',
      label: 'Thread',
      isOptional: true,
      check: value => (/^(\d+|main)$/.test(value) ? '' : 'Write the number of a thread, or main.'),
    },
  ],
  run(inspector, valueOf) {
    const thread = valueOf('thread') === '' ? {} : { thread: Number(valueOf('thread').replace('main', '0')) }
    return inspector.act('move', { target: actor.target, node: valueOf('node'), ...thread })
  },
})

export const end = ({ target, label }: ActorDetail): Action => ({
  verb: 'End',
  subject: label,
  consequence:
    'It ends at once, even in the middle of a turn. Its waiting messages become dead letters, and state that is not stored is lost.',
  isDestructive: true,
  run: inspector => inspector.act('end', { target }),
})

/** A key that does not run has no list of handlers, so the user types the name. */
export const call = (target: Target, label: string, handlers?: readonly string[]): Action => ({
  verb: 'Call',
  subject: label,
  consequence: 'The handler runs as if your program had asked, and may change the state.',
  fields: [
    { name: 'handler', label: 'Handler', ...(handlers && { options: handlers }) },
    {
      name: 'args',
      label: 'Arguments, as JSON with commas between',
      isOptional: true,
      placeholder: '"apples", 3',
      check: value => checkJson(`[${value}]`),
    },
  ],
  run: (inspector, valueOf) =>
    inspector.act('call', {
      target,
      handler: valueOf('handler'),
      args: parseJson(`[${valueOf('args')}]`) as unknown[],
    }),
})

export const replaceReplica = (group: string, from: string, freeNodes: readonly string[]): Action => ({
  verb: 'Replace',
  subject: `the replica of ${group} on ${from}`,
  consequence: 'This replica ends, and a new one catches up from the others. The group needs its majority for that.',
  fields: [{ name: 'to', label: 'New replica on node', options: [...freeNodes, from] }],
  run: (inspector, valueOf) => inspector.act('replaceReplica', { group, from, to: valueOf('to') }),
})

export const decommission = (node: string): Action => ({
  verb: 'Decommission',
  subject: `node ${node}`,
  consequence:
    'All its replicas move to other nodes while they keep answering, and the cluster then forgets it. This may take minutes.',
  fields: [typedName(node)],
  run: inspector => inspector.act('decommission', { node }),
})

export const rebalanceReplicas: Action = {
  verb: 'Rebalance',
  subject: 'the replicas',
  consequence:
    'Replicas move from the nodes with the most to those with the fewest. Those must then be decommissioned before they are removed.',
  run: inspector => inspector.act('rebalanceReplicas', {}),
}

export const acceptLoss = (node: string): Action => ({
  verb: 'Accept loss',
  subject: `of the disk of node ${node}`,
  consequence:
    'Groups and keys that existed only on lost disks start from their initial state. Never start a node from that disk again.',
  isDestructive: true,
  fields: [typedName(node)],
  run: inspector => inspector.act('acceptLoss', { node }),
})

export const breakLock = ({ server, lock }: LockRow, token: string): Action => ({
  verb: 'Break',
  subject: `lock ${lock}`,
  consequence: `The holder with token ${token} loses the lock, and the next waiter gets a higher token. The old holder may go on working until it notices.`,
  isDestructive: true,
  run: inspector => inspector.act('breakLock', { server, lock, token }),
})

export const resume = ({ group, key }: KeyTarget): Action => ({
  verb: 'Resume',
  subject: `run ${group}/${key}`,
  consequence: 'The run tries again where it is stuck. Steps that are done do not run again.',
  run: inspector => inspector.act('resume', { group, key }),
})

const outcomeOf = ({ message, incomplete }: ActionResult<'retryRuns'>): Outcome => ({
  message,
  isPartial: incomplete !== null,
})

export const retryRuns = (runs: ActionInput<'retryRuns'>): Action => ({
  verb: runs.key === undefined ? 'Retry all' : 'Retry',
  subject: describeRuns(runs).replace(/^all /, ''),
  consequence:
    'A run goes on from the step that has failed. Steps that were undone run again, and others that are done do not.',
  run: inspector => inspector.act('retryRuns', runs).then(outcomeOf),
})

export const deleteRuns = (runs: ActionInput<'deleteRuns'>): Action => ({
  verb: runs.key === undefined ? 'Delete all' : 'Delete',
  subject: describeRuns(runs).replace(/^all /, ''),
  consequence: `A deleted run cannot be retried, and its key can start a new one.${runs.status === 'stuck' ? ' Its steps are not undone.' : ''}`,
  isDestructive: true,
  fields: runs.key === undefined ? [typedName(runs.group, 'workflow')] : [],
  run: inspector => inspector.act('deleteRuns', runs).then(outcomeOf),
})

export const cancel = ({ group, key }: KeyTarget): Action => ({
  verb: 'Cancel run', // a button that says only "Cancel" seems to close the dialog
  subject: `${group}/${key}`,
  consequence: 'The run stops, and undoes its steps. It cannot be resumed.',
  isDestructive: true,
  fields: [
    {
      name: 'force',
      label: 'End it at once, and undo nothing. Use this if its code no longer fits its steps.',
      isSwitch: true,
    },
  ],
  run: (inspector, valueOf) => inspector.act('cancel', { group, key, force: valueOf('force') !== '' }),
})

export const signal = ({ group, key }: KeyTarget): Action => ({
  verb: 'Signal',
  subject: `run ${group}/${key}`,
  consequence: 'The run gets the signal as if your program had sent it.',
  fields: [
    { name: 'signal', label: 'Name of the signal' },
    { name: 'value', label: 'Value, as JSON', isOptional: true, placeholder: '{ "approved": true }', check: checkJson },
  ],
  run(inspector, valueOf) {
    const value = valueOf('value') === '' ? {} : { value: parseJson(valueOf('value')) }
    return inspector.act('signal', { group, key, name: valueOf('signal'), ...value })
  },
})

export const retry = ({ group, key, name }: MessageTarget): Action => ({
  verb: 'Retry',
  subject: `message ${name} of ${group}/${key}`,
  consequence: 'Its handler runs again now, without waiting for the next attempt.',
  run: inspector => inspector.act('retry', { group, key, name }),
})

export const discard = ({ group, key, name, rule }: MessageRow): Action => ({
  verb: 'Discard',
  subject: `message ${name} of ${group}/${key}`,
  consequence:
    rule === null
      ? 'The message is deleted from the store, and is never handled.'
      : 'This reminder repeats. It skips this time, and goes on at its next.',
  isDestructive: true,
  fields: [
    {
      name: 'force',
      label: `Do not wait for its actor${rule === null ? '' : ', and end its schedule'}. An attempt that is running may still take effect.`,
      isSwitch: true,
    },
  ],
  run: (inspector, valueOf) => inspector.act('discard', { group, key, name, force: valueOf('force') !== '' }),
})

export const backup = (node: string): Action => ({
  verb: 'Back up',
  subject: `on node ${node}`,
  consequence: 'The node writes a backup into a new folder on its own machine. The system keeps running.',
  fields: [
    { name: 'folder', label: 'New folder', placeholder: 'backups/monday' },
    { name: 'partial', label: 'Save the rest, even if a node with data is down.', isSwitch: true },
  ],
  run: (inspector, valueOf) =>
    inspector.act('backup', { folder: valueOf('folder'), partial: valueOf('partial') !== '' }),
})
