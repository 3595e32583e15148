"""Damage that is hard to heal. Where it cannot be, nothing is thrown away, and the nodes say why they wait."""
import re
import sys
import unittest

from tests.system.support.cluster import Cluster, wait_for


class BesideALogRecord(unittest.TestCase):
    """On a page of LMDB a row begins with: length of the value (4 bytes), flags (2), length of the key (2), key (10)."""

    def heals(self, flips):
        with Cluster("abc", {"storage": {"repair_min_interval_s": 1}}) as cluster:
            for index, byte, bit in flips:
                cluster.wait_until_all_follow()
                member = cluster.followers()[0]
                before = member.status().get("healed")
                member.kill()
                file = member.data / "data.mdb"
                pages = bytearray(file.read_bytes())
                for copy in re.finditer(
                    re.escape((10).to_bytes(2, sys.byteorder) + index.to_bytes(10, "big")), bytes(pages)
                ):
                    pages[copy.start() - 6 + byte] ^= bit
                file.write_bytes(pages)
                member.start()
                wait_for(f"healing of {index, byte, bit}", lambda: (member.status() or {}).get("ready"), 60)
                self.assertNotEqual(member.status().get("healed"), before)
            return member.words()

    def test_a_key_that_was_hit(self):
        # Whether a search for its neighbours meets the row depends on its place on the page: so one after the other.
        self.heals([(3, 17, 1), (3, 12, 1)] + [(index, 9, 16) for index in range(2, 10)])

    def test_a_length_that_was_hit(self):
        words = self.heals([(index, 1, 1 << bit) for index in (2, 3) for bit in range(1, 7)])
        self.assertNotIn("log_repaired", words)  # LMDB would move the neighbours by the wrong length


class OnAMajority(unittest.TestCase):
    def test_no_store_is_replaced_until_a_majority_is_whole_again(self):
        with Cluster("abc") as cluster:
            cluster.wait_until_all_follow()
            damaged = [cluster["a"], cluster["b"]]
            whole = {}
            for member in damaged:
                member.kill()
                file = member.data / "data.mdb"
                whole[member.name] = file.read_bytes()
                file.write_bytes(
                    whole[member.name].replace(b"hard-state", b"hard-statd")
                )  # one bit, in each copy of the page
            for member in damaged:
                member.start()
            for member in damaged:
                wait_for("its word", lambda: "store_waits_for_others" in member.words())
                self.assertRegex(member.words(), "store_damaged.*table meta")
                self.assertEqual(list(member.data.glob("set-aside-*")), [])
            wait_for("the third one to serve nobody", lambda: not cluster["c"].status()["ready"])

            cluster["a"].kill()
            (cluster["a"].data / "data.mdb").write_bytes(whole["a"])
            cluster["a"].start()
            wait_for("the other one to heal", lambda: (cluster["b"].status() or {}).get("ready"), 60)
            self.assertEqual(cluster["b"].status()["healed"][-1]["healed"], "the whole store")


if __name__ == "__main__":
    unittest.main()
