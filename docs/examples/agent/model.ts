// Calls a language model by the chat-completions protocol, with streaming and tool calls.
//
// A reply counts only if the model has finished it. A stream that ends early throws, so that its step is tried again.
import { refusal } from '@troupe/actors'

export interface ToolCall {
  id: string
  type: 'function'
  function: { name: string; arguments: string }
}
export type Message =
  | { role: 'system' | 'user'; content: string }
  | { role: 'assistant'; content: string | null; tool_calls?: ToolCall[] }
  | { role: 'tool'; content: string; tool_call_id: string }

export interface Reply {
  text: string
  calls: ToolCall[]
}

interface Chunk {
  error?: { message?: string }
  choices?: {
    finish_reason?: string | null
    delta?: {
      content?: string | null
      tool_calls?: { index?: number; id?: string; function?: { name?: string; arguments?: string } }[] | null
    }
  }[]
}

/** The model has rejected the request, as for a wrong key. A refusal ends its step without another attempt. */
const Rejected = refusal('model-rejected', (why: string) => why)

/** Sends the conversation, calls `onText` for each piece of the answer, and returns the whole reply. */
export async function complete(
  request: { messages: Message[]; tools: object[] },
  signal: AbortSignal,
  onText: (piece: string) => void,
): Promise<Reply> {
  const { MODEL_URL, MODEL_KEY, MODEL } = process.env
  const response = await fetch(MODEL_URL!, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...(MODEL_KEY && { authorization: `Bearer ${MODEL_KEY}` }) },
    body: JSON.stringify({ ...(MODEL && { model: MODEL }), stream: true, ...request }),
    redirect: 'manual',
    signal,
  }).catch((error: unknown) => {
    // Details may quote the key or the account, so they go to the log, and not to the page.
    if (!signal.aborted) console.error(error)
    throw new Error('the model cannot be reached')
  })
  if (!response.ok) {
    console.error(`The model has answered ${response.status}:`, JSON.stringify((await response.text()).slice(0, 500)))
    const why = `the model has answered with the status ${response.status}`
    throw response.status >= 500 || [408, 429].includes(response.status) ? new Error(why) : Rejected(why)
  }

  let text = ''
  const calls = new Map<number, ToolCall>()
  for await (const data of events(response.body!)) {
    if (data === '[DONE]') return { text, calls: [...calls.values()] }
    const { error, choices: [choice] = [] } = JSON.parse(data) as Chunk
    if (error) throw new Error(`the model has failed: ${error.message}`)
    const { content, tool_calls: pieces } = choice?.delta ?? {}
    if (content) {
      text += content
      onText(content)
    }
    for (const { index = calls.size, id = `call_${index}`, function: piece } of pieces ?? []) {
      const call = calls.get(index) ?? { id, type: 'function', function: { name: '', arguments: '' } }
      calls.set(index, call)
      call.function.name ||= piece?.name ?? ''
      call.function.arguments += piece?.arguments ?? ''
    }
    if (choice?.finish_reason) return { text, calls: [...calls.values()] }
  }
  throw new Error("the model's stream has ended before its answer did")
}

/** Yields the data of each server-sent event. */
async function* events(body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let rest = ''
  let data: string[] = []
  for await (const bytes of body) {
    const lines = (rest + decoder.decode(bytes, { stream: true })).split(/\r?\n/)
    rest = lines.pop()!
    for (const line of lines) {
      if (line.startsWith('data:')) data.push(line.slice('data:'.length).trim())
      if (line !== '' || data.length === 0) continue
      yield data.join('\n')
      data = []
    }
  }
}
