"""The rules of docs/bots.md, in every test environment and on a node with every SDK.

The test environments run the node's engine, so they check every rule with every SDK. A node adds processes, sockets and the network, and
all rules run there with the Python SDK. The other SDKs run only the rules on a node in which their own process takes part: those of
ProcessRules in CI and `tools/test conformance`, and a sample in the default test run.

The other tests in tests/system/bots check timeouts, memory, the sandbox, granted hosts, hidden secrets, signed copies, pausing and ownership.
"""
import unittest

from tests.system.bots.conformance.actor_rules import ActorRules
from tests.system.bots.conformance.ask_rules import AskRules
from tests.system.bots.conformance.cancel_rules import CancelRules
from tests.system.bots.conformance.checkpoint_rules import CheckpointClockRules, CheckpointRules
from tests.system.bots.conformance.client_rules import ClientRules
from tests.system.bots.conformance.clock_rules import ClockRules
from tests.system.bots.conformance.cpp_rules import CppRules, VerificationRules
from tests.system.bots.conformance.delivery_rules import DeliveryRules
from tests.system.bots.conformance.determinism_rules import DeterminismRules
from tests.system.bots.conformance.effect_rules import EffectRules
from tests.system.bots.conformance.environments import BUILD, HERE, CppWorld, PythonNode, PythonWorld, RealNode
from tests.system.bots.conformance.erasure_rules import ErasureDeadlineRules, ErasureRules
from tests.system.bots.conformance.fan_out_rules import FanOutRules
from tests.system.bots.conformance.mistake_rules import MistakeRules
from tests.system.bots.conformance.node_rules import NodeRules
from tests.system.bots.conformance.outcome_rules import (
    CompensationRules,
    FailedCalleeRules,
    FailedStepRules,
    UnhandledInputRules,
)
from tests.system.bots.conformance.query_rules import QueryRules
from tests.system.bots.conformance.release_rules import ReleaseRules
from tests.system.bots.conformance.saga_rules import SagaRules
from tests.system.bots.conformance.signal_rules import SignalRules
from tests.system.bots.conformance.step_rules import StepClockRules, StepProcessRules, StepRules
from tests.system.bots.conformance.turn_rules import TurnRules
from tests.system.bots.conformance.typescript_environments import TypeScriptNode, TypeScriptWorld
from tests.system.bots.conformance.wait_rules import WaitRules


class ProcessRules(
    EffectRules,
    CheckpointRules,
    WaitRules,
    CancelRules,
    AskRules,
    StepRules,
    SignalRules,
    CompensationRules,
    FanOutRules,
    DeterminismRules,
    ReleaseRules,
):
    """On a node, a program records effects over a socket, caches every suspended handler, and continues after steps."""


class Rules(
    TurnRules, ActorRules, ErasureRules, MistakeRules, DeliveryRules, QueryRules, FailedCalleeRules, ProcessRules
):
    pass


class WorldRules(
    Rules,
    SagaRules,
    UnhandledInputRules,
    ClockRules,
    CheckpointClockRules,
    StepClockRules,
    FailedStepRules,
    ErasureDeadlineRules,
):
    pass


class InPythonWorld(WorldRules, unittest.TestCase):
    open_environment = PythonWorld


class InCppWorld(WorldRules, CppRules, unittest.TestCase):
    open_environment = CppWorld


class InTypeScriptWorld(WorldRules, VerificationRules, unittest.TestCase):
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


class OnNodeInCpp(ProcessRules, CppRules, WithCpp, unittest.TestCase):
    pass


class OnNodeInPython(Rules, UnhandledInputRules, Sample, OnNode, unittest.TestCase):
    node_class = PythonNode
    program = HERE / "conformer.py"
    shop = HERE.parents[3] / "bots/python/saga.py"


class WithTypeScript(OnNode):
    node_class = TypeScriptNode
    program = "tests/conformer"
    shop = "examples/saga"


class SampleOnNodeInTypeScript(Sample, WithTypeScript, unittest.TestCase):
    pass


class OnNodeInTypeScript(ProcessRules, VerificationRules, WithTypeScript, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
