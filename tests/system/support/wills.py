"""Leaves a delayed will at a gateway, with Paho."""
from typing import Protocol

import paho.mqtt.client as paho
from paho.mqtt.packettypes import PacketTypes


class Login(Protocol):
    name: str
    password: str


def leave_will(port: int, account: Login, client_id: str, topic: str, payload: str, delay_s: int) -> None:
    """Starts a session that lasts a day, and closes its socket without a DISCONNECT."""
    will, session = paho.Properties(PacketTypes.WILLMESSAGE), paho.Properties(PacketTypes.CONNECT)
    will.WillDelayInterval, session.SessionExpiryInterval = delay_s, 86_400
    client = paho.Client(client_id, protocol=paho.MQTTv5)
    client.username_pw_set(account.name, account.password)
    client.will_set(topic, payload, properties=will)
    client.connect("127.0.0.1", port, properties=session)
    while not client.is_connected():
        if (code := client.loop()) != paho.MQTT_ERR_SUCCESS:
            raise ConnectionError(paho.error_string(code))
    client.socket().close()
