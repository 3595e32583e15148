"""The sections of tools/bench/compare. Importing the package makes the test support modules importable."""
import pathlib
import sys

SOURCE = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(SOURCE))
