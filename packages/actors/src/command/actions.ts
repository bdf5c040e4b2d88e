// The commands that change a cluster: one for each action of the Inspector.
//
// Invariants:
// - An action runs only after a person has confirmed it, or with `--yes`. The question names the cluster and the harm.
// - A dashboard that allows no actions is found out before the question.
import { resolve } from 'node:path'
import type { ActionInput, ActionName, ActionResult, ReplicasMoved } from '../inspect/api.ts'
import { followMove } from '../inspect/actions/follow-move.ts'
import { describeProgress, describeRuns, DOWN_WITHOUT_MAJORITY, labelOf, threadName } from '../inspect/format.ts'
import { markForRecovery } from '../system/cluster/recovery.ts'
import { styled } from './cell.ts'
import { type Command, CommandError, defined, EXIT, type Invocation } from './command.ts'
import { FILTER_OPTIONS, filterOf } from './lists.ts'
import type { Screen } from './screen.ts'
import { KEY_OPTION, keyOf, targetOf } from './target.ts'
import { valueIn } from './value-argument.ts'
import { valueOf } from './value-text.ts'

interface ActionCommand<N extends ActionName> extends Omit<Command, 'run'> {
  input(call: Invocation): ActionInput<N>
  question(input: ActionInput<N>, call: Invocation): string | Promise<string>
  /** Waits for the end of an action that has only started. */
  finish?(call: Invocation, started: ActionResult<N>): Promise<ActionResult<N>>
  /** Writes what the result has beside its message. */
  draw?(screen: Screen, result: ActionResult<N>): void
  /** True if the action has done only a part of its work. A script must not go on then. */
  isPartial?(result: ActionResult<N>): boolean
}

const MAX_SHOWN_ACTORS = 10
const PROGRESS_INTERVAL_MS = 2_000

function commandFor<N extends ActionName>(action: N, command: ActionCommand<N>): Command {
  const { name, takes = [], summary, worksOn } = command
  return {
    name,
    takes,
    summary,
    ...defined({ worksOn }),
    options: { ...command.options, yes: { short: 'y', help: 'do not ask first' } },
    async run(call) {
      const input = command.input(call)
      if (!call.flag('yes')) await confirm(call, await command.question(input, call))
      const answer = await call.inspector().act(action, input)
      const result = (await command.finish?.(call, answer)) ?? answer
      call.output.write(result, screen => {
        screen.paragraph([result.message], 0)
        command.draw?.(screen, result)
      })
      return command.isPartial?.(result) === true ? EXIT.failed : EXIT.ok
    },
  }
}

async function confirm(call: Invocation, question: string): Promise<void> {
  const { cluster, node, pid, allowsActions } = await call.inspector().view('about')
  if (!allowsActions)
    throw new CommandError(
      EXIT.refused,
      'this dashboard is read-only; start it with dashboard(system, { actions: true })',
    )
  await ask(call, `In ${node === 'local' ? `process ${pid}` : `cluster ${cluster}`}: ${question}`)
}
async function ask({ output }: Invocation, question: string): Promise<void> {
  if (output.terminal.stdin.isTTY !== true)
    throw new CommandError(
      EXIT.usage,
      `nothing was done, as there is no terminal to ask. To confirm, pass --yes:\n${question}`,
    )
  if (!(await output.confirm(question))) throw new CommandError(EXIT.failed, 'nothing was done')
}

/** Waits for a move of replicas, and writes its progress to standard error whenever that has changed. */
function showProgress(call: Invocation, { move }: ReplicasMoved): Promise<ReplicasMoved> {
  let shown = { text: '', at: -Infinity }
  return followMove(call.inspector(), move, progress => {
    const [text, at] = [describeProgress(progress), performance.now()]
    if (progress.remaining === null || text === shown.text || at < shown.at + PROGRESS_INTERVAL_MS) return
    shown = { text, at }
    call.output.remark(text)
  })
}

const RECOVERY_WARNING = 'Confirmed changes may be lost. The other nodes must never return with their data.'
const recoverRunningNode = commandFor('recover', {
  name: 'recover',
  takes: ['NODE'],
  summary: "found the cluster again from one node's disk",
  options: { 'data-dir': { value: 'FOLDER', help: "the node's dataDir, if the node does not run" } },
  worksOn: (node, [target]) => node === target,
  input: ({ args }) => ({ node: args[0]! }),
  question: ({ node }) =>
    `Close node ${node}, so that its next start founds a new cluster from its disk alone? ${RECOVERY_WARNING}`,
})
/** A node without a majority may not start at all. It has no dashboard then, so `--data-dir` marks its folder directly. */
const recover: Command = {
  ...recoverRunningNode,
  async run(call) {
    const folder = call.text('data-dir')
    if (folder === undefined) return await recoverRunningNode.run(call)
    const [node, dataDir] = [call.args[0]!, resolve(call.output.terminal.cwd, folder)]
    if (!call.flag('yes'))
      await ask(call, `Let node ${node} found a new cluster from ${dataDir} alone? ${RECOVERY_WARNING}`)
    await markForRecovery({ dataDir, node }).catch((error: unknown) => {
      throw new CommandError(EXIT.failed, (error as Error).message)
    })
    const message = `Node ${node} will found a new cluster from its disk. Start it, and then the other nodes with empty folders.`
    call.output.write({ message }, screen => screen.paragraph([message], 0))
    return EXIT.ok
  },
}

