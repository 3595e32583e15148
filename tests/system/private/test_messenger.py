"""The browser store and the example pages in Chromium. clients/javascript/tests/messenger-page.test.js uses the messenger as people do."""
import base64
import json
import os
import pathlib
import shutil
import socket
import sys
import tempfile
import time
import unittest

from tests.system.support import browser
from tests.system.support.node import SOURCE, Node

CLIENT = SOURCE / "clients/javascript"

# Runs another identity in the page of a person. It is not a messenger, and it stores nothing in the profile.
STRANGER = """(async () => {
  const { Signet, memoryStore } = await import('signet-client')
  const stranger = await Signet.open({ url: '%s', store: memoryStore() })
  const to = document.getElementById('%s').textContent
  await Promise.all(Array.from({ length: %d }, (_, i) => stranger.send(to, `[${i + 1}]`)))
  await stranger.close()
})()"""

PAIR = """(async () => {
  const { Signet } = await import('signet-client')
  const open = (store) => Signet.open({ url: '%s', store, messenger: true, pagedHistory: %s })
  window.reopen = async () => {
    await Promise.all(window.pair?.map((each) => each.close()) ?? [])
    window.pair = await Promise.all(['author', 'recipient'].map(open))
    for (const each of pair) each.on('message', () => {})
  }
  window.texts = async () => (await Promise.all(pair.map((each) => each.historyPage()))).flat().map(({ text }) => text)
  await reopen()
})()"""

AN_HOUR_LATER = """import('/src/clock.js').then(({ Clock }) => {
  Object.defineProperty(Clock.prototype, 'reached', { get: () => Date.now() + 3600000 })
})"""

# Replaces the device's encryption key in a copy of the page's store. The store itself then lacks that key, as a restored backup does.
MISSING = """(async () => {
  const { Signet, memoryStore } = await import('signet-client')
  const url = '%s'
  const copy = memoryStore()
  const original = Signet.namedStore('messenger')
  await copy.write(await original.load())
  const later = await Signet.open({ url, store: copy, messenger: false })
  await later.renewKey()
  await later.close()
  const stranger = await Signet.open({ url, store: memoryStore() })
  await stranger.send(later.permalink, 'for the newer key')
  await stranger.close()
})()"""

# Both releases kept their rows as strings in this database.
RELEASED = """(async (name, rows) => {
  const opening = indexedDB.open(`signet ${name}`, 1)
  opening.onupgradeneeded = () => {
    const values = opening.result.createObjectStore('values')
    for (const [key, text] of Object.entries(rows)) if (text !== null) values.put(text, key)
  }
  await new Promise((resolve) => { opening.onsuccess = () => resolve(opening.result.close()) })
  const { Signet } = await import('signet-client')
  const views = []
  for (const pagedHistory of [false, true, true]) {
    const me = await Signet.open({ url: '%s', store: name, messenger: true, pagedHistory, timeoutMs: 0 })
    const { permalink, device, pending, groups } = me
    const history = (await me.historyPage()).map(({ text, link, chat, isRead, marks }) => ({ text, link, chat, isRead, marks }))
    views.push({ permalink, device, pending, groups, history, contacts: me.contacts.map(({ name }) => name) })
    await me.close()
  }
  return views
})(%s, %s)"""

NEWER = """(async () => {
  const opening = indexedDB.open('signet newer', 2)
  await new Promise((resolve) => { opening.onsuccess = () => resolve(opening.result.close()) })
  const { Signet } = await import('signet-client')
  return Signet.open({ url: '%s', store: 'newer', timeoutMs: 0 }).catch(({ code }) => code)
})()"""

TABS = """(async () => {
  const { Signet } = await import('signet-client')
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
  const theOne = async (tabs) => {
    for (;; await sleep(20)) {
      const alive = tabs.filter((tab) => tab.isConnected)
      if (alive.length === 1 && await alive[0].send(alive[0].permalink, 'hello').catch(() => false)) return alive[0]
    }
  }
  const tabs = await Promise.all([0, %d].map((ms) => sleep(ms).then(() => Signet.open({ url: '%s', store: '%s' }))))
  await (await theOne(tabs)).close()
  await (await theOne(tabs)).close()
  return tabs[0].permalink === tabs[1].permalink
})()"""

