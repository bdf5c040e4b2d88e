// The parts of the shop, in plain React. shop.tsx connects them to the server. Data is undefined while it loads.
import { type ComponentProps, type ReactNode, useState } from 'react'
import type { Order } from '../src/checkout.ts'
import { type Contents, products } from '../src/products.ts'

const dollars = (cents: number): string => `$${(cents / 100).toFixed(2)}`

/** A button that takes no further press until its action has ended. Unlike a disabled one, it keeps the focus. */
function Button({ action, ...props }: ComponentProps<'button'> & { action: () => Promise<unknown> }): ReactNode {
  const [isBusy, setIsBusy] = useState(false)
  function press(): void {
    setIsBusy(true)
    void action().finally(() => setIsBusy(false))
  }
  return <button {...props} aria-disabled={isBusy} onClick={isBusy ? undefined : press} />
}

export function Header({ children }: { children?: ReactNode }): ReactNode {
  return (
    <header>
      <h1>Corner Roasters</h1>
      {children}
    </header>
  )
}

export function Account({ email, onSignOut }: { email?: string; onSignOut: () => Promise<unknown> }): ReactNode {
  return (
    <>
      <span className="muted">{email}</span>
      <Button action={onSignOut}>Sign out</Button>
    </>
  )
}

export function Notices({ problem, isOffline }: { problem: string; isOffline: boolean }): ReactNode {
  return (
    <div className="notices">
      {problem && <p role="alert">{problem}</p>}
      {isOffline && <p role="status">Reconnecting…</p>}
    </div>
  )
}

interface ProductsProps {
  contents: Contents | undefined
  onAdd: (id: string) => Promise<unknown>
}

export function Products({ contents, onAdd }: ProductsProps): ReactNode {
  return (
    <section className="products" aria-label="Products">
      {products.map(({ id, name, notes, cents }) => {
        const inCart = contents?.items.find(item => item.id === id)
        return (
          <article key={id} className="card">
            <div className="bag" data-label={id} aria-hidden />
            <h2>{name}</h2>
            <p className="muted">{notes}</p>
            <footer>
              <p>
                <b>{dollars(cents)}</b>
                {inCart && <output>{inCart.quantity} in cart</output>}
              </p>
              <Button aria-label={`Add ${name}`} action={() => onAdd(id)}>
                Add
              </Button>
            </footer>
          </article>
        )
      })}
    </section>
  )
}

interface CartProps {
  contents: Contents | undefined
  onRemove: (id: string) => Promise<unknown>
  onOrder: () => Promise<unknown>
}

export function Cart({ contents, onRemove, onOrder }: CartProps): ReactNode {
  return (
    <section className="card" aria-label="Cart">
      <h2>Your cart</h2>
      {!contents && <p className="muted">Loading…</p>}
      {contents?.items.length === 0 && <p className="muted">Nothing here yet. Add a bag, and watch in a second tab.</p>}
      <ul>
        {contents?.items.map(({ id, name, cents, quantity }) => (
          <li key={id}>
            <span>
              {quantity} × {name}
            </span>
            <Button className="link" aria-label={`Remove ${name}`} action={() => onRemove(id)}>
              Remove
            </Button>
            {dollars(cents * quantity)}
          </li>
        ))}
      </ul>
      {contents && (
        <footer>
          <b>Total {dollars(contents.cents)}</b>
          <Button className="primary" disabled={contents.items.length === 0} action={onOrder}>
            Place order
          </Button>
        </footer>
      )}
    </section>
  )
}

interface OrdersProps {
  orders: Order[] | undefined
  /** The list has the orders below this id. Without it, it has the latest. */
  before: number | undefined
  onPage: (before: number | undefined) => void
}

export function Orders({ orders, before, onPage }: OrdersProps): ReactNode {
  // The previous orders stay while others load, so that the page does not jump.
  const [shown, setShown] = useState(orders)
  if (orders && orders !== shown) setShown(orders)
  const oldest = shown?.at(-1)?.id ?? 1

  return (
    <section className="card" aria-label="Orders">
      <h2>Your orders</h2>
      <p className="muted">{shown ? 'Orders up to $100 ship, even if you restart the server.' : 'Loading…'}</p>
      <ul aria-busy={!orders}>
        {shown?.map(({ id, cents, status }) => (
          <li key={id}>
            <span>Order {id}</span>
            {dollars(cents)}
            <mark className={status}>{status}</mark>
          </li>
        ))}
      </ul>
      {(before !== undefined || oldest > 1) && (
        <footer>
          <button disabled={before === undefined} onClick={() => onPage(undefined)}>
            Latest orders
          </button>
          <button disabled={oldest === 1} onClick={() => onPage(oldest)}>
            Older orders
          </button>
        </footer>
      )}
    </section>
  )
}
