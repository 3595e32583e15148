"""The rules of docs/bots.md, docs/actors.md and docs/invocations.md, in the C++ and the Python test environment and on a node with both SDKs.

The test environments have no processes, network, secrets, signatures or operator commands. The other tests in tests/system/bots check
the rules for those on a node: timeouts, memory, the sandbox, granted hosts, hidden secrets, signed copies, pausing and ownership.
"""
import unittest

from actor_rules import ActorRules
from cpp_rules import CppRules
from effect_rules import EffectRules
from environments import BUILD, HERE, CppWorld, PythonWorld, RealNode
from erasure_rules import ErasureRules
from release_rules import ReleaseRules
from turn_rules import TurnRules


class Rules(TurnRules, ActorRules, ReleaseRules, EffectRules, ErasureRules):
    pass


class InPythonWorld(Rules, unittest.TestCase):
    open_environment = PythonWorld


class InCppWorld(Rules, CppRules, unittest.TestCase):
    open_environment = CppWorld


class OnNode(Rules):
    @classmethod
    def setUpClass(cls):
        cls.node = RealNode(cls.program, cls.enterClassContext)
        cls.addClassCleanup(cls.node.stop_service)

    def open_environment(self):
        return self.node.begin()


class OnNodeInCpp(OnNode, CppRules, unittest.TestCase):
    program = BUILD / "conformer"


class OnNodeInPython(OnNode, unittest.TestCase):
    program = HERE / "conformer.py"


if __name__ == "__main__":
    unittest.main()
