"""A line for the user, with the marks by which `check` selects and completes its output."""

from typing import Self


class Finding(str):
    """The text of a note or warning. A plain string counts as a finding without marks.

    Formatting a finding into another string drops its marks, so compose it with `of`.
    """

    __slots__ = ("has_override", "is_detail")
    is_detail: bool
    """Whether `check` prints it only with `--verbose` or `--json`."""
    has_override: bool
    """Whether it advises a `--set` option, which a resolved scenario would reject."""

    def __new__(cls, text: str, *, is_detail: bool = False, has_override: bool = False) -> Self:
        """Return the text with these marks."""
        finding = super().__new__(cls, text)
        finding.is_detail, finding.has_override = is_detail, has_override
        return finding

    @classmethod
    def of(cls, *parts: str, separator: str = "; ") -> Self:
        """Join texts to one finding, which has every mark that one of them has."""
        marked = [part for part in parts if isinstance(part, Finding)]
        return cls(
            separator.join(parts),
            is_detail=any(part.is_detail for part in marked),
            has_override=any(part.has_override for part in marked),
        )