UPLOAD = """(async () => {
  const { Signet } = await import('signet-client')
  const open = () => Signet.open({ url: '%s', store: 'uploads', privacy: 'off' })
  const first = await open()
  const photo = await new OffscreenCanvas(321, 99).getContext('2d').canvas.convertToBlob()
  await first.send(first.permalink, photo, { onProgress: () => first.close() }).catch(() => first.close())
  const { file } = await open().then((me) => new Promise((resolve) => me.on('message', resolve)))
  const image = Object.assign(new Image(), { src: await file.url() })
  await image.decode()
  return `${image.naturalWidth} ${image.src}`
})()"""


class Person(browser.Page):
    def fill(self, form, **fields):
        self.wait(
            f"document.readyState === 'complete' && document.forms.{form} && !document.forms.{form}.closest('[hidden]')",
            60,
        )
        for name, value in fields.items():
            self.run(f"document.forms.{form}.{name}.value = {json.dumps(value)}")
        self.run(f"document.forms.{form}.requestSubmit()")
        self.wait(f"document.forms.{form}.{name}.value === ''", 60)

    def click(self, selector, text=""):
        found = f"[...document.querySelectorAll('{selector}')].findLast((each) => each.textContent.includes({json.dumps(text)}))"
        self.wait(f"Boolean({found}) && ({found}.click(), true)", 60)

    def text(self, selector):
        self.wait(f"document.querySelector('{selector}').textContent", 60)
        return self.run(f"document.querySelector('{selector}').textContent")

    def sees(self, text, selector="#messages", really=True):
        self.wait(
            f"document.querySelector('{selector}').textContent.includes({json.dumps(text)}) === {json.dumps(really)}",
            60,
        )

    def has_on_disk(self, text):
        """Whether a file of the profile contains the text, as it is or in the encoding of stored messages."""
        forms = text.encode(), base64.urlsafe_b64encode(text.encode())[3:-3]
        for directory, _, names in os.walk(self.directory.name):
            for path in (pathlib.Path(directory, name) for name in names):
                try:
                    content = path.read_bytes() if path.is_file() else b""
                except FileNotFoundError:
                    continue
                if any(form in content for form in forms):
                    return True
        return False


