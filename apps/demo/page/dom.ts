// Makes elements, and formats numbers for them.
//
// Invariant: text is never parsed as HTML, so an airport of somebody's own file cannot add markup.

export const byId = <E extends Element = HTMLElement>(id: string): E => document.getElementById(id) as Element as E

/** Makes an element. `spec` is a tag with optional classes, such as `td.number`. */
export function html(spec: string, ...children: (Node | string)[]): HTMLElement {
  const [tag, ...classes] = spec.split('.')
  const element = document.createElement(tag!)
  element.classList.add(...classes)
  element.append(...children)
  return element
}

export function svg(
  tag: string,
  attributes: Record<string, string | number>,
  ...children: (Node | string)[]
): SVGElement {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value))
  element.append(...children)
  return element
}

/** Sets an element's text if it differs, so that screen readers do not repeat it. */
export function setText(id: string, text: string): void {
  if (byId(id).textContent !== text) byId(id).textContent = text
}

export const grouped = (n: number): string => n.toLocaleString('en-US')
export const counted = (n: number, what: string): string => `${grouped(n)} ${what}${n === 1 ? '' : 's'}`
