"""The places where the conformance suite runs the TypeScript SDK. `bots/typescript/tests/run build` compiles it."""
import atexit
import functools
import pathlib
import subprocess

from tests.system.bots.conformance.environments import HERE, CppWorld, RealNode

SDK = HERE.parents[3] / "bots/typescript"


@functools.cache
def shared_driver() -> subprocess.Popen:
    """Starting Node.js takes longer than most cases do, so they share one process."""
    command = ["node", SDK / "dist/tests/world-driver.js"]
    driver = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    atexit.register(driver.communicate)
    return driver


class TypeScriptWorld(CppWorld):
    def reset(self, bot: str, seed: int) -> None:
        self.driver = shared_driver()
        self.start(bot, seed)
        self.configure("service", "https://service.invalid/")

    def close(self) -> None:
        """The next case starts a new test environment in the same process."""


class TypeScriptNode(RealNode):
    """A program is the name of a module of the SDK's directory."""

    def __init__(self, program: str, shop: str, enter) -> None:
        super().__init__(program, shop, enter)
        self.shop = self.pack(shop, "shop")

    def pack(self, module: str, name: str) -> pathlib.Path:
        directory = self.node.directory / name
        subprocess.run([SDK / "tests/run", "pack", module, directory], check=True)
        return directory

    def copy_release(self, program: str, release: str) -> pathlib.Path:
        directory = self.pack(program, "release" + release)
        module = directory / f"dist/{program}.js"
        module.write_text(module.read_text().replace("conformer release 1", "conformer release " + release))
        return directory
