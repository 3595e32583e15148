"""clients/javascript/examples/messenger as three people use it, each in a Chromium of their own; and tabs that share a store."""
import json
import os
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import browser  # noqa: E402
from node import SOURCE, Node, binary  # noqa: E402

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


class Messenger(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node())
        self.url = (
            self.enterContext(browser.serving(SOURCE / "clients/javascript"))
            + "/examples/messenger/?url="
            + self.node.ws
        )

    def person(self, **fields):
        page = self.enterContext(Person(self.url, 900, 480))
        page.fill("welcome", **fields)
        return page

    def test_three_people_and_a_second_device(self):
        self.assertLess(
            len((SOURCE / "clients/javascript/examples/messenger/index.html").read_text().splitlines()), 300
        )
        self.node.signet("bot", "deploy", pathlib.Path(binary()).parent / "bots/bot_room", "--data", self.node.data)
        people = {name: self.person(profile=name) for name in ("Alice", "Bob", "Carol")}
        alice, bob, carol = people.values()
        for page in people.values():
            for name, other in people.items():
                if other is not page:
                    page.fill("contact", called=name, address=other.text("#address"))
        alice.click("#chats button", "Bob")
        alice.sees("here now", "#about")
        alice.fill("write", text="<b>Only</b> for you")
        alice.sees("delivered")
        bob.click("#chats button", "Alice (1)")
        bob.sees("<b>Only</b> for you")
        alice.sees("read")
        alice.save_picture(photo := self.node.directory / "photo.png")
        field = alice.ask("Runtime.evaluate", expression="document.getElementById('file')")["result"]["objectId"]
        alice.ask("DOM.setFileInputFiles", objectId=field, files=[str(photo)])
        bob.wait("document.querySelector('#messages img')?.naturalWidth === 900", 60)

        for name in ("Bob", "Carol"):
            alice.click("#choice label", name)
        alice.fill("group", called="Class trip")
        for page in people.values():
            page.click("#chats button", "Class trip")
        for page, text in (
            (alice, "We meet at the station at eight."),
            (bob, "I have the tickets."),
            (carol, "See you there!"),
            (alice, "Wrong chat"),
        ):
            page.fill("write", text=text)
            for each in people.values():
                each.sees(text)
        alice.click("#messages button", "Delete")
        for each in people.values():
            each.sees("Wrong chat", really=False)
        alice.sees("read (2)")
        if "PICTURE" in os.environ:
            alice.save_picture(os.environ["PICTURE"])

        alice.click("#own summary")
        alice.click("#invite")
        laptop = self.person(code=alice.text("#secret"))
        laptop.click("#chats button", "Class trip")
        laptop.sees("I have the tickets.")
        laptop.fill("write", text="From the laptop")
        for each in people.values():
            each.sees("From the laptop")
        bob.sees("Alice has a new device", "#notice")
        self.assertEqual([each.complaints for each in (alice, bob, carol, laptop)], [[]] * 4)
        laptop.click("#own summary")
        laptop.click("#devices button", "Remove")
        alice.sees("This device was removed", "#notice")

        tab = bob.ask("Target.createTarget", url=self.url)["targetId"]
        bob.sees("offline", "#me")
        bob.ask("Target.closeTarget", targetId=tab)
        bob.sees("offline", "#me", really=False)
        bob.fill("write", text="The first tab again")
        laptop.sees("The first tab again")

    def test_an_upload_outlives_its_page_and_the_picture_is_shown_by_its_address(self):
        page = self.person(profile="Alice")
        self.assertRegex(page.run(UPLOAD % self.node.ws), r"^321 http://127.0.0.1:\d+/files/")

    def test_of_two_that_open_a_store_together_one_lives_and_then_the_other(self):
        page = self.person(profile="Alice")
        for turn in range(int(os.environ.get("TURNS", 10))):
            self.assertTrue(page.run(TABS % (turn % 5 * 8, self.node.ws, turn // 2)))


if __name__ == "__main__":
    unittest.main() if browser.find() else sys.exit(77)
