// Connects to the dashboard's server with the token, and asks for one if there is none or the server refuses it.
//
// Invariant: nothing of a cluster stays on the page once its token is refused.
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { connect } from './inspector.ts'
import { routeOf, type Route } from './location.ts'
import { Status } from './parts/status.tsx'
import { Text } from './parts/text.tsx'
import { Poller } from './poller.ts'
import { Logo, Shell } from './shell.tsx'
import { storedToken, storeToken, takeTokenFromAddress } from './token.ts'
import { PollerContext, useConnection, useView } from './use-view.tsx'

const WRONG_TOKEN = 'The token is wrong.'
const NEW_TOKEN = 'The dashboard has started again, with another token.'

export function App(): VNode {
  // an object, so that the same token entered again is tried again
  const [login, setLogin] = useState(() => ({ token: takeTokenFromAddress() ?? storedToken() }))
  const [route, setRoute] = useState(() => routeOf(location.hash))
  useEffect(() => {
    const navigate = (): void => {
      const token = takeTokenFromAddress()
      if (token !== undefined) setLogin({ token })
      setRoute(routeOf(location.hash))
    }
    addEventListener('hashchange', navigate)
    navigate()
    return () => removeEventListener('hashchange', navigate)
  }, [])
  const poller = useMemo(() => pollerOf(login.token), [login])
  const enter = (token: string): void => {
    storeToken(token)
    setLogin({ token })
  }
  if (poller === undefined)
    return <TokenForm refusal={login.token === undefined ? undefined : WRONG_TOKEN} onEnter={enter} />
  return (
    <PollerContext.Provider key={poller} value={poller}>
      <Connected route={route} onEnter={enter} />
    </PollerContext.Provider>
  )
}

function pollerOf(token: string | undefined): Poller | undefined {
  try {
    return token === undefined ? undefined : new Poller(connect({ url: new URL('.', location.href), token }))
  } catch {
    return undefined // the token has characters that no header can carry
  }
}

function Connected({ route, onEnter }: { route: Route; onEnter: (token: string) => void }): VNode {
  const { connection, failure, wasAccepted } = useConnection()
  const { result: about } = useView('about')
  const shell = useMemo(() => about && <Shell about={about} route={route} />, [about, route])
  if (connection === 'refused') return <TokenForm refusal={wasAccepted ? NEW_TOKEN : WRONG_TOKEN} onEnter={onEnter} />
  if (shell !== undefined) return shell
  if (connection === 'live')
    return (
      <p aria-busy class="empty">
        Connecting…
      </p>
    )
  return (
    <Card title="No connection">
      <p role="alert">
        <Status tone="critical">
          <Text of={failure?.message ?? ''} />
        </Status>
      </p>
      <p>The page keeps trying.</p>
    </Card>
  )
}

function TokenForm({ refusal, onEnter }: { refusal: string | undefined; onEnter: (token: string) => void }): VNode {
  const [token, setToken] = useState('')
  const submit = (event: Event): void => {
    event.preventDefault()
    onEnter(token.trim().replace(/^.*[#?&]token=/, ''))
  }
  return (
    <Card title="This dashboard needs its token">
      {refusal !== undefined && (
        <p role="alert">
          <Status tone="critical">{refusal} A program makes a new one at each start, unless it sets one.</Status>
        </p>
      )}
      <p>
        Open the link that your program has as <code>board.url</code>, or paste the link or its token here.
      </p>
      <form onSubmit={submit}>
        <label class="field">
          Token
          <input
            type="password"
            autocomplete="off"
            required
            autofocus
            value={token}
            onInput={event => setToken(event.currentTarget.value)}
          />
        </label>
        <button class="button primary">Open the dashboard</button>
      </form>
    </Card>
  )
}

const Card = ({ title, children }: { title: string; children: ComponentChildren }): VNode => (
  <main class="card">
    <Logo />
    <h1>{title}</h1>
    {children}
  </main>
)
