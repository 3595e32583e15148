#!/usr/bin/env python3
"""Fails if CTest has skipped a test, or if a test program has skipped one of its cases. Usage: skips.py JUNIT_FILE..."""
import re
import sys
from xml.etree import ElementTree

# The summaries of Python's unittest and of the test runner of Node.js. CTest may escape the sign that begins the latter.
SKIPPED_CASES = re.compile(r"^(?:(?:OK|FAILED) \(.*skipped=\d.*|\S+ skipped [1-9]\d*)$", re.M)


def find_skips(report):
    for test in report.iter("testcase"):
        output = test.findtext("system-out", "").strip()
        if test.get("status") not in ("run", "fail"):
            yield f"{test.get('name')} did not run: {output[-200:]}"
        elif summary := SKIPPED_CASES.search(output):
            yield f"{test.get('name')} has skipped cases: {summary[0]}"


def main():
    try:
        reports = [ElementTree.parse(path).getroot() for path in sys.argv[1:]]
    except (OSError, ElementTree.ParseError) as error:
        sys.exit(f"skips.py: the tests have left no readable report: {error}. Next: run .ci/run")
    count = sum(len(report.findall("testcase")) for report in reports)
    skips = [skip for report in reports for skip in find_skips(report)]
    print(*skips, f"{count} tests: {len(skips)} with skips", sep="\n")
    if skips:
        print("Next: run such a test with -v to see what it needs, and add that to `tools/setup ci`")
    return 1 if skips or not count else 0


if __name__ == "__main__":
    sys.exit(main())
