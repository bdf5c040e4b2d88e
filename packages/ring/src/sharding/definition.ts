// Gives hosts the parts of a user's behavior that its public type leaves out: its hooks and its rules.
import type { AnyBehavior, Context, Definition, HandlerRules } from '@troupe/actors'

export type Handler = (ctx: Context, ...args: unknown[]) => unknown
type AnyDefinition = Definition<[init: unknown], unknown, string, Record<string, Handler>>

export const definitionOf = (behavior: AnyBehavior): AnyDefinition => behavior
export const rulesOf = (behavior: AnyBehavior, handler: string): HandlerRules | undefined =>
  definitionOf(behavior).options?.[handler]
