"""The console's pages on invocations, and the page of a callback, in a real browser.

SIGNET_SCREENSHOT names a file for the picture in the manual.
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

    def sees(self, text):
        self.page.wait(f"document.body?.innerText.includes({json.dumps(text)})")

    def click(self, text):
        link = f"[...document.links].find(each => each.textContent === {json.dumps(text)})"
        self.page.wait(f"Boolean({link})")
        self.page.run(f"{link}.click()")

    def check_widths(self):
        for width in 360, 700, 1101, 1300:
            self.page.resize(width, 800)
            self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
            self.assertEqual(self.page.run(OVERFLOWS), 0, width)

    def test_from_a_failing_bot_to_the_line_and_the_trace(self):
        self.start("call retrying", "4711", "retrying")
        self.start("retrying", HOSTILE, who="bob")
        self.page = self.enterContext(browser.Page(self.node.ready["console_link"]))
        self.sees("desk")
        for key in "4711", HOSTILE:
            self.click("Bots")
            self.click("2 retrying")
            self.sees(f"no card for {key}")
            self.check_widths()
            self.click(f"job/{key}")
            self.sees("result of a step")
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
        subprocess.run(
            ["sh", "-c", f'"$0"{kill.removeprefix("signet")} --data "$1"', binary(), self.node.data], check=True
        )
        self.click("Dead letters")
        self.sees("an operator killed")
        self.click(f"job/{HOSTILE}")
        self.sees("signet bot drop desk 1")
        self.assertNotIn("signet bot retry", self.page.run("document.body.innerText"))
        self.click("Bots")
        self.click("1 failed")
        self.click(f"job/{HOSTILE}")
        self.sees("signet invocation show desk --record ")
        self.click("Bots")
        self.click("Actors")
        self.sees("job/stock")
        self.page.run("document.forms[0].search.value = '4711'; document.forms[0].requestSubmit()")
        self.page.wait("document.querySelectorAll('tbody tr').length === 1")
        self.assertEqual(self.page.complaints, [])

    def test_the_button_of_a_callback_page_sends_the_answer(self):
        gateway = Gateway(self.node, [self.node.url])
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("web", "--allow", "desk", "--callbacks"))
        gateway.start()
        self.order("bot", "config", "desk", "callback_url=" + gateway.url("/callbacks/web/desk"))
        url = client.request("POST", "/v1/actors/desk/job/1?wait", b"callback 3600000").json["reply"]["text"]
        self.page = self.enterContext(browser.Page(url + "?approve=yes"))
        self.sees("approve: yes")
        self.page.press("Tab")
        self.page.press("Enter", "\r")
        wait_for("the signal", lambda: client.request("GET", "/v1/queries/desk/job/1/state").json == {"approve": "yes"})
        self.sees("Your answer was delivered.")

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
