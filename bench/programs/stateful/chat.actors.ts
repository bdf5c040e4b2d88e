// A chat room as an actor.
import { behavior, event, identity, takes } from '@troupe/actors'
import { Line, newRoom, type News, say, tick, TICK_MS, Ticks } from './chat.work.ts'

export const user = identity<string>('user')
export const news = event<News>('news')
export const room = behavior(import.meta, {
  name: 'room',
  state: newRoom,
  handlers: {
    say: takes(Line, (ctx, line) => news.emit(ctx, say(ctx.state, user.of(ctx), line))),
    play: takes(Ticks, (ctx, ticks) => {
      news.emit(ctx, tick(ctx.state))
      if (ticks > 1) ctx.after(TICK_MS, 'play', ticks - 1)
    }),
  },
})
