"""The web console in a real browser. Skipped (77) where there is none: `tools/setup browser` installs it."""
import os
import signal
import sys
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client
from tests.system.support import browser
from tests.system.support.node import Node

DRAWN = "document.querySelectorAll('#stations li').length === 9"


def station(name):
    return f"document.querySelector('#stations li[data-key={name}] .figure').textContent"


class Page(unittest.TestCase):
    def setUp(self):
        self.node = Node({"admin.listen": "127.0.0.1:0"}, echo=True)
        self.addCleanup(lambda: self.node.__exit__(*sys.exc_info()))
        self.node.__enter__()
        self.page = browser.Page(self.node.ready["console"])
        self.addCleanup(self.page.__exit__)
        self.page.wait(DRAWN)

    def test_it_draws_what_happens_and_breaks_no_rule_of_its_policy(self):
        self.page.wait("document.getElementById('health').innerText.includes('All is well')")
        self.page.wait("document.getElementById('bots').innerText.includes('running')")
        self.page.wait("document.getElementById('tree').innerText.includes('front-door')")
        before = int(self.page.run(station("log")).replace(",", ""))
        who = envelope.Identity()
        client = Client(self.node.address, who, node_key=self.node.node_key)
        self.addCleanup(client.close)
        client.login()
        self.page.wait(station("session") + " === '1'")
        self.page.wait(f"Number({station('log')}.replace(',', '')) > {before}")
        self.assertEqual(self.page.complaints, [])

    def test_it_says_so_when_the_node_does_not_answer_and_goes_on_when_it_does(self):
        os.kill(self.node.process.pid, signal.SIGSTOP)
        try:
            self.page.wait("document.getElementById('health').innerText.includes('does not answer')")
        finally:
            os.kill(self.node.process.pid, signal.SIGCONT)
        self.page.wait("document.getElementById('health').innerText.includes('All is well')", 30)

    def test_it_fits_every_width_and_is_used_by_keyboard(self):
        for width in (320, 640, 900, 1100, 1300, 1920):
            self.page.resize(width, 800)
            self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), width)
        self.page.press("Tab")
        self.assertEqual(self.page.run("document.activeElement.id"), "pause")
        self.page.press("Enter", "\r")
        self.assertEqual(self.page.run("document.getElementById('pulse').textContent"), "paused")


if __name__ == "__main__":
    if not browser.find():
        print("no chromium here: tools/setup browser")
        sys.exit(77)
    unittest.main()
