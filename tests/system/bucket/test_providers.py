"""The S3 client against the rules of each provider, and with credentials as the AWS command line keeps them."""
import datetime
import json
import os
import unittest

from tests.system.bucket import providers
from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for
from tests.system.bucket.s3_protocol import KEY_ID, SECRET
from tests.system.support.node import SOURCE

PART_BYTES = 8 << 20


class Providers(FileBucketCase):
    def use(self, provider, parts=2):
        self.open_bucket()
        self.contents = self.server.buckets[self.bucket.name] = provider()
        self.start_in_bucket()
        self.meet()
        content = os.urandom((parts - 1) * PART_BYTES + (1 << 20))
        self.attach(content)
        first = self.backup("--with-keys")
        self.assert_intact()
        self.wait_for_eviction()
        self.assertTrue(self.saved("bob") == [content])
        self.assertGreater(self.stored_bytes(), 2 * len(content))
        return first

    def stored_bytes(self):
        with self.server.lock:
            return sum(len(each or "") for versions in self.contents.objects.values() for each in versions.values())

    def assert_erasure_empties(self, provider, parts=2):
        first = self.use(provider, parts)
        self.order("member", "erase", self.signet("id", "show", "alice", "--permalink").stdout.strip())
        self.expire_existing_backups()
        self.assertEqual([f"{self.location}/{name}" for name in self.backup("--with-keys")["deleted"]], [first["file"]])
        wait_for("the deletion of all versions", lambda: self.stored_bytes() < 1 << 20)

    def test_r2(self):
        self.assert_erasure_empties(providers.R2, parts=3)  # it compares the sizes of all parts but the last

    def test_google(self):
        self.assert_erasure_empties(providers.GoogleWithVersions)

    def test_b2(self):
        self.assert_erasure_empties(providers.B2)

    def test_object_lock_prevents_only_deletion(self):
        self.use(providers.AmazonWithObjectLock)
        for _ in range(2):
            self.backup("--config", SOURCE / "cluster.conf")
        self.assertIn("has Object Lock", self.signet("doctor", "--bucket", self.location, check=False).stdout)

    def test_a_doubled_slash_is_refused_only_where_the_server_drops_it(self):
        self.open_bucket("a//b")
        self.start_node()
        self.server.intercept = lambda request: setattr(request, "key", request.key.replace("//", "/"))
        self.assert_refused(self.try_backup(), 73, "remove the doubled slash")
        self.assertEqual(self.stored(), {})
        self.server.intercept = lambda request: None
        self.backup()


class Credentials(FileBucketCase):
    def setUp(self):
        self.open_bucket()
        self.node = self.new_node()
        del os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
        (self.node.directory / ".aws").mkdir()

    def list_with(self, name, text, encoding="utf-8"):
        (self.node.directory / ".aws" / name).write_text(text, encoding)
        return self.node.signet("bucket", "list", self.location, check=False)

    def test_files_of_the_aws_command_line(self):
        plain = f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
        for text in (
            plain.replace("]", "] # backups"),
            plain.replace("aws_access_key_id", "AWS_ACCESS_KEY_ID"),
            plain.replace(" = ", ": "),
            plain.replace("\n", "\r\n  "),
            plain
            + "; aws_access_key_id = old\ns3 =\n  aws_access_key_id = nested\n[other]\naws_access_key_id = other\n",
            "# a comment\n" * 10_000 + plain,
        ):
            self.assertEqual(self.list_with("credentials", text, "utf-8-sig").stderr, "", text[-200:])
        self.assert_refused(self.list_with("credentials", plain, "utf-16"), 73, "save it as UTF-8")
        self.assert_refused(self.list_with("credentials", "[default]\nrole_arn = x\n"), 73, "use credential_process")

    def list_with_process(self, lifetime_s=900, code=0, **fields):
        expiry = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=-7))) + datetime.timedelta(
            seconds=lifetime_s
        )
        said = {
            "Version": 1,
            "AccessKeyId": KEY_ID,
            "SecretAccessKey": SECRET,
            "SessionToken": "t",
            "Expiration": expiry.isoformat(),
        }
        program = self.here / "get keys"
        program.write_text(
            f"#!/bin/sh\necho \"$@\" >>{self.here}/calls\necho '{json.dumps(said | fields)}' | tee /dev/stderr\nexit {code}\n"
        )
        program.chmod(0o700)
        os.environ["AWS_PROFILE"] = "role"
        return self.list_with("config", f"[profile role]\ncredential_process = '{program}' \"a  b\" $HOME;\n")

    def test_a_credential_process_runs_once_and_without_a_shell(self):
        self.assertEqual(self.list_with_process().stderr, "")
        self.assertEqual((self.here / "calls").read_text(), "a  b $HOME;\n")

    def test_a_failed_process_is_reported_without_its_output(self):
        for fields, words in (
            ({"code": 1}, "has failed"),
            ({"Version": 2}, "Version"),
            ({"lifetime_s": -5}, "has passed"),
        ):
            done = self.list_with_process(**fields)
            self.assert_refused(done, 73, words)
            self.assertNotIn(SECRET, done.stdout + done.stderr)

    def test_the_last_message_of_a_failed_process_is_shown_without_words_that_look_like_keys(self):
        script = f"echo first >&2; echo Your session has expired: {'k3Y/' * 10} >&2; exit 1"
        done = self.list_with("credentials", f"[default]\ncredential_process = sh -c '{script}'\n")
        self.assert_refused(done, 73, "has failed: Your session has expired: [hidden]")


if __name__ == "__main__":
    unittest.main()
