// Runs one command line of `troupe`: finds its subcommand, checks its arguments, and turns errors into exit codes.
//
// Invariant: wrong usage is refused before anything is sent to a dashboard.
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util'
import { troupeVersion } from '../core/peers/release.ts'
import { InspectError, type InspectErrorCode, type Inspector } from '../inspect/api.ts'
import { connect } from '../inspect/client.ts'
import { runningDashboards } from '../dashboard/running.ts'
import { ACTIONS } from './actions.ts'
import { actors, behaviors, inspect } from './actor-views.ts'
import { canStop } from './can-stop.ts'
import { nodes, problems, systems } from './cluster-views.ts'
import { type Command, CommandError, EXIT, type ExitCode, type Invocation, type Option } from './command.ts'
import { create } from './create.ts'
import { withFailover } from './failover.ts'
import { groups, locks, shards } from './group-views.ts'
import { COMMON_OPTIONS, commonOptionsOf, generalHelp, helpOf, usageOf } from './help.ts'
import { locate, peersOf, type Wanted } from './locate.ts'
import { logs } from './logs.ts'
import { Output, type Terminal } from './output.ts'
import { keys, messages, readers, runs } from './store-views.ts'
import { profile, waits } from './thread-views.ts'
import { top } from './top.ts'

const SECTIONS: Readonly<Record<string, readonly Command[]>> = {
  Start: [create],
  See: [
    problems,
    top,
    nodes,
    behaviors,
    actors,
    inspect,
    waits,
    profile,
    groups,
    canStop,
    shards,
    locks,
    keys,
    messages,
    runs,
    readers,
    logs,
    systems,
  ],
  'Repair (each asks first; the dashboard must allow actions)': ACTIONS,
}
const COMMANDS: readonly Command[] = Object.values(SECTIONS).flat()

const EXIT_OF_ERROR: Readonly<Record<InspectErrorCode, ExitCode>> = {
  'bad-request': EXIT.usage,
  'too-large': EXIT.usage,
  unauthorized: EXIT.refused,
  forbidden: EXIT.refused,
  'not-found': EXIT.failed,
  failed: EXIT.failed,
  unanswered: EXIT.incomplete,
  unreachable: EXIT.unreachable,
}

/** How the dashboards of all releases refuse a request that they do not know (inspect/inputs.ts). */
const UNKNOWN_REQUEST = /^(there is no (view|action)|(view|action) \w+: it has no) '/

export async function run(argv: readonly string[], terminal: Terminal): Promise<ExitCode> {
  try {
    const named = commandIn(argv)
    const command = named === undefined ? undefined : commandNamed(named.name)
    const rest = argv.filter((word, at) => at !== named?.at && !(at === 0 && word === 'help'))
    if (command === undefined || argv[0] === 'help') {
      parse(rest, COMMON_OPTIONS, '')
      return showHelp(command === undefined ? generalHelp(SECTIONS) : helpOf(command), terminal)
    }
    const call = invocationOf(command, rest, terminal)
    if (call.flag('help')) return showHelp(helpOf(command), terminal)
    checkCount(command, call.args.length)
    return await command.run(call).catch(async (error: unknown) => {
      throw await blameOldDashboard(error, call)
    })
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof InspectError)) throw error
    new Output(terminal, false).remark(error.message)
    return error instanceof CommandError ? error.exitCode : EXIT_OF_ERROR[error.code]
  }
}

/** The command asks only for views, actions and fields that its own release has. A dashboard that lacks one is older. */
async function blameOldDashboard(error: unknown, call: Invocation): Promise<unknown> {
  if (!(error instanceof InspectError && UNKNOWN_REQUEST.test(error.message))) return error
  const { nodes } = await call.inspector().view('nodes')
  const { node, release } = nodes.find(({ self }) => self)!
  const text = `node ${node} runs Troupe ${troupeVersion(release)}, which is too old for this command: upgrade it, or choose another node with --pid or --url`
  return new InspectError(error.code, text)
}

function showHelp(text: string, { stdout }: Terminal): ExitCode {
  stdout.write(`${text}\n`)
  return EXIT.ok
}