const ON_RUNS = {
  options: { ...FILTER_OPTIONS, ...KEY_OPTION },
  input(call: Invocation): ActionInput<'retryRuns'> {
    const target = targetOf(call)
    return { ...('actor' in target ? { group: target.actor } : target), ...filterOf(call) }
  },
  isPartial: ({ incomplete }: ActionResult<'retryRuns'>) => incomplete !== null,
}
const retryRuns = commandFor('retryRuns', {
  ...ON_RUNS,
  name: 'retry',
  takes: ['GROUP[/KEY]', '[NAME]'],
  summary: 'retry failed runs, or the message NAME',
  options: { ...ON_RUNS.options, force: { help: 'skip finished steps that a catch may have taken back' } },
  input: call => ({ ...ON_RUNS.input(call), ...(call.flag('force') && { force: true }) }),
  question: runs =>
    `Retry ${describeRuns(/\bstatus *=/.test(runs.where ?? '') ? runs : { status: 'failed', ...runs })}? Steps that were undone run again.`,
})
const retryMessage = commandFor('retry', {
  ...retryRuns,
  input: call => ({ ...keyOf(call), name: call.args[1]! }),
  question: input => `Try the message ${input.name} of ${labelOf(input)} again?`,
})
const retry: Command = { ...retryRuns, run: call => (call.args.length === 1 ? retryRuns : retryMessage).run(call) }

