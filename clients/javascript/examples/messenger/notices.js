// Notices for users. The messages of the library are written for developers, and go to the console.
import { at } from './dom.js'

/** An empty text means that the page shows the problem in another way, or that it needs no action. @type {Record<string, string>} */
const texts = {
  aborted: '',
  closed: '',
  unreadable: '',
  disconnected: 'The connection was interrupted. Please try again.',
  unreachable: 'The server cannot be reached. Check your connection and try again.',
  delayed: 'Sending is delayed. Your messages are kept, and will be sent.',
  quota: 'You have reached your limit for today.',
  too_large: 'That is too large. A long text can be sent as a file.',
  not_for_here: 'This recipient does not exist.',
  not_private: 'This person cannot receive encrypted messages.',
  not_a_member: 'You are no longer in this group.',
  not_authorized: 'You are not allowed to do that.',
  no_rooms: 'Groups are not set up on this server. Please tell its operator.',
  wrong_format: 'That needs a newer version of the app for everybody involved.',
  file_changed: 'The file could not be read. Please send it again.',
  not_found: 'That is no longer on the server.',
  gap: 'Some of your recent messages may not have arrived.',
  withheld: 'Some messages may be missing. They were deleted, or the server has lost them.',
  invalid_argument: 'That was not accepted. Please check what you have entered.',
  login_refused: 'This link or key is no longer valid. Get a new link from your other device.',
  not_invited: 'This server accepts new people only by invitation.',
  banned: 'This account has been blocked.',
  store_failed: 'This browser cannot save any more data. Free some space, and reload the page.'
}

let timer = 0

/** @param {string} text */
export function tell(text, { stays = false } = {}) {
  const notice = at('notice')
  notice.textContent = text
  notice.onclick = () => tell('')
  notice.togglePopover(false) // Showing it again puts it above an open dialog.
  notice.togglePopover(text !== '')
  clearTimeout(timer)
  if (text && !stays) timer = window.setTimeout(() => tell(''), 8000)
}

/** @param {any} error */
export function tellError(error, prefix = '') {
  console.warn(error)
  const text = texts[error?.code] ?? 'Something went wrong. Please try again.'
  if (text) tell(prefix + text, { stays: prefix !== '' })
}
