// A stand-in for a model. It is no model: it picks a fixed text by a pattern, and streams it by the chat-completions
// protocol. The tests use it, and you can try the page with it: `node stand-in.ts`.
import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Message } from './model.ts'

/** Is called before each chunk of a reply. It can wait, or end the response. */
export type Pace = (chunk: number, last: Message, response: ServerResponse) => Promise<unknown>

function scriptFor({ role, content }: Message): { text: string; tool?: string; order?: number } {
  if (role === 'tool') return { text: `The tool says: ${content} Is there anything else that I can do for you?` }
  const order = Number(/order #?(\d+)/i.exec(content ?? '')?.[1])
  if (order && /refund/i.test(content!)) return { text: `I will refund order ${order}.`, tool: 'refund_order', order }
  if (order) return { text: '', tool: 'look_up_order', order }
  return {
    text: `I am a stand-in, and no model. You wrote: ${content}\n\nThis text is long, so that you have the time to kill the server while it arrives. Start the server again, and the answer starts over, on this page and without a reload. Then ask me to refund order 17.`,
  }
}

function* chunksFor(last: Message): Generator<object> {
  const { text, tool, order } = scriptFor(last)
  for (const content of text.match(/\S+\s*/g) ?? []) yield { delta: { content } }
  if (tool !== undefined) {
    const id = `call_${crypto.randomUUID().slice(0, 8)}`
    yield { delta: { tool_calls: [{ index: 0, id, type: 'function', function: { name: tool, arguments: '' } }] } }
    for (const piece of ['{"order":', `${order}}`])
      yield { delta: { tool_calls: [{ index: 0, function: { arguments: piece } }] } }
  }
  yield { delta: {}, finish_reason: tool === undefined ? 'stop' : 'tool_calls' }
}

async function reply(body: unknown, response: ServerResponse, pace: Pace): Promise<void> {
  const last = (body as { messages: Message[] }).messages.at(-1)!
  response.setHeader('content-type', 'text/event-stream')
  for (const [number, choice] of [...chunksFor(last)].entries()) {
    await pace(number, last, response)
    if (response.destroyed || response.writableEnded) return
    const chunk = { object: 'chat.completion.chunk', model: 'stand-in', choices: [{ index: 0, ...choice }] }
    response.write(`data: ${JSON.stringify(chunk)}\n\n`)
  }
  response.end('data: [DONE]\n\n')
}

export async function startStandIn(port: number, pace: Pace = () => sleep(120)): Promise<Server> {
  const server = createServer((request, response) => {
    json(request)
      .then(body => reply(body, response, pace))
      .catch(() => response.writeHead(400).end('POST a request of the chat-completions protocol'))
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return server
}

if (import.meta.main) {
  await startStandIn(3001)
  console.log('A stand-in, and no model, is at http://127.0.0.1:3001/v1/chat/completions')
}
