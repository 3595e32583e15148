"""Tests of bots. They import the SDK, and the modules that they deploy, by the names that a deployed bot uses."""
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
SDK = HERE.parents[2] / "bots/python"
sys.path[:0] = map(str, (SDK, HERE / "conformance", HERE / "sandbox"))
