/** The people who match a text. The result follows the directory while it is shown. */
export class Search {
  #app
  #text = ''
  /** Undefined until the first answer. @type {string[] | undefined} */
  people

  /** @param {import('./main.js').App} app @param {() => boolean} isShown */
  constructor(app, isShown) {
    this.#app = app
    app.names.addEventListener('outdated', () => isShown() && this.#extend().catch(console.warn))
  }

  /** @param {string} text */
  async start(text) {
    this.#text = text
    const found = await this.#app.names.search(text)
    if (text === this.#text) this.#show(found)
  }

  /** New people go to the end, so that no row moves while the user is about to click it. */
  async #extend() {
    const text = this.#text
    const found = await this.#app.names.search(text)
    if (text === this.#text) this.#show([...new Set([...(this.people ?? []), ...found])])
  }

  /** @param {string[]} people */
  #show(people) {
    this.people = people
    this.#app.draw()
  }
}
