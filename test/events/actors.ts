// Actors that emit and read notes of any size.
import { behavior, event, Refusal } from '@troupe/actors'
import { jetstream, reader } from '@troupe/actors/nats'
import { counter, mergeable } from '@troupe/ring/mergeable'

export const noted = event<string>('noted', { durable: jetstream })

/** A note is its name, padded with dots. */
export const author = behavior(import.meta, {
  name: 'author',
  state: () => ({}),
  handlers: {
    note(ctx, name: string, bytes: number = 0): void {
      noted.emit(ctx, name.padEnd(bytes, '.'))
    },
    notes(ctx, names: readonly string[], bytes: number): void {
      for (const name of names) noted.emit(ctx, name.padEnd(bytes, '.'))
    },
  },
})
export const mergingAuthor = behavior(import.meta, {
  name: 'merging author',
  state: () => mergeable({ notes: counter() }),
  handlers: {
    note(ctx, name: string, bytes: number = 0): void {
      ctx.state.notes.add(1)
      noted.emit(ctx, name.padEnd(bytes, '.'))
    },
  },
})

/** Keeps `name`, or `name:length` of a padded note. It refuses names that start with `bad` until it is mended. */
export const archive = behavior(import.meta, {
  name: 'archive',
  state: () => ({ notes: [] as string[], isMended: false }),
  handlers: {
    keep({ state }, note: string): void {
      if (note.startsWith('bad') && !state.isMended)
        throw new Refusal('bad', undefined, { message: `cannot keep ${note.slice(0, 5_000)}` })
      const dot = note.indexOf('.')
      state.notes.push(dot < 0 ? note : `${note.slice(0, dot)}:${note.length}`)
    },
    mend: ({ state }) => void (state.isMended = true),
    notes: ({ state }) => state.notes,
  },
  options: { notes: { readonly: true } },
})
export const archiving = reader(archive, { keep: noted })
export const archivingEdge = reader(archive, { keep: noted }, { from: 'edge' })
