"""A setting that an option such as `--rate` makes, so that errors can name the option."""

from typing import Self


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
