// The work of the program ssr.
import { createElement as h, type ReactElement } from 'react'
import { renderToString } from 'react-dom/server'
import type { Product } from './ssr.server.ts'

const Card = ({ id, name, cents, tags }: Product): ReactElement =>
  h(
    'li',
    { className: 'card flex flex-col gap-2 rounded-lg border p-4 shadow-sm' },
    h('img', { src: `/pictures/${id}.webp`, alt: name, loading: 'lazy', width: 320, height: 240 }),
    h('a', { href: `/items/${id}`, className: 'text-lg font-semibold hover:underline' }, name),
    h('p', { className: 'price', style: { color: cents % 2 ? 'red' : 'black' } }, `${(cents / 100).toFixed(2)} €`),
    tags.map(tag => h('span', { key: tag, className: 'badge rounded px-2' }, tag)),
    h('button', { type: 'button' }, 'Add to cart'),
  )
/** Some 50 kB of HTML. */
export const render = (products: Product[]): string =>
  renderToString(
    h(
      'ul',
      null,
      products.map(one => h(Card, { key: one.id, ...one })),
    ),
  )
