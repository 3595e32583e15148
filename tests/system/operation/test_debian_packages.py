"""What the Debian packages hold and ask for. `tools/test package` installs them into a fresh system."""
import filecmp
import os
import pathlib
import platform
import subprocess
import tempfile
import unittest

from tests.system.support.node import SOURCE, binary

# Since Debian 13, packages install nothing into /lib.
UNIT = ("" if platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm" else "usr/") + "lib/systemd/system/signet@.service"
GATEWAY_UNIT = UNIT.replace("signet@", "signet-gateway")


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        work = tempfile.TemporaryDirectory()
        cls.addClassCleanup(work.cleanup)
        cls.work = pathlib.Path(work.name)
        cls.packages = cls.build("first")
        for package in cls.packages:
            run("dpkg-deb", "--raw-extract", cls.packages[package], cls.work / package)

    @classmethod
    def build(cls, into):
        env = {**os.environ, "DEB_BUILD_OPTIONS": "noautodbgsym", "DPKG_DEB_COMPRESSOR_LEVEL": "0", "SIGNET_PACKAGE_FOR_TESTS": "1"}
        printed = run(SOURCE / "tools/package", cls.work / into, env=env).split()
        return {pathlib.Path(each).name.partition("_")[0]: pathlib.Path(each) for each in printed}

    def field(self, package, name):
        return run("dpkg-deb", "--field", self.packages[package], name).strip()

    def test_there_are_two_and_the_same_build_gives_the_same_bytes(self):
        self.assertEqual(set(self.packages), {"signet", "signet-dev"})
        again = self.build("second")
        for package, file in self.packages.items():
            self.assertEqual(again[package].name, file.name)
            self.assertTrue(filecmp.cmp(again[package], file, shallow=False), package)

    def test_files_stand_where_debian_looks_for_them(self):
        for package, files in {
            "signet": ["usr/bin/signet", UNIT, GATEWAY_UNIT, "usr/lib/sysusers.d/signet.conf",
                       "usr/share/man/man1/signet.1.gz", "usr/share/bash-completion/completions/signet",
                       "usr/share/doc/signet/copyright", "usr/share/doc/signet/changelog.gz",
                       "usr/share/doc/signet/changelog.Debian.gz"],
            "signet-dev": ["usr/lib/cmake/Signet/SignetConfig.cmake", "usr/lib/pkgconfig/signet-bot.pc",
                           "usr/include/signet/signet/bot.hpp", "usr/share/signet/template/greeter.cpp",
                           "usr/include/signet/signet/client.hpp", "usr/lib/libsignet_client.a",
                           "usr/share/doc/signet-dev/copyright"],
        }.items():
            for file in files:
                self.assertTrue((self.work / package / file).is_file(), file)
        self.assertEqual((self.work / "signet" / UNIT).read_text(),
                         (SOURCE / "tools/systemd/signet@.service").read_text())

    def test_the_configuration_belongs_to_the_operator_and_is_good_as_it_is(self):
        self.assertEqual((self.work / "signet/DEBIAN/conffiles").read_text().split(), ["/etc/signet/cluster.conf"])
        config = self.work / "signet/etc/signet/cluster.conf"
        self.assertIn("is valid for node node-1", run(binary(), "config", "check", config))
        self.assertIn('\ndata = "/var/lib/signet/node-1"\n', config.read_text())

    def test_its_program_does_the_main_job(self):
        env = {name: value for name, value in os.environ.items() if not name.startswith("SIGNET_")}
        self.assertTrue(run(SOURCE / "tools/demo", env={**env, "SIGNET": str(self.work / "signet/usr/bin/signet")}).endswith("verify OK\n"))

    def test_only_the_right_libraft_will_do(self):
        depends = self.field("signet", "Depends")
        self.assertRegex(depends, r"libraft0 \(>= 0\.22")
        self.assertIn("libraft0 (<< 0.23~)", depends)

    def test_the_gateway_has_its_own_user_and_is_not_enabled(self):
        self.assertIn("\nUser=signet-gateway\n", (self.work / "signet" / GATEWAY_UNIT).read_text())
        self.assertIn("\nu signet-gateway ", (self.work / "signet/usr/lib/sysusers.d/signet.conf").read_text())
        # Without --no-enable, debhelper enables a unit at the first installation, and leaves out this condition.
        self.assertIn("debian-installed 'signet-gateway.service'", (self.work / "signet/DEBIAN/postinst").read_text())

    def test_an_upgrade_restarts_nothing(self):
        for script in ("postinst", "prerm", "postrm"):
            file = self.work / "signet/DEBIAN" / script
            run("sh", "-n", file)
            for line in file.read_text().splitlines():
                if "echo" not in line:
                    self.assertNotRegex(line, r"\b(re)?start\b", script)


if __name__ == "__main__":
    unittest.main()
