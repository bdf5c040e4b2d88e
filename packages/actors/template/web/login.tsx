import { type ReactNode, type SubmitEvent, useState } from 'react'
import { auth } from './auth.ts'

const NO_ANSWER = 'The shop did not answer. Please try again.'

export function Login({ hasAccount, onSignIn }: { hasAccount: boolean; onSignIn: () => Promise<void> }): ReactNode {
  const [isNew, setIsNew] = useState(!hasAccount)
  const [email, setEmail] = useState('')
  const [password, setPassword] = useState('')
  const [problem, setProblem] = useState('')
  const [isBusy, setIsBusy] = useState(false)

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    setProblem('')
    setIsBusy(true)
    const options = { disableSignal: true } // onSignIn loads the session, and the form stays busy until then
    const request = isNew
      ? auth.signUp.email({ email, password, name: email }, options)
      : auth.signIn.email({ email, password }, options)
    const { error } = await request.catch(() => ({ error: { message: NO_ANSWER } }))
    if (error) setProblem(error.message ?? NO_ANSWER)
    else await onSignIn()
    setIsBusy(false)
  }
  function switchForm(): void {
    setIsNew(!isNew)
    setProblem('')
  }

  return (
    <form className="card login" onSubmit={event => void submit(event)}>
      <h2>{isNew ? 'Create your account' : 'Welcome back'}</h2>
      {!isNew && <p className="muted">You are signed out. Sign in to see your cart.</p>}
      <label>
        Email
        <input type="email" autoComplete="email" required value={email} onChange={e => setEmail(e.target.value)} />
      </label>
      <label>
        Password
        <input
          type="password"
          autoComplete={isNew ? 'new-password' : 'current-password'}
          placeholder="At least 8 characters"
          minLength={8}
          required
          value={password}
          onChange={e => setPassword(e.target.value)}
        />
      </label>
      {problem && <p role="alert">{problem}</p>}
      <button className="primary" disabled={isBusy}>
        {isNew ? 'Sign up' : 'Sign in'}
      </button>
      <button type="button" className="link" onClick={switchForm}>
        {isNew ? 'I have an account' : 'I need an account'}
      </button>
    </form>
  )
}
