"""Server processes on loopback, for system tests, chaos runs and benchmarks: ports, start, signals and resource usage."""
import contextlib
import errno
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import threading
import time

# The range is below the ephemeral ports, which the kernel can give to another process while a node is down.
# clients/javascript/tests/ports.js reserves blocks of the same range in the same way.
PORT_BLOCKS = range(20000, 28800, 16)
port_lock = threading.Lock()


def listen(port):
    """Returns a listening socket, or None if the port is in use."""
    try:
        return socket.create_server(("127.0.0.1", port))
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return None


def reserved_ports():
    """A process owns a block for as long as it listens on the block's first port."""
    with contextlib.ExitStack() as reservations:
        for block in random.SystemRandom().sample(PORT_BLOCKS, len(PORT_BLOCKS)):
            if reservation := listen(block):
                reservations.enter_context(reservation)
                for port in range(block + 1, block + PORT_BLOCKS.step):
                    if probe := listen(port):
                        probe.close()
                        yield port
    raise RuntimeError("all test ports are in use")


unused_ports = reserved_ports()


def free_ports(count):
    """Free ports that no other test gets while this process runs."""
    with port_lock:
        return [next(unused_ports) for _ in range(count)]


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
        self.check_sanitizers()
        return code

    def check_sanitizers(self):
        """A test may not notice a report at the exit of a server, or from one node of several."""
        if "ASAN_OPTIONS" in os.environ and self.logfile.is_file():
            log = self.logfile.read_text(errors="replace")
            report = re.search(r"^(==\d+==ERROR: \w+Sanitizer|\S+: runtime error: )(.*\n){1,60}", log, re.MULTILINE)
            assert not report, report[0]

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
        else:
            self.check_sanitizers()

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
