"""Server processes on loopback, for system tests, chaos runs and benchmarks: ports, start, signals and resource usage."""
import os
import pathlib
import re
import signal
import socket
import subprocess
import time

ports_given = set()


def free_ports(count):
    """Ports that were free a moment ago, none of them twice: an earlier one may not be in use yet."""
    found = []
    while len(found) < count:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            if (port := probe.getsockname()[1]) not in ports_given:
                ports_given.add(port)
                found.append(port)
    return found


def suspend(process):
    """Stops a child process with SIGSTOP. Its threads run on for a while after the signal, so this waits for them."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def poll(condition, timeout):
    """Returns the first true value of the condition, or None after the timeout.

    A slow condition, such as one that starts a process, is checked less often, so that waiting takes little CPU time.
    """
    began = time.monotonic()
    deadline = began + timeout
    while not (found := condition()):
        ended = time.monotonic()
        if ended > deadline:
            return None
        time.sleep(min(max(0.05, 5 * (ended - began)), 0.4))
        began = time.monotonic()
    return found


def wait_for(what, condition, timeout=30):
    """Returns the first true value of the condition, or raises after the timeout."""
    if found := poll(condition, timeout):
        return found
    raise RuntimeError(f"{what}: not within {timeout} s")


class Server:
    """A process that can be started several times. Its standard error is appended to `logfile`."""

    def __init__(self, logfile):
        self.logfile = pathlib.Path(logfile)
        self.process = None

    def spawn(self, command, stdout=subprocess.DEVNULL, **options):
        with open(self.logfile, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=log, **options)

    def running(self):
        return self.process is not None and self.process.poll() is None

    def wait_until_listening(self, port, timeout=20):
        def listens():
            if not self.running():
                raise RuntimeError(f"{self.process.args[0]} exited with {self.process.returncode} before it listened")
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_for(f"{self.process.args[0]} listens on port {port}", listens, timeout)

    def end(self, number, timeout=30):
        """Sends the signal and returns the exit code. Unlike Popen.send_signal, it fails if the process is gone."""
        if self.process.returncode is not None:  # another process may have its id by now
            raise ProcessLookupError(f"{self.process.args[0]} has already exited with {self.process.returncode}")
        os.kill(self.process.pid, number)
        code = self.process.wait(timeout)
        if self.process.stdout:
            self.process.stdout.close()
        return code

    def kill(self):
        return self.end(signal.SIGKILL)

    def stop(self):
        return self.end(signal.SIGTERM)

    def shut_down(self, grace_s=0):
        """For cleanup: ends the process if it runs, with SIGKILL at once or `grace_s` seconds after SIGTERM."""
        if self.running():
            try:
                self.end(signal.SIGTERM if grace_s else signal.SIGKILL, grace_s or None)
            except subprocess.TimeoutExpired:
                self.end(signal.SIGKILL)

    def words(self):
        """Its operational log."""
        return self.logfile.read_text() if self.logfile.exists() else ""

    def proc(self, name):
        return pathlib.Path(f"/proc/{self.process.pid}/{name}").read_text()

    def stat(self):
        """The fields of /proc/PID/stat, beginning with the state."""
        return self.proc("stat").rpartition(")")[2].split()

    def cpu_seconds(self):
        return sum(map(int, self.stat()[11:13])) / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self, field):
        return 1024 * int(re.search(rf"{field}:\s*(\d+)", self.proc("status"))[1])

    def memory(self):
        """Bytes of anonymous memory, which excludes the data file. 0 under AddressSanitizer, which keeps freed memory."""
        return 0 if "ASAN_OPTIONS" in os.environ else self.resident_bytes("RssAnon")
