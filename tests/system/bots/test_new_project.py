"""signet new bot --language: each project passes its test, is deployed, and answers."""
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

from tests.system.support.node import Node
from tests.system.support.visitors import ROLES, Client, codes, envelope

HERE = pathlib.Path(__file__).resolve().parent
GUIDE = HERE.parents[2] / "docs/bots/typescript.md"
SDK_PACKAGES = HERE.parents[2] / "bots/typescript/node_modules"


class EmptyRegistry(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.asked.append(self.path)
        self.send_error(404)

    def log_message(self, *arguments: object) -> None:
        pass


class NewProject(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.shell(cls.work, 'cmake --install "$SIGNET_BUILD" --component sdk --prefix "$SIGNET_SDK"')
        cls.node = cls.enterClassContext(Node())

    @classmethod
    def shell(cls, directory: pathlib.Path, command: str, status: int = 0) -> str:
        environment = {
            **os.environ,
            "SIGNET_SDK": str(cls.work / "sdk"),
            "npm_config_prefer_offline": "true",
            "npm_config_audit": "false",
        }
        done = subprocess.run(command, shell=True, cwd=directory, env=environment, capture_output=True, text=True)
        assert done.returncode == status, (done.returncode, done.stdout, done.stderr)
        return done.stdout + done.stderr

    def create(self, name: str, language: str, test_command: str) -> pathlib.Path:
        next_steps = self.shell(self.work, f'"$SIGNET_BINARY" new bot {name} --language {language}')
        self.assertIn(f"  {test_command}\n", next_steps)
        self.assertTrue((self.work / re.search("its source is (.*)", next_steps)[1]).is_file())
        return self.work / name

    def check_deployment(self, project: pathlib.Path) -> None:
        deployed = self.shell(project, f'"$SIGNET_BINARY" bot deploy . --data "{self.node.data}" --json')
        self.assertIn(f'"{project.name}"', deployed)
        client = Client(self.node.address, envelope.Identity())
        self.addCleanup(client.close)
        client.login()
        client.subscribe(ROLES)
        lane = client.lane(bytes.fromhex(re.search(r'"identity": ?"(\w+)"', deployed)[1]))
        self.assertEqual(codes(client.send(envelope.Batch(client.key, [lane.next(b"hi")]))), ["accepted"])
        self.assertEqual(client.messages(1)[0]["content"], b"Hello! This is greeting 1.")

    def test_python(self) -> None:
        project = self.create("waiter", "python", "python3 -m unittest")
        self.assertIn("Ran 1 test ", self.shell(project, f"{sys.executable} -m unittest"))
        self.check_deployment(project)

    def test_typescript_with_the_example_of_the_guide(self) -> None:
        project = self.create("porter", "typescript", "npm install && npm test")
        for path, source in re.findall(r"^```ts (\S+)\n(.*?)^```$", GUIDE.read_text(), re.M | re.S):
            (project / path).write_text(source)
        self.assertRegex(self.shell(project, "npm install && npm test"), r"\bpass 2\b")
        self.check_deployment(project)

    def test_a_service_in_typescript(self) -> None:
        self.shell(self.work, '"$SIGNET_BINARY" new service store --language typescript')
        project = self.work / "store"
        (project / "node_modules").mkdir()
        (project / "node_modules/@types").symlink_to(SDK_PACKAGES / "@types")
        (project / "node_modules/signet-bot").symlink_to("../signet-bot")
        self.assertRegex(self.shell(project, f"PATH={SDK_PACKAGES}/.bin:$PATH npm test"), r"\bpass 1\b")

    def start_registry(self) -> http.server.HTTPServer:
        registry = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), EmptyRegistry))
        registry.asked = []
        threading.Thread(target=registry.serve_forever).start()
        self.addCleanup(registry.shutdown)
        return registry

    def test_no_package_manager_asks_a_registry_for_the_sdk(self) -> None:
        tools = shutil.copytree(HERE / "package_managers", self.work / "tools")
        self.shell(tools, "npm ci --ignore-scripts")
        registry = self.start_registry()
        url = f"http://127.0.0.1:{registry.server_port}"
        isolated = f'env -i "PATH=$PATH" HOME={tools} npm_config_update_notifier=false npm_config_audit=false pnpm_config_update_notifier=false'
        berry = f"YARN_NPM_REGISTRY_SERVER={url} YARN_UNSAFE_HTTP_WHITELIST=127.0.0.1 YARN_ENABLE_TELEMETRY=0"
        for name, install in (
            ("npm", f"npm install --registry {url}"),
            ("pnpm", f"node {tools}/node_modules/pnpm/bin/pnpm.mjs install --registry {url}"),
            ("yarn1", f"node {tools}/node_modules/yarn/bin/yarn.js install --registry {url}"),
            ("yarn4", f"{berry} node {tools}/node_modules/@yarnpkg/cli-dist/bin/yarn.js install"),
        ):
            with self.subTest(name):
                project = self.create(f"with_{name}", "typescript", "npm install && npm test")
                for manifest in (project / "package.json", project / "signet-bot/package.json"):
                    manifest.write_text(json.dumps({**json.loads(manifest.read_text()), "devDependencies": {}}))
                self.shell(project, f"{isolated} {install}")
                self.assertEqual(registry.asked, [])
                self.assertEqual((project / "node_modules/signet-bot").resolve(), project.resolve() / "signet-bot")
        # The empty registry has no compiler. All four have made the same link, so one deployment covers them.
        (project / "node_modules/@types").symlink_to(SDK_PACKAGES / "@types")
        self.shell(project, f"{SDK_PACKAGES}/.bin/tsc --build")
        self.check_deployment(project)

    def test_an_unknown_language_creates_nothing(self) -> None:
        self.assertIn("typescript", self.shell(self.work, '"$SIGNET_BINARY" new bot cook --language cobol', status=73))
        self.assertFalse((self.work / "cook").exists())


if __name__ == "__main__":
    unittest.main()
