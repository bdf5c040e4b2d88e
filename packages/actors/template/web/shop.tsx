import { type CallError, client } from '@troupe/actors/client'
import { useLive } from '@troupe/actors/react'
import { type ReactNode, useState } from 'react'
import type { api } from '../src/main.ts'
import { auth } from './auth.ts'
import { Account, Cart, Header, Notices, Orders, Products } from './views.tsx'

const { cart } = client<typeof api>('/api')

export function Shop(): ReactNode {
  const session = auth.useSession()
  const [problem, setProblem] = useState('')
  const [before, setBefore] = useState<number>()
  const liveCart = cart.with({ problem: report, state: state => state === 'open' && setProblem('') })
  const contents = useLive(liveCart, 'contents')
  const orders = useLive(liveCart, 'orders', { before })

  function report(error: Error): void {
    const { status, code, message } = error as CallError
    if (code === 'empty-cart') return // an earlier click has placed the order
    if (status === 401) return void session.refetch() // the session has ended, so App shows the login
    setProblem(status >= 400 && status < 500 ? message : 'The shop did not answer. Please try again.')
  }
  function send(call: Promise<unknown>, onError = report): Promise<unknown> {
    setProblem('')
    return call.catch(onError)
  }
  const signOut = (): Promise<unknown> =>
    send(auth.signOut({}, { throw: true }), () => setProblem('The shop did not answer. You are still signed in.'))

  return (
    <>
      <Header>
        <Account email={session.data?.user.email} onSignOut={signOut} />
      </Header>
      <main>
        <Products contents={contents.data} onAdd={id => send(cart.ask.add(id))} />
        <Cart
          contents={contents.data}
          onRemove={id => send(cart.ask.remove(id))}
          onOrder={() => send(cart.ask.placeOrder().then(() => setBefore(undefined)))}
        />
        <Orders orders={orders.data} before={before} onPage={setBefore} />
      </main>
      <Notices problem={problem} isOffline={contents.state === 'waiting'} />
    </>
  )
}