class Messenger(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node())
        cls.page = cls.enterClassContext(Person("about:blank", 900, 480))

    def setUp(self):
        self.url = f"{self.new_origin(CLIENT)}/examples/messenger/?url={self.node.ws}"
        self.addCleanup(self.visit, "about:blank")

    def new_origin(self, directory):
        """No other test gets this port, and thus the browser's storage for it."""
        return self.enterClassContext(browser.serving(directory))

    def visit(self, url):
        self.page.complaints.clear()
        self.page.ask("Page.navigate", url=url)
        self.page.wait(f"location.href === {json.dumps(url)}", 60)
        return self.page

    def person(self, **fields):
        page = self.visit(self.url)
        page.fill("welcome", **fields)
        return page

    def test_older_messages_are_loaded_on_request(self):
        page = self.person(profile="Alice")
        page.text("#address")
        page.run(STRANGER % (self.node.ws, "address", 120))
        page.click("#chats button", "(120)")
        for count, oldest in ((50, "[71]"), (100, "[21]"), (120, "[1]")):
            page.sees(oldest)
            self.assertEqual(
                page.run("[messages.children.length, older.hidden]"),
                [count, count == 120],
            )
            page.click("#older")
        self.assertEqual(page.complaints, [])

    def test_a_message_that_cannot_be_decrypted_is_shown_as_missing(self):
        page = self.person(profile="Alice")
        page.text("#address")
        page.ask("Page.navigate", url=self.url.replace("messenger/", "chat.html"))
        page.wait("document.querySelector('code')?.textContent.length === 64", 60)
        page.run(MISSING % self.node.ws)
        page.ask("Page.navigate", url=self.url)
        page.click("#chats button")
        page.sees("is missing: this device has no key for it")

    def test_a_disappearing_message_leaves_no_text_in_the_profile(self):
        staying, disappearing = "Wd5gFu3eNa6o", "Qx7vLp2mZk9w"
        for paged in (False, True):
            with self.subTest(paged=paged), Person(self.url) as page:
                page.wait("document.forms.welcome?.hidden === false", 60)
                page.run(PAIR % (self.node.ws, json.dumps(paged)))
                page.run(f"pair[0].send(pair[1].permalink, '{staying}')")
                page.run(f"pair[0].send(pair[1].permalink, '{disappearing}', {{ expires: Date.now() + 3600000 }})")
                page.wait("texts().then((all) => all.length === 4)", 60)
                page.run("reopen()")
                self.assertEqual(page.run("texts()"), [staying, disappearing] * 2)
                self.assertTrue(page.has_on_disk(disappearing))
                page.run(AN_HOUR_LATER)
                page.run("Promise.all(pair.map((each) => each.chats()))")
                deadline = time.monotonic() + 60
                while page.has_on_disk(disappearing):
                    self.assertLess(time.monotonic(), deadline, "the text is still in the profile")
                    time.sleep(0.2)
                self.assertTrue(page.has_on_disk(staying))
                self.assertEqual(page.run("texts()"), [staying] * 2)

    def test_stores_of_both_releases_open_whole_and_a_newer_one_is_refused(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        page = self.visit(self.url)
        page.wait("document.forms.welcome?.hidden === false", 60)
        for release, expected in json.loads((CLIENT / "tests/stores/expected.json").read_text()).items():
            rows = {}
            for line in (CLIENT / f"tests/stores/{release}.store").read_text().splitlines():
                rows.update(json.loads(line))
            url = f"ws://127.0.0.1:{silent.getsockname()[1]}"
            self.assertEqual(
                page.run(RELEASED % (url, json.dumps(release), json.dumps(rows))),
                [expected] * 3,
            )
        self.assertEqual(page.run(NEWER % url), "store_too_new")

    def test_the_examples_start_where_npm_installs_them(self):
        for package in (
            "node_modules/signet-client",
            "node_modules/signet-client/clients/javascript",
        ):
            with self.subTest(package), tempfile.TemporaryDirectory() as project:
                for name in ("src", "examples"):
                    shutil.copytree(CLIENT / name, pathlib.Path(project, package, name))
                for name in ("mqtt", "libsodium", "libsodium-wrappers"):
                    pathlib.Path(project, "node_modules", name).symlink_to(CLIENT / "node_modules" / name)
                examples = f"{self.new_origin(project)}/{package}/examples"
                page = self.visit(f"{examples}/messenger/?url={self.node.ws}")
                page.fill("welcome", profile="Alice")
                self.assertRegex(page.text("#address"), "^[0-9a-f]{64}$")
                self.visit(f"{examples}/chat.html?url={self.node.ws}")
                page.wait("document.querySelector('code')?.textContent.length === 64", 60)

    def test_the_chat_page_shows_a_message_that_it_handled_on_an_earlier_visit(self):
        url = self.url.replace("messenger/", "chat.html")
        page = self.visit(url)
        page.wait("document.querySelector('code')?.textContent.length === 64", 60)
        page.run(STRANGER % (self.node.ws, "me", 1))
        page.sees("[1]")
        page.run("window.isEarlierVisit = true")
        page.ask("Page.navigate", url=url + "&again")
        page.wait("!window.isEarlierVisit && document.body?.innerText.includes('[1]')", 60)

    def test_an_upload_outlives_its_page_and_the_picture_is_shown_by_its_address(self):
        page = self.person(profile="Alice")
        self.assertRegex(page.run(UPLOAD % self.node.ws), r"^321 http://127.0.0.1:\d+/files/")

    def test_of_two_that_open_a_store_together_one_lives_and_then_the_other(self):
        page = self.person(profile="Alice")
        for turn in range(int(os.environ.get("TURNS", 10))):
            self.assertTrue(page.run(TABS % (turn % 5 * 8, self.node.ws, turn // 2)))


if __name__ == "__main__":
    unittest.main() if browser.find() else sys.exit(77)
