// Gives hosts the parts of a user's behavior that its public type leaves out: its handlers and hooks.
import type { AnyBehavior, Context, Definition } from '@troupe/actors'

export type Handler = (ctx: Context, ...args: unknown[]) => unknown
type AnyDefinition = Definition<[init: unknown], unknown, string, Record<string, Handler>>

export const definitionOf = (behavior: AnyBehavior): AnyDefinition => behavior
