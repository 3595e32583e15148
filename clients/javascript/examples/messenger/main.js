import { drawChatList } from './chat-list.js'
import { drawChat, setUpChat } from './chat.js'
import { drawComposer, openComposer, setUpComposer } from './composer.js'
import { describeThisDevice } from './device-descriptions.js'
import { at } from './dom.js'
import { Names } from './names.js'
import { tell, tellError } from './notices.js'
import { setUpNotifications, updateNotifications } from './notifications.js'
import { syncName } from './own-name.js'
import { drawPeople, setUpMembers, setUpNewChat, setUpNewGroup } from './people.js'
import { retryPictures } from './pictures.js'
import { refreshSettings, setUpSettings } from './settings.js'
import { removalCodes, signIn, signInAgain } from './welcome.js'

const refreshMs = 3000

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

  get isWithApprovals() {
    return this.chat === this.names.bots.approvals
  }

  /** @param {string} chat */
  open(chat) {
    if (chat === this.chat) return
    history.pushState(null, '', `#${chat}`)
    this.#chatChanged()
  }

  #chatChanged() {
    at('members').close() // Its buttons would act on another group.
    openComposer(this)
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
    this.names.addEventListener('change', draw)
    document.onvisibilitychange = draw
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
    this.#keepRefreshing()
  }

  /** The bots send no messages about changes, because each would wake every closed app with a push. */
  async #keepRefreshing() {
    while (!this.#isClosed) {
      if (!document.hidden) await Promise.all([this.names.refresh(), refreshSettings(this)]).catch(console.warn)
      await new Promise((resolve) => setTimeout(resolve, refreshMs))
    }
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
    updateNotifications(this)
    retryPictures()
    await this.names.findBots()
    await Promise.all([this.names.refresh(), syncName(this), describeThisDevice(this)])
  }

  /** Draws one at a time, so that an older result never replaces a newer one. */
  draw() {
    if (this.#isDrawDue) return
    this.#isDrawDue = true
    const drawNow = async () => {
      await new Promise((resolve) => setTimeout(resolve, 30))
      this.#isDrawDue = false
      at('me').textContent = this.names.own + (this.me.isConnected ? '' : ' (offline)')
      if (this.#isClosed) return
      drawComposer(this)
      drawPeople(this)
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
