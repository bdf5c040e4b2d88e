// Asks before each action, carries it out, and shows what came of it.
//
// Invariants:
// - Only this dialog calls `act`, and only after the user has confirmed. A second Enter never confirms.
// - The dialog keeps the action as it was when the user chose it. A refresh behind it changes nothing.
// - On a read-only dashboard the buttons stay, and say why they do nothing.
import { type ComponentChildren, createContext, type VNode } from 'preact'
import { useCallback, useContext, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { useCluster } from '../cluster.ts'
import { InspectError, type Inspector, type ValueText } from '../inspector.ts'
import { Status } from '../parts/status.tsx'
import { Text } from '../parts/text.tsx'
import { Value } from '../parts/value.tsx'
import { usePoller } from '../use-view.tsx'
import { visible } from '../visible-text.ts'
import { type Field, FieldInput } from './fields.tsx'

export interface Action {
  /** The label of its buttons: `Drain`. */
  readonly verb: string
  /** What it acts on, as users' text. The dialog asks: verb, subject, question mark. */
  readonly subject: string
  /** What will happen, and what may be lost. */
  readonly consequence: string
  readonly isDestructive?: boolean
  readonly fields?: readonly Field[]
  /** Gets the value of each field by its name. */
  run(inspector: Inspector, valueOf: (name: string) => string): Promise<Outcome>
}
export interface Outcome {
  readonly message: string
  readonly reply?: ValueText
  /** The action has done only a part of its work. */
  readonly isPartial?: boolean
}

const Ask = createContext<(action: Action) => void>(() => {})

export function ActionButton({ action, isSmall = false }: { action: Action; isSmall?: boolean }): VNode {
  const ask = useContext(Ask)
  const { allowsActions } = useCluster().about
  return (
    <button
      type="button"
      class={['button', isSmall && 'small', action.isDestructive && 'destructive', !allowsActions && 'locked']
        .filter(Boolean)
        .join(' ')}
      aria-label={`${action.verb} ${visible(action.subject, 80)}`}
      aria-haspopup="dialog"
      aria-disabled={!allowsActions}
      title={allowsActions ? undefined : 'This dashboard is read-only'}
      onClick={() => ask(action)}
    >
      {action.verb}
    </button>
  )
}

export function ActionDialog({ children }: { children: ComponentChildren }): VNode {
  const [action, setAction] = useState<Action>()
  const dialog = useRef<HTMLDialogElement>(null)
  const { allowsActions } = useCluster().about
  useLayoutEffect(() => action && dialog.current!.showModal(), [action])
  const close = (): void => dialog.current!.close()
  // The browser may report a close after the next click. So each click shows a copy, and a close ends only its own.
  const ask = useCallback((chosen: Action) => setAction({ ...chosen }), [])
  const onClosed = (): void => setAction(shown => (shown === action ? undefined : shown))
  return (
    <Ask.Provider value={ask}>
      {children}
      {action && (
        <dialog key={action} ref={dialog} aria-labelledby="question" onClose={onClosed}>
          {allowsActions ? <Confirmation action={action} onClose={close} /> : <ReadOnly onClose={close} />}
        </dialog>
      )}
    </Ask.Provider>
  )
}

const ReadOnly = ({ onClose }: { onClose: () => void }): VNode => (
  <div class="question">
    <h2 id="question">This dashboard is read-only</h2>
    <p>
      To allow actions, start it with <code>{'dashboard(system, { actions: true })'}</code>.
    </p>
    <footer>
      <button type="button" class="button" onClick={onClose}>
        Close
      </button>
    </footer>
  </div>
)

/** Enter in a field submits its form. So the focus starts in a field only if that must be filled in first. */
function needsTyping({ fields: [first] = [] }: Action): boolean {
  return first !== undefined && first.options === undefined && first.isSwitch !== true && first.isOptional !== true
}

function Confirmation({ action, onClose }: { action: Action; onClose: () => void }): VNode {
  const poller = usePoller()
  const closeButton = useRef<HTMLButtonElement>(null)
  const [state, setState] = useState<'running' | Outcome | Error>()
  const outcome = typeof state === 'object' && !(state instanceof Error) ? state : undefined
  const isAsking = state !== 'running' && outcome === undefined
  const confirm = async (form: HTMLFormElement): Promise<void> => {
    const values = new FormData(form)
    closeButton.current!.focus() // the fields and the other button are about to be disabled
    setState('running')
    try {
      setState(await action.run(poller.inspector, name => (values.get(name) as string | null) ?? ''))
    } catch (error) {
      setState(error as Error)
    }
    poller.refresh()
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isAsking) void confirm(event.currentTarget as HTMLFormElement)
  }
  return (
    <form class="question" onSubmit={submit}>
      <h2 id="question">
        {action.verb} <Text of={action.subject} maxLength={120} />?
      </h2>
      <p>{action.consequence}</p>
      {action.fields?.map(field => (
        <FieldInput key={field.name} field={field} isDisabled={!isAsking} />
      ))}
      <div role="status" class="outcome">
        {state === 'running' && <Status tone="busy">Under way. It goes on if you close this.</Status>}
        {state instanceof Error && <Failure error={state} />}
        {outcome && <Success outcome={outcome} />}
      </div>
      <footer>
        <button type="button" class="button" ref={closeButton} autofocus={!needsTyping(action)} onClick={onClose}>
          {isAsking ? 'Go back' : 'Close'}
        </button>
        {outcome === undefined && (
          <button class={`button primary ${action.isDestructive === true ? 'destructive' : ''}`} disabled={!isAsking}>
            {action.verb}
          </button>
        )}
      </footer>
    </form>
  )
}

const Success = ({ outcome: { message, reply, isPartial } }: { outcome: Outcome }): VNode => (
  <>
    <Status tone={isPartial === true ? 'warning' : 'good'}>
      <Text of={message} maxLength={2_000} />
    </Status>
    {reply && <Value of={reply} label="Reply" />}
  </>
)

function Failure({ error }: { error: Error }): VNode {
  const isUnknown = error instanceof InspectError && (error.code === 'unreachable' || error.code === 'unanswered')
  return (
    <Status tone={isUnknown ? 'warning' : 'critical'}>
      {isUnknown ? 'No answer, so it may or may not take effect: ' : 'Failed: '}
      <Text of={error.message} maxLength={2_000} />
    </Status>
  )
}
