"""The rules of docs/bots.md, in every test environment and on a node with every SDK.

The test environments have no processes, network, secrets, signatures or operator commands. The other tests in tests/system/bots check
the rules for those on a node: timeouts, memory, the sandbox, granted hosts, hidden secrets, signed copies, pausing and ownership.

The default test run checks all rules on a node with the Python SDK, and a sample with the others. CI and `tools/test conformance` check all.
"""
import unittest

from actor_rules import ActorRules
from ask_rules import AskRules
from cancel_rules import CancelRules
from checkpoint_rules import CheckpointClockRules, CheckpointRules
from client_rules import ClientRules
from clock_rules import ClockRules
from cpp_rules import CppRules, VerificationRules
from delivery_rules import DeliveryRules
from effect_rules import EffectRules
from environments import BUILD, HERE, CppWorld, PythonNode, PythonWorld, RealNode
from erasure_rules import ErasureRules
from fan_out_rules import FanOutRules
from mistake_rules import MistakeRules
from node_rules import NodeRules
from query_rules import QueryRules
from release_rules import ReleaseRules
from saga_rules import SagaRules
from signal_rules import SignalRules
from step_rules import StepClockRules, StepProcessRules, StepRules
from turn_rules import TurnRules
from typescript_environments import TypeScriptNode, TypeScriptWorld
from wait_rules import WaitRules


class WorkflowRules(WaitRules, CancelRules, DeliveryRules, QueryRules, AskRules, StepRules, SignalRules, FanOutRules):
    pass


class Rules(
    TurnRules, ActorRules, ReleaseRules, EffectRules, ErasureRules, MistakeRules, CheckpointRules, WorkflowRules
):
    pass


class InPythonWorld(Rules, SagaRules, ClockRules, CheckpointClockRules, StepClockRules, unittest.TestCase):
    open_environment = PythonWorld


class InCppWorld(Rules, SagaRules, ClockRules, CheckpointClockRules, StepClockRules, CppRules, unittest.TestCase):
    open_environment = CppWorld


class InTypeScriptWorld(
    Rules, SagaRules, ClockRules, CheckpointClockRules, StepClockRules, VerificationRules, unittest.TestCase
):
    open_environment = TypeScriptWorld


class Sample(SagaRules, NodeRules, ClientRules, StepProcessRules):
    pass


class OnNode:
    node_class = RealNode

    @classmethod
    def setUpClass(cls):
        cls.node = cls.node_class(cls.program, cls.shop, cls.enterClassContext)
        cls.addClassCleanup(cls.node.stop_service)

    def open_environment(self):
        return self.node.begin()


class WithCpp(OnNode):
    program = BUILD / "conformer"
    shop = BUILD.parents[3] / "bots/bot_saga"


class SampleOnNodeInCpp(Sample, WithCpp, unittest.TestCase):
    pass


class OnNodeInCpp(Rules, CppRules, WithCpp, unittest.TestCase):
    pass


class OnNodeInPython(Rules, Sample, OnNode, unittest.TestCase):
    node_class = PythonNode
    program = HERE / "conformer.py"
    shop = HERE.parents[3] / "bots/python/saga.py"


class WithTypeScript(OnNode):
    node_class = TypeScriptNode
    program = "tests/conformer"
    shop = "examples/saga"


class SampleOnNodeInTypeScript(Sample, WithTypeScript, unittest.TestCase):
    pass


class OnNodeInTypeScript(Rules, VerificationRules, WithTypeScript, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
