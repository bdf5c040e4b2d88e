// The React hooks take their types from the doors.
import type { Remote } from '@troupe/actors/client'
import { useEvents, useLive } from '@troupe/actors/react'

declare const room: Remote<{ top(count: number): string[]; say(text: string): void }, 'top', { said: Date }>

export const answer: string[] | undefined = useLive(room, 'top', 3).data
export const events: readonly Date[] = useEvents(room, 'said', { onEvent: at => at.getTime() }).events
// @ts-expect-error there is no answer while it loads
export const early: string[] = useLive(room, 'top', 3).data
// @ts-expect-error the argument is a number
useLive(room, 'top', '3')
// @ts-expect-error only reads are live
useLive(room, 'say', 'hello')
// @ts-expect-error the door has no such event
useEvents(room, 'left')
