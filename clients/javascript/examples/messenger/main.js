import { drawChatList } from './chat-list.js'
import { drawChat, setUpChat } from './chat.js'
import { resetComposer, setUpComposer } from './composer.js'
import { at } from './dom.js'
import { Names } from './names.js'
import { tell, tellError } from './notices.js'
import { setUpNotifications, updateNotifications } from './notifications.js'
import { drawMembers, setUpMembers, setUpNewChat, setUpNewGroup } from './people.js'
import { setUpSettings } from './settings.js'
import { signIn, signInAgain } from './welcome.js'

const removalCodes = ['revoked_key', 'login_refused', 'other_cluster', 'node_key']

export class App {
  #isDrawDue = false
  #isClosed = false
  #drawing = Promise.resolve()

  /** @param {import('signet-client').Signet} me */
  constructor(me) {
    this.me = me
    this.names = new Names(me)
  }

  /** The open chat is in the address, so that a reload and the back button work. */
  get chat() {
    return /^#[0-9a-f]{64}(\/[0-9a-f]{32})?$/.test(location.hash) ? location.hash.slice(1) : ''
  }

  get group() {
    return this.me.groups.find(({ id }) => id === this.chat)
  }

  /** @param {string} chat */
  open(chat) {
    if (chat === this.chat) return
    history.pushState(null, '', `#${chat}`)
    this.#chatChanged()
  }

  #chatChanged() {
    resetComposer(this)
    this.draw()
  }

  start() {
    const { me } = this
    const draw = () => this.draw()
    localStorage.started = 'yes'
    at('sidebar').hidden = false
    for (const setUp of [
      setUpChat,
      setUpComposer,
      setUpNewChat,
      setUpNewGroup,
      setUpMembers,
      setUpSettings,
      setUpNotifications
    ])
      setUp(this)
    this.names.onChange = document.onvisibilitychange = draw
    onpopstate = () => this.#chatChanged()
    me.on('change', draw).on('presence', draw)
    me.on('state', (state, reason) => this.#stateChanged(state, reason))
    me.on('error', (error) => removalCodes.includes(error.code) || tellError(error))
    me.on(
      'outcome',
      (outcome) => outcome.status === 'refused' && tellError(outcome.error, 'Your message was not sent. ')
    )
    me.on('gone', () => tell('A message expired or was deleted before it reached this device.'))
    this.#chatChanged()
    if (me.isConnected) this.#connected()
  }

  /** @param {string} state @param {import('signet-client').SignetError} [reason] */
  #stateChanged(state, reason) {
    this.#isClosed = state === 'closed'
    if (state === 'connected') this.#connected()
    else if (this.#isClosed && reason?.reason === 'missing') location.reload()
    else if (this.#isClosed && removalCodes.includes(String(reason?.code))) signInAgain()
    this.draw()
  }

  async #connected() {
    const { me, names } = this
    updateNotifications(this)
    await names.findBots()
    if (this.chat === names.bots.approvals) resetComposer(this)
    if (me.profile && !(await names.register(me.profile)))
      tell('Somebody else already has your name. Change it in Settings, so that people can find you.', { stays: true })
  }

  /** Draws one at a time, so that an older result never replaces a newer one. */
  draw() {
    if (this.#isDrawDue) return
    this.#isDrawDue = true
    const drawNow = async () => {
      await new Promise((resolve) => setTimeout(resolve, 30))
      this.#isDrawDue = false
      at('me').textContent = this.me.profile + (this.me.isConnected ? '' : ' (offline)')
      if (this.#isClosed) return
      drawMembers(this)
      await drawChat(this)
      await drawChatList(this)
    }
    this.#drawing = this.#drawing.then(drawNow).catch(console.warn)
  }
}

addEventListener('unhandledrejection', (event) => {
  event.preventDefault()
  tellError(event.reason)
})
signIn().then((me) => new App(me).start())
