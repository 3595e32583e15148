"""The size of a scale test. The default `tools/test` sets SIGNET_SMALL_SCALE, and every other run uses the full size."""
import os
from typing import TypeVar

Size = TypeVar("Size")


def scaled(*, small: Size, full: Size) -> Size:
    return small if os.environ.get("SIGNET_SMALL_SCALE") else full
