// The buttons, the slider, and the lines that say what each change has cost.
//
// Invariants:
// - A button that cannot be pressed keeps its focus, and says why when it is pressed.
// - A line is replaced only when it changes, so screen readers announce each once.
import type { View } from '../src/serve/display.ts'
import type { Entry } from '../src/serve/logbook.ts'
import type { Order } from '../src/serve/orders.ts'
import { byId, grouped, html, setText } from './dom.ts'

/** The stops of the slider, in flights a second. */
const STOPS = [10, 25, 50, 100, 250, 500, 1_000, 2_000]

const slider = byId<HTMLInputElement>('rate')
const buttons = [...byId('orders').querySelectorAll('button')]
let shownRate = 0

/** Connects the controls to the cluster. The page shows the reason if a call is refused. */
export function connectControls(
  order: (order: Order) => Promise<unknown>,
  setRate: (perSecond: number) => Promise<unknown>,
): void {
  const send = (call: () => Promise<unknown>): void => {
    // the server would hold the call back, and give it to the next cluster
    if (document.body.dataset['state'] !== 'open') {
      placeSlider(shownRate)
      return showRefusal('the cluster does not answer')
    }
    setText('refusal', '')
    call().catch(({ code, message }: Error & { code?: string }) =>
      code === 'not-now' ? showRefusal(message) : setText('refusal', 'The demo has not confirmed this.'),
    )
  }
  for (const button of buttons) {
    button.onclick = () =>
      button.ariaDisabled === 'true' ? showRefusal(button.title) : send(() => order(button.id as Order))
  }
  slider.disabled = false
  slider.oninput = () => labelSlider(STOPS[slider.valueAsNumber]!)
  slider.onchange = () => send(() => setRate(STOPS[slider.valueAsNumber]!))
}

function showRefusal(reason: string): void {
  setText('refusal', `Not now: ${reason}.`)
}

/** Enables the buttons whose orders would be accepted, and stresses the one that leads on. */
export function showRefusals(refusals: Readonly<Record<Order, string | null>>): void {
  const suggested = (['heal', 'kill', 'grow'] as const).find(order => refusals[order] === null)
  for (const button of buttons) {
    const reason = refusals[button.id as Order]
    button.ariaDisabled = String(reason !== null)
    button.title = reason ?? ''
    button.classList.toggle('primary', button.id === suggested)
  }
  setText('refusal', '')
}

export function showRate({ perSecond }: View['rate']): void {
  if (perSecond === shownRate) return // the visitor may be dragging the slider
  placeSlider((shownRate = perSecond))
}
function placeSlider(perSecond: number): void {
  slider.valueAsNumber = STOPS.findIndex(stop => stop >= perSecond)
  labelSlider(perSecond)
}
function labelSlider(perSecond: number): void {
  slider.ariaValueText = grouped(perSecond)
  setText('rate-value', grouped(perSecond))
}

/** Keeps each number on one line with its unit. */
const unbroken = (text: string): string => text.replace(/(\d) (m?s)\b/g, '$1\u00a0$2')

const lines = new Map<string, HTMLElement>()

export function showLog(log: readonly Entry[]): void {
  const entries = new Map(log.map(entry => [JSON.stringify(entry), entry]))
  for (const [key, line] of lines) {
    if (entries.has(key)) continue
    line.remove()
    lines.delete(key)
  }
  for (const [at, [key, { what, cost, hasFailed }]] of [...entries].entries()) {
    if (lines.has(key)) continue
    const line =
      cost === null
        ? html('li.running', html('b', `${what} …`))
        : html(hasFailed ? 'li.failed' : 'li.done', html('b', `${what}.`), ` ${unbroken(cost)}`)
    lines.set(key, line)
    byId('log').insertBefore(line, byId('log').children[at] ?? null)
  }
  byId('hint').hidden = log.length > 0
}
