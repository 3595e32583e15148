"""Clients that know the addresses of several nodes, and try the next one after any failure."""

import contextlib
import http.client
import itertools
import threading
import time

import paho.mqtt.client as paho


class PersistentPaho(paho.Client):
    def _messages_reconnect_reset_out(self):
        """Paho 1.6 publishes a released message again if two attempts to connect follow each other."""
        for each in self._out_messages.values():
            if each.state == paho.mqtt_ms_resend_pubrel:
                each.state = paho.mqtt_ms_wait_for_pubcomp
        super()._messages_reconnect_reset_out()


class RoamingClient:
    """Sends numbers to `recipient`, one at a time. `answered` has the time of each answer."""

    def __init__(self, account, ports, recipient, pause_s):
        self.account, self.ports, self.recipient, self.pause_s = account, itertools.cycle(ports), recipient, pause_s
        self.answered, self.is_stopping = [], threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.is_stopping.is_set():
            self.pause()
            self.send(len(self.answered))
            self.answered.append(time.monotonic())

    def pause(self):
        time.sleep(self.pause_s)

    def finish(self):
        self.is_stopping.set()
        self.thread.join(120)
        assert not self.thread.is_alive(), f"{self.account.name} gets no answer"


class RoamingMqtt(RoamingClient):
    """QoS 2 in both directions. `sessions` says for each connection whether its session was present.

    One thread at a time calls Paho, which can lose a publish that another thread makes while it reconnects.
    """

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.received, self.sessions, self.completed = [], [], []
        self.client = PersistentPaho("device", clean_session=False)
        self.client.username_pw_set(self.account.name, self.account.password)
        self.client.on_connect = lambda _client, _data, flags, _code: self.sessions.append(flags["session present"])
        self.client.on_message = lambda _client, _data, message: self.received.append(int(message.payload))
        self.client.on_publish = self.client.on_subscribe = lambda *_: self.completed.append(True)
        self.client.connect("127.0.0.1", next(self.ports), keepalive=3)
        self.work_until(lambda: self.sessions)
        self.client.subscribe("from/#", 2)
        self.client.publish("state/mode", self.account.name, 1, retain=True)
        self.work_until(lambda: len(self.completed) == 2)

    def work_until(self, is_done):
        while not is_done():
            if self.client.loop(0.25) != paho.MQTT_ERR_SUCCESS:
                time.sleep(0.1)
                with contextlib.suppress(OSError):
                    self.client.connect("127.0.0.1", next(self.ports), keepalive=3)

    def pause(self):
        end = time.monotonic() + self.pause_s
        self.work_until(lambda: time.monotonic() > end)

    def topic(self):
        return f"to/{self.recipient}"

    def send(self, number):
        self.completed.clear()
        self.client.publish(self.topic(), str(number), 2)
        self.work_until(lambda: self.completed)

    def run(self):
        super().run()
        self.work_until(lambda: self.recipient != self.account.name or len(self.received) >= len(self.answered))

    def close(self):
        self.client.disconnect()


class RoamingHttp(RoamingClient):
    """Each number has an idempotency key. `login` are its headers."""

    def __init__(self, login, *arguments):
        super().__init__(*arguments)
        self.login, self.port = login, next(self.ports)

    def send(self, number):
        while not self.post(number):
            self.port = next(self.ports)
            time.sleep(0.1)

    def post(self, number):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=3)
        try:
            headers = {**self.login, "Idempotency-Key": str(number), "Content-Type": "text/plain"}
            connection.request("POST", f"/v1/messages/{self.recipient}", str(number), headers)
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def close(self):
        pass
