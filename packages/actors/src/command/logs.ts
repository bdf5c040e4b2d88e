// The command `logs`: the log lines, faults, dead letters and actions of all nodes.
//
// Invariant: an entry starts with its time in the first column. All its further lines are indented, so that a user's
// text cannot pass for another entry.
import type { LogLine } from '../inspect/api.ts'
import { kindOfLine } from '../inspect/format.ts'
import { type Style, styled } from './cell.ts'
import { type Command, CommandError, EXIT } from './command.ts'
import type { Screen } from './screen.ts'

const LEVELS: readonly string[] = ['info', 'warn', 'error'] satisfies LogLine['level'][]
const STYLE_OF_LEVEL: Readonly<Record<LogLine['level'], Style | undefined>> = {
  info: undefined,
  warn: 'yellow',
  error: 'red',
}

export const logs: Command = {
  name: 'logs',
  summary: 'the log, faults and dead letters of all nodes',
  options: {
    follow: { short: 'f', help: 'go on with new lines as they come' },
    level: { value: 'LEVEL', help: 'the lowest level to show: info, warn or error' },
    node: { value: 'NODE', help: 'only the lines of this node' },
    details: { help: 'also stacks, and the data of log lines' },
  },
  async run(call) {
    const [level, node] = [call.text('level') ?? 'info', call.text('node')]
    const lowest = LEVELS.indexOf(level)
    if (lowest < 0) throw new CommandError(EXIT.usage, `--level takes ${LEVELS.join(', ')}, and not '${level}'`)
    let [shown, hasGap] = [0, false]
    for await (const line of call.inspector().logs({ follow: call.flag('follow') })) {
      const isWanted = line.kind === 'gap' || LEVELS.indexOf(line.level) >= lowest
      if (!isWanted || (node !== undefined && line.node !== node)) continue
      call.output.write(line, screen => drawLine(screen, line, call.flag('details')))
      shown++
      hasGap ||= line.kind === 'gap'
    }
    if (shown === 0) call.output.remark('no recent line matches; --follow waits for new ones')
    return hasGap ? EXIT.incomplete : EXIT.ok
  },
}

function drawLine(screen: Screen, line: LogLine, showsDetail: boolean): void {
  const time = new Date(line.at).toLocaleTimeString('en-GB', {
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
    fractionalSecondDigits: 3,
  })
  const about = line.actor === null ? '' : `${line.actor.label}${line.handler === null ? '' : ` ${line.handler}`}: `
  const [first, ...rest] = line.text.split('\n')
  screen.paragraph([
    styled('dim', `${time}  ${line.node}  `),
    styled(STYLE_OF_LEVEL[line.level], kindOfLine(line).padEnd(11)),
    '  ',
    styled('bold', about),
    first!,
  ])
  if (rest.length > 0) screen.block(rest.join('\n'))
  if (showsDetail && line.detail !== null) screen.block(line.detail, 'dim')
}
