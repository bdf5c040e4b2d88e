// The commands that show what threads do: `waits` for a program that hangs, and `profile` for one that is slow.
import { mkdirSync, writeFileSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { count, describeWaiter, describeWaitsFor, duration, fileOf, waitedFor } from '../inspect/format.ts'
import { styled } from './cell.ts'
import { figureColumn, noteColumn, optional, textColumn } from './columns.ts'
import { type Command, CommandError, defined, EXIT } from './command.ts'
import { drawRest, LIST_OPTIONS, listQuery } from './lists.ts'

export const waits: Command = {
  name: 'waits',
  summary: 'who waits for what: goroutines, turns, channels',
  options: LIST_OPTIONS,
  async run(call) {
    const view = await call.inspector().view('waits', listQuery(call))
    return call.output.view(view, screen => {
      screen.table(
        view.waits,
        [
          figureColumn('count', row => count(row.count)),
          textColumn('who', describeWaiter),
          figureColumn('for', row => waitedFor(row.ms)),
          optional(textColumn('file', row => fileOf(row.module))),
          noteColumn('waits for', describeWaitsFor),
        ],
        'No goroutine runs, and no turn is open.',
      )
      drawRest(
        screen,
        view.waits.reduce((sum, row) => sum + row.count, 0),
        view.total,
      )
      if (view.channels.length === 0) return
      screen
        .gap()
        .table(view.channels, [
          figureColumn('channel', row => count(row.channel)),
          figureColumn('capacity', row => count(row.capacity)),
          figureColumn('length', row => count(row.length)),
          figureColumn('waiting senders', row => count(row.senders)),
          figureColumn('waiting receivers', row => count(row.receivers)),
        ])
    })
  },
}

export const profile: Command = {
  name: 'profile',
  summary: "a CPU profile of each of a process's threads",
  options: {
    seconds: { value: 'N', help: 'how long: 5 by default, 60 at most' },
    out: { value: 'FOLDER', help: 'where the files go: a new folder here by default' },
  },
  async run(call) {
    const { cwd } = call.output.terminal
    const { threads, ...view } = await call.inspector().view('profile', defined({ seconds: call.integer('seconds') }))
    const time = new Date(view.at).toISOString().slice(0, 19).replaceAll(/\D/g, '')
    const folder = resolve(cwd, call.text('out') ?? `profile-${time}`)
    const files = threads.map(({ thread, profile: data }) => writeProfile(folder, thread, data))
    const shortened = (path: string): string => {
      const short = isAbsolute(path) ? relative(cwd, path) : path
      return short.startsWith('..') ? path : short || '.'
    }
    const result = { ...view, files }
    return call.output.view(result, screen => {
      screen.table(
        view.functions,
        [
          figureColumn('time', row => duration(row.ms)),
          textColumn('function', row => row.name),
          optional(textColumn('threads', row => row.threads.join(', '))),
          noteColumn('busiest line', row => shortened(row.at)),
        ],
        'None of your code has run meanwhile.',
      )
      const advice = `${files.length} profiles are in ${shortened(folder)}. Open them in Chrome's DevTools, or in VS Code.`
      screen.gap().paragraph([styled('dim', advice)], 0)
    })
  },
}

function writeProfile(folder: string, thread: string, data: unknown): string {
  // The name comes from a server, and must not lead out of the folder.
  const file = join(folder, `${thread.replaceAll(/[^\w-]/g, '_')}.cpuprofile`)
  try {
    mkdirSync(folder, { recursive: true })
    writeFileSync(file, JSON.stringify(data))
    return file
  } catch (error) {
    throw new CommandError(EXIT.failed, `cannot write ${file}: ${(error as Error).message}`)
  }
}
