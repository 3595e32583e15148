"""The SDK as it is installed: projects outside of this tree build bots and tests with CMake, or with g++ and pkg-config."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.system.bots.bot_process import LINK, BotProcess

here = pathlib.Path(__file__).resolve().parent


def run(*command, **more):
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **more)
    assert done.returncode == 0, done.stdout
    return done.stdout


class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        work = tempfile.TemporaryDirectory()
        cls.addClassCleanup(work.cleanup)
        cls.work = pathlib.Path(work.name)
        run("cmake", "--install", os.environ["SIGNET_BUILD"], "--component", "sdk", "--prefix", cls.work / "installed")
        # It finds itself wherever it is.
        cls.prefix = (cls.work / "installed").rename(cls.work / "moved")

    def test_a_project_with_cmake_builds_a_bot_with_a_schema_and_its_test(self):
        project, build = self.work / "greeter", self.work / "build"
        shutil.copytree(here / "package", project)
        run("cmake", "-S", project, "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", build)
        run("ctest", "--test-dir", build, "--output-on-failure")
        person = {"link": LINK, "position": 1, "index": 1, "time_ms": 1, "type": "Person", "text": '{"name":"Ann"}'}
        with BotProcess(build / "greeter") as bot:
            first = bot.ask(1, message=person)
            self.assertEqual(first["send"], [{"text": "Hello Ann, for time 1"}])
            self.assertEqual(bot.ask(2, message=person, state=first["state"])["send"], [{"text": "Hello Ann, for time 2"}])

    def test_a_component_that_does_not_exist_is_named(self):
        project = self.work / "wrong"
        project.mkdir()
        (project / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(Wrong CXX)\n"
                                                "find_package(Signet REQUIRED COMPONENTS bots)\n")
        done = subprocess.run(["cmake", "-S", project, "-B", project / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}"],
                              capture_output=True, text=True)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("there is no component bots; there are bot, client and testing", " ".join(done.stderr.split()))

    def test_one_file_and_pkg_config_are_enough(self):
        source, bot = self.work / "shout.cpp", self.work / "shout"
        source.write_text('#include <signet/bot.hpp>\n'
                          'SIGNET_BOT(shout) { on_text([](auto& c) { c.reply(std::string{c.text()} + "!"); }); }\n')
        flags = run("pkg-config", "--cflags", "--libs", "signet-bot",
                    env={**os.environ, "PKG_CONFIG_PATH": str(self.prefix / "lib/pkgconfig")})
        run("g++", "-Wall", "-Wextra", "-Werror", source, *flags.split(), "-o", bot)
        self.assertIn("statically linked", run("ldd", bot))
        with BotProcess(bot) as process:
            self.assertEqual(process.ask(1, "hey")["send"], [{"text": "hey!"}])


if __name__ == "__main__":
    unittest.main()
