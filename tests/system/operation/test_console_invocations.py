"""The console's pages on invocations, and the page of a callback, in a real browser.

SIGNET_SCREENSHOT names a file for the picture in the manual, and SIGNET_SCREENSHOTS a directory for more.
"""
import json
import os
import subprocess
import sys
import unittest

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.support import browser
from tests.system.support.commands import binary
from tests.system.support.desk import PROGRAM, Desk, line_of
from tests.system.support.node import Node
from tests.system.support.processes import wait_for
from tests.system.support.talking import Talking

HOSTILE = "<img src=x onerror=alert(1)>'; touch $HOME\"&view=x"
OVERFLOWS = "[...document.querySelectorAll('section')].filter(each => each.scrollWidth > each.clientWidth).length"


class Console(Desk, Talking):
    def setUp(self):
        self.node = self.enterContext(Node({"admin.listen": "127.0.0.1:0"}))
        self.signet = self.node.signet
        self.meet()
        self.order("bot", "deploy", PROGRAM)

    def open_link(self):
        self.page = self.enterContext(browser.Page(self.node.ready["console_link"]))
        self.sees("desk")

    def sees(self, text):
        self.page.wait(f"document.body?.innerText.includes({json.dumps(text)})")

    def click(self, text):
        link = f"[...document.links].find(each => each.textContent === {json.dumps(text)})"
        self.page.wait(f"Boolean({link})")
        self.page.run(f"{link}.click()")

    def command(self, start):
        """The first command on the page that begins with these words."""
        self.sees(start)
        commands = self.page.run("[...document.querySelectorAll('code')].map(each => each.innerText)")
        return next(each for each in commands if each.startswith(start))

    def paste(self, command, input=""):
        script = f'"$0"{command.removeprefix("signet")} --data "$1"'
        words = "sh", "-c", script, binary(), self.node.data
        return subprocess.run(words, check=True, input=input, stdout=subprocess.PIPE, text=True).stdout

    def search(self, **fields):
        self.page.wait("document.forms.length > 0")
        self.page.run("document.querySelector('#view section').dataset.old = 'yes'")
        for name, text in fields.items():
            self.page.run(f"document.forms[0].{name}.value = {json.dumps(text)}")
        self.page.run("document.forms[0].requestSubmit()")
        self.page.wait("document.forms.length > 0 && !document.querySelector('[data-old]')")
        return self.page.run("[...document.querySelectorAll('tbody tr')].map(each => each.innerText)")

    def check_widths(self, picture=None):
        for name, width in ("phone", 360), ("desktop", 1300):
            if picture and "SIGNET_SCREENSHOTS" in os.environ:
                self.page.resize(width, 800)
                self.page.save_picture(f"{os.environ['SIGNET_SCREENSHOTS']}/{picture}-{name}.png")
        for width in 360, 700, 1101, 1300:
            self.page.resize(width, 800)
            self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
            self.assertEqual(self.page.run(OVERFLOWS), 0, width)

    def test_from_a_failing_bot_to_the_line_and_the_trace(self):
        self.start("call retrying", "4711", "retrying")
        self.start("retrying", HOSTILE, who="bob")
        self.open_link()
        for key in "4711", HOSTILE:
            self.click("Bots")
            self.click("2 retrying")
            self.sees(f"no card for {key}")
            self.check_widths()
            self.click(f"job/{key}")
            self.sees("result of step reserve")
            self.sees(f"desk_bot.py:{line_of('the step')} in charge")
            self.check_widths()
            kill = self.page.run("[...document.querySelectorAll('.command')].at(-1).textContent")
            self.click("Trace of the request")
            self.sees("step reserve")
            self.sees(f"desk job/{key}")
            self.check_widths()
            self.assertEqual(self.page.run("document.images.length"), 0)
            if key != HOSTILE and "SIGNET_SCREENSHOT" in os.environ:
                self.page.save_picture(os.environ["SIGNET_SCREENSHOT"])
        self.assertNotIn("token", self.page.run("location.href"))
        self.paste(kill)
        self.click("Dead letters")
        self.sees("an operator killed")
        self.click(f"job/{HOSTILE}")
        self.sees("signet bot drop desk 1")
        self.assertNotIn("signet bot retry", self.page.run("document.body.innerText"))
        self.click("Bots")
        self.click("1 failed")
        self.click(f"job/{HOSTILE}")
        self.sees("Input: tell text")
        self.paste(self.command("signet invocation show desk --record "))
        self.click("Bots")
        self.click("Actors")
        self.sees("job/stock")
        self.page.run("document.forms[0].search.value = '4711'; document.forms[0].requestSubmit()")
        self.page.wait("document.querySelectorAll('tbody tr').length === 1")
        self.assertEqual(self.page.complaints, [])

    def test_a_pinned_invocation_is_moved_to_its_fix(self):
        self.start("retrying", "1")
        fixed = self.node.directory / "fixed.py"
        fixed.write_text(PROGRAM.read_text().replace('raise ValueError(f"no card for {c.key}")', "pass"))
        self.order("bot", "deploy", fixed)
        self.open_link()
        self.click("Cluster")
        self.sees("1 retrying a step or request")
        self.assertIn("job/1", self.paste(self.command("signet invocation list desk")))
        self.click("Invocations, dead letters and traces")
        self.click("1 retrying")
        self.click("job/1")
        self.sees("pinned; the bot runs release")
        self.check_widths("pinned")
        self.paste(self.command("signet bot move"))
        wait_for("its end", lambda: not self.invocations())
        self.page.run("document.getElementById('refresh').click()")
        self.sees("This invocation has ended.")
        self.click("done")
        self.click("job/1")
        self.sees("retrying 1 for")
        self.check_widths("finished")

    def test_stopped_actors_are_found_by_any_key_and_repaired(self):
        keys = {
            "Smith, John": r"Smith\, John",
            r"C:\temp\x": r"C:\\temp\\x",
            "#7": r"\#7",
            "two  spaces": "two  spaces",
        }
        for key in keys:
            self.send("alice", "desk", f"idle {key}")
        self.start("dead", "broken")
        self.order("actor", "stop", "desk", "job/two  spaces")
        self.open_link()
        self.click("Actors")
        for key, shown in keys.items():
            self.assertEqual([row.split("\t")[0] for row in self.search(search=key)], [f"job/{shown}"])
        self.assertIn("paused", self.search()[0])
        self.click("job/two  spaces")
        self.paste(self.command("signet actor set"), '{"a": "<b>"}')
        self.paste(self.command("signet actor resume"))
        self.assertIn('{"a":"<b>"}', self.paste(self.command("signet actor state")))
        self.page.run("document.getElementById('refresh').click()")
        self.sees('{"a":"<b>"}')
        self.check_widths("actor")
        self.page.run("history.back()")
        self.assertIn("stopped", self.search(search="broken")[0])
        self.click("job/broken")
        self.click("dead letter 1")
        self.sees("Input: tell Broken")
        self.check_widths("letter")
        self.paste(self.command("signet bot drop"))
        self.page.run("document.getElementById('refresh').click()")
        self.sees("Dead letter 1 is gone")

    def test_a_search_is_repeated_and_corrected_and_opens_in_another_tab(self):
        self.open_link()
        self.click("Invocations")
        self.assertEqual(self.search(bot="dusk"), [])
        self.sees("no bot dusk")
        self.assertEqual(self.search(bot="desk"), [])
        self.start("sleeping")
        self.assertEqual(len(self.search()), 1)
        address = self.page.run("location.href")
        self.page.session = None
        tab = self.page.ask("Target.createTarget", url=address)["targetId"]
        self.page.session = self.page.ask("Target.attachToTarget", targetId=tab, flatten=True)["sessionId"]
        self.sees("job/sleeping")

    def test_a_pause_keeps_the_alarm(self):
        self.page = self.enterContext(browser.Page(self.node.ready["console"]))
        self.sees("desk")
        self.node.kill()
        self.sees("The node does not answer.")
        self.page.run("document.getElementById('pause').click()")
        self.sees("paused")
        self.assertIn("The node does not answer.", self.page.run("document.body.innerText"))

    def test_the_button_of_a_callback_page_sends_the_answer(self):
        gateway = Gateway(self.node, [self.node.url])
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("web", "--allow", "desk", "--callbacks"))
        gateway.start()
        self.order("bot", "config", "desk", "callback_url=" + gateway.url("/callbacks/web/desk"))
        url = client.request("POST", "/v1/actors/desk/job/1?wait", b"callback 3600000").json["reply"]["text"]
        self.page = self.enterContext(browser.Page(url + "?approve=yes&utm_source=mail"))
        self.sees("approve: yes")
        self.page.press("Tab")
        self.page.press("Enter", "\r")
        wait_for("the signal", lambda: client.request("GET", "/v1/queries/desk/job/1/state").json == {"approve": "yes"})
        self.sees("Your answer was delivered.")
        for address, title in (url, "Already answered"), (url[:-9], "is incomplete"), (url[:-100], "is incomplete"):
            self.page.ask("Page.navigate", url=address)
            self.sees(title)
        self.check_widths("cut-link")
        url = client.request("POST", "/v1/actors/desk/job/2?wait", b"callback 3600000").json["reply"]["text"]
        self.page.ask("Page.navigate", url=url)
        self.sees("Confirm your answer")
        self.node.kill()
        self.page.run("document.forms[0].submit()")
        self.page.wait("document.body?.innerText.includes('try again later')", 60)
        self.assertNotIn(str(self.node.ports["mqtt"]), self.page.run("document.body.innerText"))

    def test_without_the_link_no_key_is_visible(self):
        self.start("retrying", "secret-key")
        self.start("dead", "secret-key-2")
        console = self.node.ready["console"]
        self.page = self.enterContext(browser.Page(console))
        self.sees("desk")
        self.check_widths()
        for path in "status", "metrics":
            self.assertNotIn("secret-key", self.page.run(f"fetch('{path}').then(each => each.text())"))
        for fragment in "view=invocations", "token=" + "1" * 64:
            self.page.ask("Page.navigate", url=f"{console.rstrip('/')}/inspect#{fragment}")
            self.sees("run: signet console")
            self.assertNotIn("secret-key", self.page.run("document.body.innerText"))
        link = self.order("console")[0]["url"]
        options = json.dumps({"method": "POST", "body": "{}", "headers": {"Authorization": "Bearer " + link[-64:]}})
        for path in "bots", "console-link":
            self.assertEqual(self.page.run(f"fetch('{path}', {options}).then(each => each.status)"), 405)
        self.page.ask("Page.navigate", url=link)
        self.click("1 dead")
        self.sees("secret-key-2")


if __name__ == "__main__":
    if not browser.find():
        print("skipped: there is no browser. Next: tools/setup browser")
        sys.exit(77)
    unittest.main()
