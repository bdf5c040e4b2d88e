import { behavior } from '@troupe/actors'

export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    read: ctx => ctx.state.count,
  },
  options: { read: { readonly: true } },
})

export function isPrime(n: number): boolean {
  for (let divisor = 2; divisor * divisor <= n; divisor++) if (n % divisor === 0) return false
  return n > 1
}
