"""The lock files give Intel Macs, and no other platform, an older `cryptography`."""

import pytest
from packaging.requirements import Requirement

from tests.docs.documents import ROOT, text_of


@pytest.mark.parametrize("name", ["", "-dev", "-site", "-bench"])
@pytest.mark.parametrize(
    "platform", ["darwin x86_64", "darwin arm64", "linux x86_64", "linux aarch64"]
)
def test_only_intel_macs_get_the_last_cryptography_with_a_wheel_for_them(name, platform):
    environment = dict(zip(("sys_platform", "platform_machine"), platform.split(), strict=True))
    lines = text_of(ROOT / f"requirements{name}.lock").splitlines()
    pins = [Requirement(line.rstrip(" \\")) for line in lines if line.startswith("cryptography==")]
    ((version,),) = [pin.specifier for pin in pins if pin.marker.evaluate(environment)]
    assert version.version.startswith("48.") == (platform == "darwin x86_64")
