import { type ReactNode, useEffect, useState } from 'react'
import { auth } from './auth.ts'
import { Login } from './login.tsx'
import { Shop } from './shop.tsx'
import { Header } from './views.tsx'

export function App(): ReactNode {
  const { data: session, error, isPending, refetch } = auth.useSession()
  // The session is pending again whenever the tab gets the focus, which must not clear the form.
  const [hasLoaded, setHasLoaded] = useState(false)
  if (!isPending && !error && !hasLoaded) setHasLoaded(true)

  // An outage is no logout, so the page asks until the server answers.
  useEffect(() => {
    const timer = error ? setTimeout(() => void refetch(), 1_000) : undefined
    return () => clearTimeout(timer)
  }, [error, refetch])

  useEffect(() => {
    if (session) localStorage.setItem('hasAccount', 'yes')
  }, [session])

  if (session) return <Shop key={session.session.id} />
  return (
    <>
      <Header />
      {hasLoaded ? (
        <Login hasAccount={localStorage.getItem('hasAccount') !== null} onSignIn={refetch} />
      ) : (
        <p className="muted">Waiting for the server…</p>
      )}
    </>
  )
}
