"""Backups against an S3 server that fails. Timeouts are in tests/unit/storage/s3_test.cpp."""
import collections
import dataclasses
import json
import os
import signal
import ssl
import subprocess
import threading
import unittest
from collections.abc import Callable
from unittest import mock

from tests.system.bucket.bucket_case import BucketCase
from tests.system.bucket.fake_s3 import PAGE_KEYS, Answer, FakeS3, Request, document, error
from tests.system.bucket.s3_protocol import KEY_ID, SECRET
from tests.system.support.commands import binary
from tests.system.support.node import make_certificate
from tests.system.support.scale import scaled

ABANDONED_RUN = "00000001-20200101T000000Z-0123456789abcdef"


def is_manifest_write(request: Request) -> bool:
    return request.method == "PUT" and request.key.endswith(".backup")


def is_data_write(request: Request) -> bool:
    return request.method == "PUT" and "/data/" in request.key


class Faults(BucketCase):
    def setUp(self) -> None:
        self.open_bucket()
        self.fake = self.server.buckets[self.bucket.name]
        self.start_node()

    def once(self, matches: Callable[[Request], bool], act: Callable[[Request], Answer | None]) -> None:
        def intercept(request: Request) -> Answer | None:
            if not matches(request):
                return None
            self.server.intercept = lambda request: None
            return act(request)

        self.server.intercept = intercept

    def test_each_kind_of_request_is_repeated_after_each_transient_fault(self) -> None:
        content = os.urandom(9 << 20)
        self.attach(content)
        seen: collections.Counter[object] = collections.Counter()

        def intercept(request: Request) -> Answer | None:
            kind = (request.method, *sorted(request.query), "range" in request.headers, is_manifest_write(request))
            seen[kind] += 1
            if seen[kind] == 1:
                is_completion = request.method == "POST" and "uploadId" in request.query
                return (
                    Answer(200, b"  \n" + error(500, "InternalError").body) if is_completion else error(503, "SlowDown")
                )
            if seen[kind] == 2:  # the request takes effect, and its answer is lost
                answer = self.server.answer(request)
                return dataclasses.replace(answer, truncated=True) if answer.body else error(500, "InternalError")
            if seen[kind] == 3 and "list-type" in request.query:
                return Answer(200, self.server.answer(request).body[:-5])
            return None

        self.server.intercept = intercept
        self.backup("--with-keys")
        self.assertIn(("POST", "uploadId", False, False), seen)
        self.assertEqual((self.fake.uploads, len(self.listed())), ({}, 1))
        self.node = self.restored_copy().start()
        self.assertTrue(self.saved("bob") == [content])

    def test_cleanup_reads_every_page_and_deletes_nothing_after_an_incomplete_listing(self) -> None:
        os.environ["AWS_MAX_ATTEMPTS"] = "1"
        self.attach(os.urandom(1000))
        self.fake.page_keys = scaled(small=50, full=PAGE_KEYS)
        count = self.fake.page_keys + 1
        for self.fake.versioned in (False, True):
            for number in range(count):
                self.fake.store(f"{self.prefix}data/{ABANDONED_RUN}/{number}", b"left by a failed run")
            stuck = b"<IsTruncated>true</IsTruncated>"
            for directory, damage in (
                ("data/", lambda page: page.replace(b"Next", b"Other")),
                ("archives/", lambda page: page.replace(b"<IsTruncated>false</IsTruncated>", stuck)),
                ("archives/", lambda page: page.replace(b"IsTruncated", b"Other")),
                ("archives/", lambda page: page[:-5]),
            ):
                self.server.intercept = lambda request: (
                    Answer(200, damage(self.server.answer(request).body))
                    if request.query.get("prefix") == self.prefix + directory
                    and self.fake.newest(f"{self.prefix}data/{ABANDONED_RUN}/0")
                    else None
                )
                self.assert_refused(self.try_backup("--without-files"), 0, "were not all deleted")
                self.assertEqual(
                    sum(ABANDONED_RUN in key and bool(self.fake.newest(key)) for key in self.fake.objects), count
                )
            self.server.intercept = lambda request: None
            self.backup("--without-files")
            self.assertEqual(
                [key for key, versions in self.fake.objects.items() if ABANDONED_RUN in key and versions], []
            )
        self.assert_intact()

    def test_a_running_backup_keeps_the_objects_that_it_reuses(self) -> None:
        self.attach(os.urandom(1000))
        self.backup()
        self.expire_existing_backups()
        rivals = []
        self.once(is_manifest_write, lambda request: rivals.append(self.try_backup("--without-files")))
        slow = self.backup()
        self.assert_refused(rivals[0], 0, "marks another backup")
        self.assert_intact(slow["file"])

    def test_a_backup_that_is_fenced_while_it_publishes_withdraws_its_manifest(self) -> None:
        def delete_marker(request: Request) -> None:
            self.bucket.request("DELETE", self.prefix + min(self.stored("pending/")))

        def take_over(request: Request) -> None:
            self.order("bucket", "take-over", self.location, "--yes")

        for fence, code, why in ((delete_marker, 71, "was deleted while"), (take_over, 73, "was taken over while")):
            self.once(is_manifest_write, fence)
            self.assert_refused(self.try_backup(), code, why)
            self.assertEqual(self.listed(), [])
        self.fake.store(f"{self.prefix}pending/{ABANDONED_RUN}", b"")
        self.backup()
        self.assertEqual((len(self.stored("data/")), self.stored("pending/")), (1, {}))

    def test_files_are_uploaded_together_and_the_failure_of_any_fails_the_backup(self) -> None:
        sizes = [1000 * number for number in (3, 6, 1, 5, 2, 4)]
        for size in sizes:
            self.attach(os.urandom(size))
        together, first_files = threading.Barrier(4, timeout=60), ("/1", "/2", "/3", "/4")

        def intercept(request: Request) -> Answer | None:
            if is_data_write(request) and request.key.endswith(first_files):
                together.wait()
            return error(403, "AccessDenied") if is_data_write(request) and request.key.endswith(refused) else None

        self.server.intercept = intercept
        for refused in ("/1", "/6"):
            self.assert_refused(self.try_backup(), 73, "AccessDenied")
            self.assertEqual(self.listed(), [])
        refused = "nothing"
        self.backup()
        self.assert_intact()
        # They are numbered in the order in which they were sent, which reveals nothing about their ids.
        stored = [len(content) for _, content in sorted(self.stored("data/").items())][1:]
        self.assertEqual([size - stored[0] for size in stored], [size - sizes[0] for size in sizes])

    def test_a_backup_that_could_not_be_found_is_refused(self) -> None:
        self.fake.store(f"{self.prefix}backups/99999999{ABANDONED_RUN[8:]}.backup", b"")
        self.assert_refused(self.try_backup(), 73, "highest possible sequence number")

    def test_an_interrupted_backup_is_invisible(self) -> None:
        self.attach(os.urandom(9 << 20))
        command = [binary(), "backup", self.location, "--data", self.node.data, "--passphrase-file", self.key]
        for sent, code, leftovers in ((signal.SIGTERM, 71, 0), (signal.SIGKILL, -signal.SIGKILL, 1)):
            arrived, released = threading.Event(), threading.Event()

            def stall(request: Request) -> None:
                arrived.set()
                released.wait(60)

            self.once(is_data_write, stall)
            with subprocess.Popen(command, env=self.node.environment(), stderr=subprocess.DEVNULL) as process:
                self.assertTrue(arrived.wait(60))
                process.send_signal(sent)
            released.set()
            self.assertEqual((process.returncode, self.listed()), (code, []))
            self.assertEqual((len(self.fake.uploads), len(self.stored("pending/"))), (leftovers, leftovers))
        self.assert_refused(self.try_order("bucket", "take-over", self.location), 73, "is unfinished")
        self.order("bucket", "take-over", self.location, "--yes")
        self.backup()
        self.assertEqual(self.fake.uploads, {})

    def test_credentials_are_replaced_during_a_backup_with_virtual_hosted_addressing(self) -> None:
        credentials = self.here / "credentials"
        profile = (
            "[default]\r\naws_access_key_id=other\r\n[backup]\r\naws_access_key_id=%s\r\naws_secret_access_key=%s\r\n"
        )
        credentials.write_text(profile % (KEY_ID, SECRET))

        def rotate(request: Request) -> None:
            self.assertTrue(request.headers["host"].startswith(self.bucket.name + "."))
            credentials.write_text(profile % ("new-id", "new-secret") + "aws_session_token = token")
            self.server.secrets = {"new-id": "new-secret"}

        # libcurl resolves every name below localhost to loopback, without a name server.
        os.environ["AWS_ENDPOINT_URL"] = self.endpoint.replace("127.0.0.1", "localhost")
        self.node.settings["s3.addressing"] = "virtual"
        os.environ.update(AWS_ACCESS_KEY_ID="", AWS_PROFILE="backup")
        os.environ["AWS_SHARED_CREDENTIALS_FILE"] = str(credentials)
        self.location += "/.././/odd"
        self.once(is_data_write, rotate)
        self.backup()
        self.assertEqual(list(self.server.secrets), ["new-id"])
        self.assert_intact()

    def test_mistakes_are_explained_and_no_other_server_is_contacted(self) -> None:
        elsewhere = self.enterContext(FakeS3())
        elsewhere.verify_request = contacted = mock.Mock(return_value=False)
        other = f"http://127.0.0.1:{elsewhere.server_port}"
        os.environ.update(http_proxy=other, all_proxy=other, no_proxy="", NO_PROXY="", AWS_SESSION_TOKEN="hidden-token")
        for variables, why in (
            ({"AWS_ENDPOINT_URL": ""}, "set AWS_ENDPOINT_URL"),
            ({"AWS_ENDPOINT_URL": other.replace("//", "//user:hidden@")}, "without a user"),
            ({"AWS_SECRET_ACCESS_KEY": "hidden-secret"}, "403 SignatureDoesNotMatch"),
            ({"AWS_SECRET_ACCESS_KEY": ""}, "no secret access key"),
            ({"AWS_SESSION_TOKEN": "hidden\r\nx: y"}, "special character"),
            ({"AWS_MAX_ATTEMPTS": "0"}, "AWS_MAX_ATTEMPTS"),
        ):
            with self.subTest(why), mock.patch.dict(os.environ, variables):
                done = self.try_backup("--json")
                self.assert_refused(done, 73, why)
                self.assertNotIn("hidden", done.stdout + done.stderr)
        self.assert_refused(self.try_order("backup", self.location), 73, "give --passphrase-file")
        self.assert_refused(self.try_order("backup", self.location, "--plaintext"), 73, "do not give --plaintext")
        self.assert_refused(self.try_order("archive", self.location), 73, "give --passphrase-file")
        self.assert_refused(self.try_verify("s3://absent/site"), 73, "create the bucket")
        self.assert_refused(self.try_verify(), 1, "cannot find a backup")
        self.server.intercept = lambda request: Answer(307, headers={"Location": other})
        self.assert_refused(self.try_backup(), 73, "Redirects are not followed")
        contacted.assert_not_called()
        self.assertEqual(self.fake.objects, {})

    def test_the_certificate_of_the_server_is_verified(self) -> None:
        files, context = make_certificate(self.here), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(files["certificate"], files["key"])
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        os.environ["AWS_ENDPOINT_URL"] = self.endpoint.replace("http:", "https:")
        self.assert_refused(self.try_backup(), 73, "certificate cannot be verified")
        os.environ["AWS_CA_BUNDLE"] = files["certificate"]
        self.backup()
        self.assert_intact()

    def test_the_doctor_names_missing_permissions_clock_skew_and_object_lock(self) -> None:
        def complaints() -> str:
            said = json.loads(self.signet("doctor", "--bucket", self.location, "--json", check=False).stdout)
            ours = [each for each in said["checks"] if each["check"] in ("bucket", "bucket-clock", "versioning")]
            return "\n".join(f"{each['level']} {each['says']}" for each in ours if each["level"] != "ok")

        self.server.intercept = lambda request: error(403, "AccessDenied") if request.method == "DELETE" else None
        self.assertRegex(complaints(), "^problem cannot delete .*403 AccessDenied")
        locked = document("ObjectLockConfiguration", ObjectLockEnabled="Enabled")
        self.server.intercept = lambda request: locked if "object-lock" in request.query else None
        self.fake.versioned, self.server.clock_ahead_s = True, 300
        self.assertRegex(complaints(), "^warning the server's clock differs .*\nwarning the bucket has Object Lock")
        self.server.clock_ahead_s = -3600
        self.assertRegex(complaints(), "^problem .*RequestTimeTooSkewed; its clock differs")


if __name__ == "__main__":
    unittest.main()
