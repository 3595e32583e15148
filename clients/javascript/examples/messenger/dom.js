// Helpers for the page. Nothing is ever parsed as HTML, so what users write stays text.

/** @type {(id: string) => any} */
export const at = (id) => document.getElementById(id)

/** Children that are false or empty are left out. @type {(tag: string, fields: object, ...children: any[]) => any} */
export function make(tag, fields, ...children) {
  const element = Object.assign(document.createElement(tag), fields)
  element.append(...children.filter(Boolean))
  return element
}

/** @type {(control: HTMLButtonElement, work: () => unknown) => Promise<void>} */
async function whileDisabled(control, work) {
  control.disabled = true
  try {
    await work()
  } finally {
    control.disabled = false
  }
}

/** @type {(control: HTMLButtonElement, work: () => unknown) => HTMLButtonElement} */
export const onClick = (control, work) => Object.assign(control, { onclick: () => whileDisabled(control, work) })

/** @type {(label: string, work: () => unknown, className?: string) => HTMLButtonElement} */
export const button = (label, work, className = '') =>
  onClick(make('button', { type: 'button', className }, label), work)

/** @type {(id: string, work: (form: any) => unknown) => void} */
export function onSubmit(id, work) {
  at(id).onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault()
    whileDisabled(at(id).querySelector('button:not([type])'), () => work(at(id)))
  }
}

/** @type {(title: string, detail: string, ...controls: any[]) => HTMLElement} */
export const row = (title, detail, ...controls) =>
  make('div', { className: 'row' }, make('span', {}, title, make('small', {}, detail)), ...controls)

/**
 * Keeps the children that have not changed, so that a redraw loses no selection, focus or click. Each needs a distinct `id`.
 * @param {HTMLElement} parent @param {HTMLElement[]} children
 */
export function updateChildren(parent, children) {
  const old = new Map([...parent.children].map((child) => [child.id, child]))
  const wanted = children.map((child) => [old.get(child.id)].find((each) => each?.isEqualNode(child)) ?? child)
  for (const child of old.values()) if (!wanted.includes(child)) child.remove()
  wanted.forEach((child, i) => parent.children[i] === child || parent.insertBefore(child, parent.children[i] ?? null))
}

/** @param {string} text */
export const withLinks = (text) =>
  text
    .split(/(https?:\/\/[^\s<>"]*[^\s<>".,;:!?)])/)
    .map((part, i) => (i % 2 ? make('a', { href: part, target: '_blank', rel: 'noreferrer' }, part) : part))
