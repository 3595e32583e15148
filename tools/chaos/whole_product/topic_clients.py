"""Two accounts of the gateway that share a topic with QoS 2. Its messages are the numbers 1, 2, 3 and so on."""
import paho.mqtt.client as paho

from .environment import Environment
from .gateway_clients import IN_FLIGHT_MAX, Account, MqttClient
from .model import Finding

TOPIC = "numbers"


class TopicClient(MqttClient):
    def __init__(self, env: Environment, account: Account) -> None:
        super().__init__(env, account, clean_session=False)

    def on_connection_lost(self) -> None:
        pass  # the session continues


class TopicPublisher(TopicClient):
    def __init__(self, env: Environment, account: Account) -> None:
        super().__init__(env, account)
        self.wanted = self.published = self.completed = 0
        self.mqtt.on_publish = lambda *_: setattr(self, "completed", self.completed + 1)

    def work(self) -> None:
        while self.is_accepted and self.published < min(self.wanted, self.completed + IN_FLIGHT_MAX):
            self.published += 1
            self.mqtt.publish(TOPIC, self.published, 2)
        self.exchange_packets(0.05)


class TopicSubscriber(TopicClient):
    """It must get each number once and in order, apart from those that a restore of the gateway may have lost."""

    def __init__(self, env: Environment, account: Account, publisher: TopicPublisher) -> None:
        super().__init__(env, account)
        self.publisher, self.is_subscribed = publisher, False
        self.last = self.uncertain_up_to = 0
        self.mqtt.on_subscribe = lambda *_: setattr(self, "is_subscribed", True)
        self.mqtt.on_message = lambda _client, _data, packet: self.take(packet)

    def on_connack(self, has_session: bool, code: object) -> None:
        super().on_connack(has_session, code)
        if not self.is_subscribed:
            self.mqtt.subscribe(TOPIC, 2)

    def note_gateway_restore(self) -> None:
        self.uncertain_up_to = self.publisher.published

    def take(self, packet: paho.MQTTMessage) -> None:
        number, expected = int(packet.payload), max(self.last, self.uncertain_up_to) + 1
        if number > self.uncertain_up_to and number != expected:
            raise Finding("topic-order", f"the subscriber has got {number} instead of {expected}")
        self.last = max(self.last, number)
        self.env.counts["topic deliveries"] += 1

    def submit(self, count: int) -> None:
        if self.is_subscribed and self.publisher.wanted < self.publisher.completed + IN_FLIGHT_MAX:
            self.publisher.wanted += count

    def is_drained(self) -> bool:
        return max(self.last, self.uncertain_up_to) == self.publisher.wanted

    def work(self) -> None:
        self.exchange_packets(0.2)