export const ACTIONS: readonly Command[] = [
  commandFor('drain', {
    name: 'drain',
    takes: ['NODE'],
    summary: 'move all actors off a node',
    input: ({ args }) => ({ node: args[0]! }),
    question: ({ node }) => `Move all actors off node ${node}? It takes no new ones until it restarts.`,
    draw(screen, { left }) {
      for (const { actor, why } of left.slice(0, MAX_SHOWN_ACTORS)) screen.paragraph([`  ${actor} stays: ${why}`])
      if (left.length > MAX_SHOWN_ACTORS)
        screen.line(styled('dim', '  More stay. `troupe actors --node NODE` lists them.'))
    },
    isPartial: ({ left }) => left.length > 0,
  }),
  commandFor('down', {
    name: 'down',
    takes: ['NODE'],
    summary: 'declare a node down, so that the others go on',
    worksOn: (node, [target]) => node !== target,
    input: ({ args }) => ({ node: args[0]! }),
    async question({ node }, call) {
      const { majority } = await call.inspector().view('nodes')
      return `Declare node ${node} down? What it has only in memory is lost.${majority ? '' : ` ${DOWN_WITHOUT_MAJORITY}`}`
    },
  }),
  commandFor('move', {
    name: 'move',
    takes: ['ACTOR'],
    summary: 'move an actor to another node or thread',
    options: {
      node: { value: 'NODE', help: 'the node to move it to' },
      thread: { value: 'N', help: 'the thread to move it to: its number, or main' },
      ...KEY_OPTION,
    },
    input(call) {
      const thread = call.text('thread') === 'main' ? 0 : call.integer('thread')
      const place = defined({ node: call.text('node'), thread })
      if (Object.keys(place).length === 0)
        throw new CommandError(EXIT.usage, 'say where to: pass --node, --thread or both')
      return { target: targetOf(call), ...place }
    },
    question: ({ target, node, thread }) => {
      const place = [node && `node ${node}`, thread !== undefined && threadName(thread)]
      return `Move ${labelOf(target)} to ${place.filter(Boolean).join(', ')}?`
    },
  }),
  commandFor('end', {
    name: 'end',
    takes: ['ACTOR'],
    summary: 'end an actor at once',
    options: KEY_OPTION,
    input: call => ({ target: targetOf(call) }),
    question: ({ target }) => `End ${labelOf(target)}? Its mailbox, and state that is not stored, are lost.`,
  }),
  commandFor('call', {
    name: 'call',
    takes: ['ACTOR', 'HANDLER', '[ARG…]'],
    summary: 'call a handler; an ARG is JSON or a word',
    options: KEY_OPTION,
    input: call => ({ target: targetOf(call), handler: call.args[1]!, args: call.args.slice(2).map(valueIn) }),
    question: ({ target, handler, args = [] }) =>
      `Call ${handler}(${JSON.stringify(args).slice(1, -1)}) of ${labelOf(target)}?`,
    draw(screen, { reply }) {
      if (reply.text !== 'undefined') screen.block(valueOf(reply))
    },
  }),
  commandFor('replaceReplica', {
    name: 'replace-replica',
    takes: ['GROUP', 'FROM', 'TO'],
    summary: 'replace a replica by one on another node',
    input: ({ args }) => ({ group: args[0]!, from: args[1]!, to: args[2]! }),
    question: ({ group, from, to }) => `Delete the replica of ${group} on node ${from}, and start one on node ${to}?`,
  }),
  commandFor('decommission', {
    name: 'decommission',
    takes: ['NODE'],
    summary: 'move all replicas off a node, and forget it',
    input: ({ args }) => ({ node: args[0]!, detach: true }),
    question: ({ node }) => `Move all replicas of node ${node} to other nodes, and forget the node?`,
    finish: showProgress,
  }),
  commandFor('rebalanceReplicas', {
    name: 'rebalance-replicas',
    summary: 'even out the replicas over the nodes',
    input: () => ({ detach: true }),
    question: () =>
      'Move replicas to the nodes with the fewest? Those must then be decommissioned before they are removed.',
    finish: showProgress,
  }),
  commandFor('acceptLoss', {
    name: 'accept-loss',
    takes: ['NODE'],
    summary: "give up the data on a node's lost disk",
    input: ({ args }) => ({ node: args[0]! }),
    question: ({ node }) =>
      `Give up the lost disk of node ${node}? Groups and keys that existed only on lost disks start from their initial state.`,
  }),
  commandFor('deleteReplicated', {
    name: 'delete-replicated',
    takes: ['GROUP'],
    summary: 'delete a replicated group and its keys',
    input: ({ args }) => ({ group: args[0]! }),
    question: ({ group }) => `Delete the replicated group ${group} and all its keys, on all nodes and for good?`,
  }),
  recover,
  commandFor('breakLock', {
    name: 'break-lock',
    takes: ['SERVER', 'LOCK', '[TOKEN]'],
    summary: 'take a lock from its holders, or from one',
    input: ({ args }) => ({ server: args[0]!, lock: args[1]!, ...defined({ token: args[2] }) }),
    question: ({ lock, token }) =>
      `Take the lock ${lock} from ${token === undefined ? 'its holders' : `the holder of token ${token}`}? Work that does not check its fencing token may overlap with the next holder's.`,
  }),
  commandFor('resume', {
    name: 'resume',
    takes: ['RUN'],
    summary: 'let a stuck run try again',
    options: KEY_OPTION,
    input: keyOf,
    question: run => `Resume the run ${labelOf(run)}?`,
  }),
  commandFor('cancel', {
    name: 'cancel',
    takes: ['RUN'],
    summary: 'cancel a run, which undoes its steps',
    options: { force: { help: 'end it at once, and undo nothing' }, ...KEY_OPTION },
    input: call => ({ ...keyOf(call), force: call.flag('force') }),
    question: run =>
      `Cancel the run ${labelOf(run)}, ${run.force === true ? 'without undoing' : 'and undo'} its steps?`,
  }),
  commandFor('signal', {
    name: 'signal',
    takes: ['RUN', 'NAME', '[VALUE]'],
    summary: 'send a signal to a run',
    options: KEY_OPTION,
    input: call => ({
      ...keyOf(call),
      name: call.args[1]!,
      ...(call.args.length > 2 && { value: valueIn(call.args[2]!) }),
    }),
    question: input => `Send the signal ${input.name} to the run ${labelOf(input)}?`,
  }),
  retry,
  commandFor('deleteRuns', {
    ...ON_RUNS,
    name: 'delete',
    takes: ['WORKFLOW[/KEY]'],
    summary: 'delete an ended run, or all with a --status',
    question: runs => `Delete ${describeRuns(runs)} for good? Steps that have not been undone stay done.`,
  }),
  commandFor('discard', {
    name: 'discard',
    takes: ['GROUP/KEY', 'NAME'],
    summary: 'delete a failing message',
    options: { force: { help: 'delete any stored message, and end a reminder that repeats' }, ...KEY_OPTION },
    input: call => ({ ...keyOf(call), name: call.args[1]!, force: call.flag('force') }),
    question: input => {
      const caveat =
        input.force === true
          ? 'A reminder that repeats never fires again. An attempt that is running may still take effect.'
          : 'A reminder that repeats goes on at its next time.'
      return `Delete the message ${input.name} of ${labelOf(input)} for good? ${caveat}`
    },
  }),
  commandFor('backup', {
    name: 'backup',
    takes: ['FOLDER'],
    summary: "write a backup, on the node's machine",
    options: { partial: { help: 'save the rest, even if a node with data is down' } },
    input: call => ({
      folder: call.isLocal ? resolve(call.output.terminal.cwd, call.args[0]!) : call.args[0]!,
      // a node of release 0.8.0 rejects the field `partial`, so send it only if it is set
      ...(call.flag('partial') && { partial: true }),
    }),
    question: ({ folder }) => `Write a backup into ${folder}, on the machine of the node that answers?`,
  }),
]
