"""A page in a headless Chromium, driven over its debugging pipe: no driver, no library.

The browser is the one that SIGNET_BROWSER names, else `chromium` on PATH.
"""
import base64
import contextlib
import functools
import http.server
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile
import threading
import time


def find():
    return shutil.which(os.environ.get("SIGNET_BROWSER", "chromium"))


@contextlib.contextmanager
def serving(directory):
    """Gives the URL at which its files are served."""
    class Quiet(http.server.SimpleHTTPRequestHandler):
        def log_message(self, *_):
            pass
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=directory)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Page:
    """with Page(url) as page: page.run("document.title"). `complaints`: exceptions, errors, and what the page's policy refused."""

    def __init__(self, url, width=1300, height=900):
        self.directory = tempfile.TemporaryDirectory(prefix="signet-browser-")
        self.complaints = []
        self.rest = b""
        self.number = 0
        in_read, self.orders = os.pipe()
        self.answers, out_write = os.pipe()

        def pipes():  # the browser reads from 3 and writes to 4
            read, write = os.dup(in_read), os.dup(out_write)
            os.dup2(read, 3)
            os.dup2(write, 4)
        command = [find(), "--headless=new", "--remote-debugging-pipe", f"--user-data-dir={self.directory.name}", "--disable-gpu",
                   "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"]
        if os.geteuid() == 0:
            command.append("--no-sandbox")  # it does not start otherwise
        self.process = subprocess.Popen(command + ["about:blank"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, preexec_fn=pipes, close_fds=False, start_new_session=True)
        os.close(in_read)
        os.close(out_write)
        try:
            target = self.ask("Target.createTarget", url="about:blank")["targetId"]
            self.session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
            for domain in ("Page", "Runtime", "Log"):
                self.ask(domain + ".enable")
            self.resize(width, height)
            self.ask("Page.navigate", url=url)
        except BaseException:
            self.__exit__()
            raise

    session = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()  # The output closes when the last process that can write to the profile has ended.
        os.close(self.orders)
        os.close(self.answers)
        self.directory.cleanup()

    def read(self, timeout):
        while b"\0" not in self.rest:
            if not select.select([self.answers], [], [], timeout)[0]:
                raise TimeoutError("the browser does not answer")
            more = os.read(self.answers, 1 << 20)
            if not more:
                raise RuntimeError(f"the browser has ended with {self.process.wait()}")
            self.rest += more
        message, _, self.rest = self.rest.partition(b"\0")
        return json.loads(message)

    def ask(self, method, **parameters):
        self.number += 1
        order = {"id": self.number, "method": method, "params": parameters}
        if self.session:
            order["sessionId"] = self.session
        os.write(self.orders, json.dumps(order).encode() + b"\0")
        while True:
            said = self.read(60)
            if said.get("id") == self.number:
                if "error" in said:
                    raise RuntimeError(f"{method}: {said['error']}")
                return said["result"]
            what = said.get("params", {})
            if said.get("method") == "Runtime.exceptionThrown":
                self.complaints.append(what["exceptionDetails"]["exception"].get("description", "exception"))
            elif said.get("method") == "Log.entryAdded" and what["entry"]["level"] == "error":
                self.complaints.append(what["entry"]["text"])

    def run(self, script):
        """The value of an expression of JavaScript."""
        said = self.ask("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in said:
            raise RuntimeError(said["exceptionDetails"]["exception"]["description"])
        return said["result"].get("value")

    def wait(self, script, timeout=20):
        """Until the expression is true."""
        deadline = time.monotonic() + timeout
        while not self.run(script):
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {timeout} s: {script}; the page says:\n{self.run('document.body.innerText')}")
            time.sleep(0.05)

    def resize(self, width, height):
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def press(self, key, text=""):
        for kind in ("keyDown", "keyUp"):
            self.ask("Input.dispatchKeyEvent", type=kind, key=key, code=key, text=text if kind == "keyDown" else "",
                     windowsVirtualKeyCode={"Tab": 9, "Enter": 13}[key])

    def dark(self, yes=True):
        self.ask("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if yes else "light"}])

    def save_picture(self, path, whole=True):
        taken = self.ask("Page.captureScreenshot", captureBeyondViewport=whole)
        with open(path, "wb") as out:
            out.write(base64.b64decode(taken["data"]))
