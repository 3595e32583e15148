// The field in which the user writes. Its text survives a reload, and is cleared only once the message is stored.
import { drawApprover, findApprovers, setUpApprover } from './approver.js'
import { typingMs } from './chat.js'
import { at, onSubmit } from './dom.js'
import { percentages } from './lines.js'
import { tell, tellError } from './notices.js'

/** @typedef {import('./main.js').App} App */

const dayMs = 86400000
const field = () => at('write').text

/** @param {App} app @param {string} chat @param {(draft: string) => string} change */
function changeDraft(app, chat, change) {
  const draft = change(chat === app.chat ? field().value : (sessionStorage[chat] ?? ''))
  sessionStorage[chat] = draft
  if (chat === app.chat) field().value = draft
}

/** Resolves when it is stored or refused. @param {App} app @param {string} chat @param {string | File} content */
function send(app, chat, content) {
  const { me } = app
  const text = typeof content === 'string' ? content : ''
  const isRequest = chat === app.names.bots.approvals
  const approver = at('approver').value
  if (isRequest && !approver) return tell('Choose the colleague whom you want to ask.')
  /** @type {import('signet-client').SendOptions} */
  const how = isRequest
    ? { type: 'Request', privacy: 'off' }
    : { expires: at('write').vanish.checked ? Date.now() + dayMs : undefined }
  return new Promise((resolve) => {
    let queueId = ''
    how.onProgress = ({ sent, size }) => percentages.set(queueId, Math.round((100 * sent) / (size || 1))) && app.draw()
    how.onStored = (id) => {
      queueId = id
      changeDraft(app, chat, (draft) => draft.replace(text, ''))
      at('scroller').scrollTop = at('scroller').scrollHeight
      resolve(null)
    }
    me.send(chat, isRequest ? JSON.stringify({ id: crypto.randomUUID(), approver, text }) : content, how).catch(
      (error) => {
        changeDraft(app, chat, (draft) => draft || text)
        tellError(error, 'Your message was not sent. ')
        resolve(null)
      }
    )
  })
}

/** @param {App} app */
export function setUpComposer(app) {
  let typedAt = 0
  /** A notification can open another chat while the user picks a file. @type {string | undefined} */
  let pickingFor
  setUpApprover(app)
  onSubmit('write', () => field().value.trim() && send(app, app.chat, field().value))
  field().onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing || matchMedia('(pointer: coarse)').matches) return
    event.preventDefault()
    at('write').querySelector('.primary').click()
  }
  field().oninput = () => {
    sessionStorage[app.chat] = field().value
    if (Date.now() - typedAt < typingMs) return
    typedAt = Date.now()
    app.me.signal(app.chat, 'typing', app.group?.id)
  }
  at('attach').onclick = () => {
    pickingFor = app.chat
    at('file').click()
  }
  at('file').onchange = () => {
    for (const file of at('file').files) send(app, pickingFor ?? app.chat, file)
    at('file').value = ''
  }
}

/** Another chat has been opened. @param {App} app */
export function openComposer(app) {
  field().value = sessionStorage[app.chat] ?? ''
  drawComposer(app)
  if (app.isWithApprovals) findApprovers()
}

/** It leaves the user's input as it is. @param {App} app */
export function drawComposer(app) {
  field().placeholder = app.isWithApprovals ? 'What needs approval?' : 'Message'
  at('vanishLabel').hidden = at('attach').hidden = app.isWithApprovals
  drawApprover(app)
}
