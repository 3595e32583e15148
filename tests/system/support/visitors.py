"""Clients for tests that start nodes of their own."""
import unittest

from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import ROLES, Client, LoginRefused


class Visited(unittest.TestCase):
    def attach(self, at, identity=None, topics=ROLES, **options):
        """Logged in and subscribed; somebody new unless named."""
        client = Client(at.address, identity or envelope.Identity(), **options)
        self.addCleanup(client.close)
        client.login()
        if topics:
            client.subscribe(topics)
        return client

    def refusal(self, log_in):
        """Code and reason string of the CONNACK."""
        with self.assertRaises(LoginRefused) as caught:
            log_in()
        return caught.exception.code, caught.exception.props.get("reason")

    def closing(self, client):
        """Waits until the node has closed it; the reason that it was told."""
        with self.assertRaises(mqtt.Closed):
            client.pump()
        return client.notices[-1]["closing"]


def batch(client, lane, *contents):
    return envelope.Batch(client.key, [lane.next(each) for each in contents])


def codes(sent):
    return [each["code"] for each in sent[0]["outcomes"]]


def count_stored(sent):
    return sum(code in envelope.STORED for code in codes(sent))