/** Finds the subcommand's name, which the common options and `help` may precede. */
function commandIn(argv: readonly string[]): { name: string; at: number } | undefined {
  const { tokens } = parseArgs({ args: [...argv], options: configOf(COMMON_OPTIONS), strict: false, tokens: true })
  const words = tokens.filter(token => token.kind === 'positional')
  const word = words[argv[0] === 'help' ? 1 : 0]
  return word && { name: word.value, at: word.index }
}
function commandNamed(name: string): Command {
  const command = COMMANDS.find(one => one.name === name)
  if (command !== undefined) return command
  const similar = COMMANDS.filter(one => one.name.startsWith(name.slice(0, 3))).map(one => one.name)
  const advice = similar.length > 0 && name !== '' ? `did you mean ${similar.join(' or ')}?` : 'see `troupe --help`'
  throw new CommandError(EXIT.usage, `there is no command '${name}'; ${advice}`)
}

function invocationOf(command: Command, argv: readonly string[], terminal: Terminal): Invocation {
  const { values, positionals } = parse(argv, { ...commonOptionsOf(command), ...command.options }, `${command.name} `)
  const { env, cwd } = terminal
  if ('url' in values && 'pid' in values) throw new CommandError(EXIT.usage, 'pass --url or --pid, and not both')
  const url = 'pid' in values ? undefined : ((values['url'] as string | undefined) ?? (env['TROUPE_URL'] || undefined))
  let inspector: Inspector | undefined
  const call: Invocation = {
    args: positionals,
    isLocal: url === undefined,
    output: new Output(terminal, values['json'] === true),
    text: option => (option in values ? [values[option] as string | string[]].flat().join(' ') : undefined),
    flag: option => values[option] === true,
    integer(option) {
      const text = call.text(option)
      if (text === undefined) return undefined
      if (/^\d{1,15}$/.test(text)) return Number(text)
      throw new CommandError(EXIT.usage, `--${option} takes a whole number, and not '${text}'`)
    },
    inspector() {
      const token = call.text('token') ?? (env['TROUPE_TOKEN']?.trim() || undefined)
      const worksOn = (node: string): boolean => command.worksOn?.(node, positionals) ?? true
      return (inspector ??= inspectorFor({ url, token, pid: call.integer('pid'), cwd, worksOn }))
    },
  }
  return call
}

/** A user who has named no dashboard means the cluster, and so any of its nodes. */
function inspectorFor(wanted: Wanted): Inspector {
  const running = runningDashboards()
  const chosen = locate(wanted, running)
  const local = wanted.pid === undefined ? running.find(dashboard => dashboard === chosen) : undefined
  return local === undefined
    ? connect(chosen)
    : withFailover(local, () => peersOf(local, wanted, runningDashboards()), connect)
}

type Parsed = { values: Readonly<Record<string, unknown>>; positionals: string[] }
function parse(argv: readonly string[], options: Readonly<Record<string, Option>>, prefix: string): Parsed {
  try {
    return parseArgs({ args: [...argv], options: configOf(options), allowPositionals: true })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const unknown = code === 'ERR_PARSE_ARGS_UNKNOWN_OPTION' ? /'(.*?)'/s.exec(message)?.[1] : undefined
    const advice = /^-\d/.test(unknown ?? '') ? 'put `--` before a negative number' : `see \`troupe ${prefix}--help\``
    throw new CommandError(EXIT.usage, unknown === undefined ? message : `there is no option ${unknown}; ${advice}`)
  }
}
function configOf(options: Readonly<Record<string, Option>>): ParseArgsOptionsConfig {
  const entries = Object.entries(options).map(([name, { value, short, repeats: multiple = false }]) => {
    return [
      name,
      { type: value === undefined ? 'boolean' : 'string', multiple, ...(short !== undefined && { short }) },
    ] as const
  })
  return Object.fromEntries(entries)
}

function checkCount(command: Command, given: number): void {
  const { takes = [] } = command
  const least = takes.filter(word => !word.startsWith('[')).length
  const most = takes.at(-1)?.endsWith('…]') === true ? Infinity : takes.length
  if (given >= least && given <= most) return
  const fault = given < least ? `${takes[given]} is missing` : 'there are too many arguments'
  throw new CommandError(EXIT.usage, `${fault}. Usage: troupe ${usageOf(command)}`)
}
