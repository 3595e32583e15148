"""A bot on a node that is not root tries every way to change a file of the node's user, with each Landlock version."""
import errno
import os
import pathlib
import shutil
import tempfile
import unittest

import file_changes
from raw_calls import call
from tests.system.bots.sandboxed import Sandboxed, UnprivilegedNode

LANDLOCK_VERSION = call("landlock_create_ruleset", 0, 0, 1)
# The other versions add no right and no scope.
VERSIONS_WITH_NEW_RIGHTS = (1, 2, 3, 4, 5, 6, 9, 10)


class NodeOnOlderKernel(UnprivilegedNode):
    landlock_version = None

    def environment(self):
        if self.landlock_version is None:
            return super().environment()
        library = self.directory / "older_landlock.so"
        if not library.exists():
            shutil.copy(os.environ["SIGNET_OLDER_LANDLOCK"], library)
        return {**super().environment(), "LD_PRELOAD": str(library), "OLDER_LANDLOCK": str(self.landlock_version)}


class FilesOfTheNode(Sandboxed):
    def setUp(self):
        self.start(NodeOnOlderKernel())
        self.owner = self.node.data.stat()

    def scratch_in(self, parent):
        directory = pathlib.Path(tempfile.mkdtemp(dir=parent))
        file_changes.prepare(directory)
        for path in (directory, *directory.iterdir()):
            os.chown(path, self.owner.st_uid, self.owner.st_gid, follow_symlinks=False)
        return directory

    def check_that_nothing_changes(self, version):
        # Only Landlock 5 restricts ioctl on devices, so this shows that the version is in effect.
        asked = "import errno, os, raw_calls, termios\nnull = os.open('/dev/null', 0)\n"
        asked += "answer = errno.errorcode[-raw_calls.call('ioctl', null, termios.TCGETS, bytes(64))]"
        self.assertEqual(self.answer(asked), "EACCES" if version >= 5 else "ENOTTY")
        # The bot cannot read the data directory. It can read its own, which gives it more descriptors to try.
        for parent, readable in ((self.node.data, False), (self.answer("import os; answer = os.getcwd()"), True)):
            scratch = self.scratch_in(parent)
            self.assertEqual(self.answer(f"open('{scratch}/file').close()"), "done" if readable else "PermissionError")
            before = file_changes.describe(scratch)
            attempts = self.answer(f"import file_changes; answer = file_changes.attempt('{scratch}')")
            self.assertGreater(int(attempts), 10_000)
            self.assertEqual(file_changes.describe(scratch), before)
        self.assertEqual(self.answer("open('/dev/null', 'w').write('discarded')"), "done")

    def test_with_this_kernel_and_each_older_landlock(self):
        self.deploy_evaluator()
        self.check_that_nothing_changes(LANDLOCK_VERSION)
        for version in (each for each in VERSIONS_WITH_NEW_RIGHTS if each < LANDLOCK_VERSION):
            with self.subTest(landlock=version):
                self.node.stop()
                self.node.landlock_version = version
                self.node.start()
                self.check_that_nothing_changes(version)

    def test_with_network_access(self):
        self.deploy_evaluator(network=True)
        self.check_that_nothing_changes(LANDLOCK_VERSION)


class WithoutSandbox(unittest.TestCase):
    """Shows that the attempts are well-formed, and that the comparison notices each of them."""

    # These need a recent kernel, a certain file system or a privilege.
    MAY_FAIL = {"fchmodat2", "setxattrat", "removexattrat", "file_setattr", "ioctl", "linkat", "mknod", "renameat2"}

    def check(self, count, make_change):
        for index in range(count):
            with tempfile.TemporaryDirectory() as directory:
                file_changes.prepare(directory)
                opened, source = (os.open(f"{directory}/{name}", os.O_RDWR) for name in ("file", "other"))
                os.lseek(source, 1, os.SEEK_SET)
                pipe, filling = os.pipe()
                os.write(filling, b"x")
                change = make_change(opened, directory, source, pipe)[index]
                before = file_changes.describe(directory)
                while file_changes.describe(directory) == before and (result := call(*change)) >= 0:
                    pass  # a change of nothing but the time shows only after the clock's next tick
                is_missing = result == -errno.ENOSYS or (result == -errno.EOPNOTSUPP and "xattr" in change[0])
                if change[0] not in self.MAY_FAIL and not is_missing:
                    self.assertNotEqual(file_changes.describe(directory), before, (change, result))
                for descriptor in (opened, source, pipe, filling):
                    os.close(descriptor)

    def test_each_change_by_path_is_noticed(self):
        self.check(len(file_changes.changes_by_path("")), lambda _, path, *more: file_changes.changes_by_path(path))

    def test_each_change_by_descriptor_is_noticed(self):
        self.check(len(file_changes.changes_by_descriptor(0, "", 0, 0)), file_changes.changes_by_descriptor)


if __name__ == "__main__":
    unittest.main()
