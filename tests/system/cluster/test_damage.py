"""Damage that a cluster cannot heal: nothing is thrown away, and the nodes say why they wait."""
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from cluster import Cluster, wait_for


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
