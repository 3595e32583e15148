"""Runs the signet program that SIGNET_BINARY names, isolated from the settings and the home of the user."""
import functools
import os
import pathlib
import subprocess
import sys
import tempfile


def binary():
    path = os.environ.get("SIGNET_BINARY")
    if not path or not os.access(path, os.X_OK):
        sys.exit("SIGNET_BINARY must name the signet program under test, for example SIGNET_BINARY=$(tools/build)")
    return os.path.abspath(path)


@functools.cache
def backup_help(program):
    return subprocess.check_output([program, "backup", "--help"], text=True)


def keys_kept_elsewhere():
    """The flags for an unencrypted backup of a cluster with bots, for code that also runs releases before 0.5.0."""
    flag = "--keys-kept-elsewhere"
    return [flag] if flag in backup_help(binary()) else []


def temporary_directory(prefix="signet-test-"):
    return pathlib.Path(tempfile.mkdtemp(prefix=prefix))


class Workspace:
    """A mixin for an object with a `directory`, in which signet commands run and keep their home."""

    command_prefix = ()  # for example, nsenter with its arguments
    command_timeout_s = 60

    @property
    def home(self):
        return self.directory / "home"

    def environment(self):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("SIGNET_", "FAKETIME"))}
        return {**inherited, "SIGNET_HOME": str(self.home), "HOME": str(self.directory)}

    def signet(self, *arguments, input=None, check=True, timeout=None, text=True):
        """Runs a signet command and returns the finished process."""
        done = subprocess.run(
            [*self.command_prefix, binary(), *map(str, arguments)],
            env=self.environment(),
            cwd=self.directory,
            input=input,
            stdin=subprocess.DEVNULL if input is None else None,
            capture_output=True,
            timeout=timeout or self.command_timeout_s,
            text=text,
        )
        if check and done.returncode != 0:
            raise RuntimeError(f"signet {' '.join(map(str, arguments))}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done
