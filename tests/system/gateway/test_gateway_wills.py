"""A will that waits for its delay or for the cluster is sent once, wherever the gateway stops. It needs failpoints."""

import signal
import unittest

from tests.system.gateway.gateway_fixture import Account
from tests.system.gateway.mqtt_device import V5, MqttTest
from tests.system.support.forensics import count_marks
from tests.system.support.processes import wait_for
from tests.system.support.wills import leave_will

HOUR_S = 3600


class WaitingWills(MqttTest):
    def is_stored(self, payload: str) -> bool:
        return count_marks(self.node.home / "gateway/store", payload.encode()) > 0

    def leave_stored_will(self, account: Account, client_id: str, delay_s: int) -> bytes:
        """Returns its payload."""
        payload = f"will of {client_id}"
        leave_will(self.gateway.ports["mqtt"], account, client_id, "to/bob", payload, delay_s)
        wait_for("the stored will", lambda: self.is_stored(payload))
        self.resume(account, "another client")  # its CONNACK follows the commit
        return payload.encode()

    def resume(self, account: Account, client_id: str) -> None:
        self.connect(account, V5, client_id, clean=False, props={"session_expiry": HOUR_S}).disconnect()

    def assert_has_sent(self, account: Account, expected: list[bytes]) -> None:
        self.connect(account).publish("to/bob", b"end")
        self.assertEqual(self.bodies_from(account), [*expected, b"end"])

    def test_the_delay_continues_after_a_restart(self) -> None:
        account = self.add_account()
        will = self.leave_stored_will(account, "stays away", 3)
        self.gateway.restart()
        self.assertEqual(self.bodies_from(account, 1), [will])

    def test_after_a_restart_a_reconnect_cancels_a_will_and_a_clean_start_sends_it(self) -> None:
        account = self.add_account()
        self.leave_stored_will(account, "returns", HOUR_S)
        will = self.leave_stored_will(account, "starts clean", HOUR_S)
        self.gateway.stop()
        self.gateway.start()
        self.resume(account, "returns")
        self.gateway.restart()
        self.assert_has_sent(account, [])
        for client_id in "returns", "starts clean":
            self.connect(account, V5, client_id)
        self.assert_has_sent(account, [will])

    def test_wills_that_wait_for_the_cluster_keep_their_order(self) -> None:
        account, wills = self.add_account(), []
        self.node.stop()
        try:
            for number in range(4):
                wills.append(self.leave_stored_will(account, f"meter {number}", 0))
                self.gateway.restart()
            self.resume(account, "meter 0")  # too late to cancel its will
        finally:
            self.node.start()
        self.assert_has_sent(account, wills)

    def test_a_kill_while_a_will_is_sent_does_not_duplicate_it(self) -> None:
        account = self.add_account()
        for failpoint in "gateway_signed", "gateway_accepted", "gateway_recorded":
            self.gateway.stop()
            self.gateway.start(SIGNET_FAILPOINTS=f"{failpoint}=kill@1")
            self.connect(account, will={"topic": "to/bob", "payload": failpoint}).close()
            self.assertEqual(self.gateway.process.wait(30), -signal.SIGKILL)
            self.gateway.start()
            self.assert_has_sent(account, [failpoint.encode()])

    def test_the_removal_of_an_account_deletes_its_wills(self) -> None:
        account = self.add_account()
        will = self.leave_stored_will(account, "a removed account", HOUR_S)
        self.gateway.command("gateway", "remove", account.name)
        wait_for("the deletion", lambda: not self.is_stored(will.decode()), 60)
        self.assertEqual(self.bodies_from(account), [])


if __name__ == "__main__":
    unittest.main()
