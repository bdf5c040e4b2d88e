// The page shows what its conversation's actor has, and keeps nothing of its own. All text goes into `textContent`, so
// neither the model nor the user can add markup.
import { client } from '/api/client.js'

const MAX_FIRST_LINES = 100
const $ = selector => document.querySelector(selector)
const [main, input, approval] = [$('main'), $('textarea'), $('#approval')]

// The address holds the key of the conversation, so a reload or a second tab finds it again.
if (!/^#[\da-f]{32}$/.test(location.hash)) {
  const key = Array.from(crypto.getRandomValues(new Uint8Array(16)), byte => byte.toString(16).padStart(2, '0'))
  history.replaceState(null, '', `#${key.join('')}`)
}
addEventListener('hashchange', () => location.reload())

const STATES = { open: '', waiting: 'Reconnecting…', refused: 'Disconnected' }
const api = client('/api', { state: state => ($('#connection').textContent = STATES[state]), problem: report })
// While the server is down, a call waits until this deadline. It takes effect once.
const chat = api.chat.at(location.hash.slice(1)).with({ deadline: 120_000 })

/** The latest answer of the actor's `view`, and the number of the last line on the page. */
let view
let lastLine
let isLoading = false
let isSending = false

chat.live('view', latest => {
  view = latest
  lastLine ??= Math.max(0, view.count - MAX_FIRST_LINES)
  if (!isLoading) update().catch(report)
})

/** Fetches the missing lines first, so that a draft turns into its line without a gap. */
async function update() {
  const added = []
  isLoading = true
  try {
    while (lastLine + added.length < view.count) {
      const lines = await chat.ask.lines(lastLine + added.length)
      if (lines.length === 0) break
      added.push(...lines)
    }
  } finally {
    isLoading = false
  }
  const wasAtEnd = main.scrollHeight - main.scrollTop - main.clientHeight < 80
  lastLine += added.length
  $('#lines').append(...added.map(lineElement))
  render()
  if (wasAtEnd || added.at(-1)?.from === 'user') main.scrollTop = main.scrollHeight
}

function lineElement({ from, text, call }) {
  const line = element('p', `line ${from}`, '')
  line.dir = 'auto'
  if (call) line.append(element('code', '', `${call.function.name} ${call.function.arguments}`))
  else line.append(element('span', 'speaker', from === 'user' ? 'You: ' : 'Agent: '))
  line.append(element('span', 'text', text))
  return line
}

function element(tag, className, textContent) {
  return Object.assign(document.createElement(tag), { className, textContent })
}

function render() {
  $('#welcome').hidden = lastLine > 0
  $('#draft').hidden = !view.isBusy || view.approval !== undefined
  // lines can be newer than the view, whose draft is then one of them
  $('#draft').textContent = lastLine > view.count ? '' : view.draft
  $('form button').disabled = view.isBusy || isSending

  const { id = '', tool, input: json } = view.approval ?? {}
  if (id === (approval.dataset.id ?? '')) return
  if (approval.contains(document.activeElement)) input.focus()
  approval.dataset.id = id
  approval.hidden = id === ''
  approval.querySelector('code').textContent = id && `${tool} ${json}`
  // The card gets the focus, and not its button, so a stray Enter approves nothing.
  if (id && input.value === '') approval.focus()
}

function report(error) {
  $('#problem').textContent = error?.message ?? ''
  $('#problem').hidden = error === undefined
}

async function send(text) {
  if (text.trim() === '' || view?.isBusy || isSending) return
  report()
  isSending = $('form button').disabled = true
  input.value = ''
  input.focus()
  try {
    await chat.ask.say(text)
  } catch (error) {
    input.value ||= text
    report(error)
  }
  isSending = false
  $('form button').disabled = view?.isBusy ?? false
}

$('form').addEventListener('submit', event => {
  event.preventDefault()
  void send(input.value)
})
input.addEventListener('keydown', event => {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return
  event.preventDefault()
  void send(input.value)
})
for (const button of document.querySelectorAll('#welcome button'))
  button.addEventListener('click', () => void send(button.textContent))
for (const button of approval.querySelectorAll('button'))
  button.addEventListener('click', () => chat.ask.decide(approval.dataset.id, button.value === 'yes').catch(report))
