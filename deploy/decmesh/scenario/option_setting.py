"""Settings in messages: the option that has made one, such as `--rate`, and advice to add some."""

from collections.abc import Callable, Iterable, Sequence
from typing import Self

from decmesh.option_names import spelled
from decmesh.scenario.problems import SET
from decmesh.scenario.settings import value_of
from protocol.process import shell


class OptionSetting(str):
    """The text `key=value`, which is accepted wherever a `--set` is."""

    __slots__ = ("typed",)
    typed: str
    """The option with its value, e.g. `--rate 500`."""

    @classmethod
    def of(cls, typed: str, setting: str) -> Self:
        """Return the setting that an option abbreviates."""
        marked = cls(setting)
        marked.typed = typed
        return marked

    @property
    def flag(self) -> str:
        """The option without its value."""
        return self.typed.partition(" ")[0]

    @property
    def key(self) -> str:
        """The key that the option sets."""
        return self.partition("=")[0]


def flag_of(setting: str) -> str:
    """Return the option with which the user has given a setting."""
    return setting.flag if isinstance(setting, OptionSetting) else SET


def options_by_key(settings: Iterable[str]) -> dict[str, str]:
    """Return the options that set each key, e.g. `{"run.mode": "--realtime and --rate"}`."""
    flags: dict[str, list[str]] = {}
    for setting in settings:
        if isinstance(setting, OptionSetting):
            flags.setdefault(setting.key, []).append(setting.flag)
    return {key: " and ".join(each) for key, each in flags.items()}


def spelled_settings(settings: Sequence[str], quote: Callable[[str], str] = shell.quote) -> str:
    """Return `KEY=VALUE` settings as `--set a=1 --set b=x`, or as `set={'a': 1, 'b': 'x'}`."""
    pairs = (setting.partition("=")[::2] for setting in settings)
    changes = {key: value_of(text) for key, text in pairs}
    return spelled(SET, f" {SET} ".join(map(quote, settings)), literal=changes)
