"""Damage that is hard to heal. Where it cannot be, nothing is thrown away, and the nodes say why they wait."""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from cluster import Cluster, wait_for


class InAKey(unittest.TestCase):
    def test_a_log_row_whose_key_was_hit_costs_the_store_and_not_the_node(self):
        with Cluster("abc", {"storage": {"heal_every_s": 1}}) as cluster:
            cluster.wait_until_all_follow()
            # Whether a search for its neighbours meets the row depends on its place on the page: so one after the other.
            for index, byte, bit in [(3, 9, 1), (3, 4, 1)] + [(index, 1, 16) for index in range(2, 10)]:
                member = cluster.followers()[0]
                member.kill()
                file = member.data / "data.mdb"
                size, key = (10).to_bytes(2, sys.byteorder), index.to_bytes(10, "big")  # as they stand on a page of LMDB
                hit = bytearray(key)
                hit[byte] ^= bit
                self.assertIn(size + key, file.read_bytes())
                file.write_bytes(file.read_bytes().replace(size + key, size + hit))
                before = member.words().count("store_replaced")
                member.start()
                wait_for("a new store", lambda: member.words().count("store_replaced") > before)
                wait_for("its vote", lambda: (member.status() or {}).get("ready"), 60)
                cluster.wait_until_all_follow()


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
                file.write_bytes(whole[member.name].replace(b"hard-state", b"hard-statd"))  # one bit, in each copy of the page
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
