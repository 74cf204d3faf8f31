"""Invisible and typographic characters in TOML that was pasted from a web page or a PDF.

Outside strings and comments, TOML allows only ASCII, so a look-alike there can be replaced without
changing any valid file. The content of a string is never changed; an error names the character.
"""

import re
import tomllib
import unicodedata
from collections.abc import Iterable
from typing import Any

from msgspec.structs import replace

from decmesh.scenario.problems import Problem, Problems

_SPACES = "\u00a0\u1680\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
INVISIBLE = "\u200b\u200c\u200d\u200e\u200f\u202a\u202c\u2060\u2066\u2068\u2069\ufe0f\ufeff"
_DOUBLE, _SINGLE = "\u201c\u201d\u201e\u201f\u2033\u00ab\u00bb\uff02", "\u2018\u2019\u201a\u2032"
_SOFT_HYPHEN = "\u00ad"
_FULL_WIDTH = {chr(code + 0xFEE0): chr(code) for code in range(0x21, 0x7F)}
_LIGATURES = {
    ligature: unicodedata.normalize("NFKC", ligature)
    for ligature in "\ufb00\ufb01\ufb02\ufb03\ufb04"
}
_REPLACEMENTS = {
    **dict.fromkeys(_SPACES, " "),
    **dict.fromkeys(INVISIBLE, ""),
    **dict.fromkeys("\u0085\u2028\u2029", "\n"),
    **dict.fromkeys("\u2010\u2011\u2012\u2013\u2212\ufe63", "-"),
    **{wide: plain for wide, plain in _FULL_WIDTH.items() if plain not in "\"'#"},
    **_LIGATURES,
}
"""Characters that have only one possible meaning outside a string."""
_FIXES = {
    **_FULL_WIDTH,
    **_REPLACEMENTS,
    **dict.fromkeys(_DOUBLE, '"'),
    **dict.fromkeys(_SINGLE, "'"),
    "\u2014": "-",
}
_TOKEN = re.compile(
    r'(?P<string>"""(?:\\[\s\S]|[^"\\]|"(?!""))*+"{0,5}'
    r"|'''(?:[^']|'(?!''))*+'{0,5}"
    r"""|"(?:\\.|[^"\\\n])*+"|'[^'\n]*+')"""
    r"|(?P<comment>#.*)"
    rf'|["{_DOUBLE}](?P<double>[^"{_DOUBLE}\n]*+)["{_DOUBLE}]'
    rf"|['{_SINGLE}](?P<single>[^'{_SINGLE}\n]*+)['{_SINGLE}]"
    rf"|(?P<hyphenation>(?<=[A-Za-z_]){_SOFT_HYPHEN}(?=[A-Za-z_]))"
    r"""|(?P<unclosed>["'].*)"""
    r"|(?P<character>[^\t\n -~])"
)
_FENCED = re.compile(r"(\s*+)```\w*+(.*\n)```\s*+", re.DOTALL)
"""A whole file inside a Markdown code fence."""
_ERROR_LINE = re.compile(r"\(at line (\d+),")
_SPACED_KEY = re.compile(r"(?:^|[{,])\s*+(?:[\w-]++\.)*([\w-]++(?:[ \t]++[\w.*?-]++)+)\s*+=")
"""An unquoted key with spaces, such as that of the claim `unplug ankle`."""


def plain_syntax(text: str) -> str:
    """Replace look-alikes outside strings and comments, including typographic string quotes."""
    return text if text.isascii() else _TOKEN.sub(_plain_token, text)


def _plain_token(token: re.Match[str]) -> str:
    match token.lastgroup:
        case "double":
            return f'"{token["double"]}"'
        case "single":
            return f"'{token['single']}'"
        case "hyphenation":
            return ""
        case "character":
            return _REPLACEMENTS.get(token[0], token[0])
        case _:
            return token[0]


def parse_pasted(text: str) -> dict[str, Any]:
    """Parse TOML after `plain_syntax`. Raises ValueError, with the fix if it is known."""
    if fenced := _FENCED.fullmatch(text):
        text = fenced[1] + fenced[2]
    try:
        return tomllib.loads(plain_syntax(text))
    except tomllib.TOMLDecodeError as error:
        match = _ERROR_LINE.search(str(error))
        number = int(match[1]) if match else text.rstrip("\n").count("\n") + 1
        if suspect := _suspect(text, number):
            raise ValueError(f"{error}; line {number} contains {suspect}") from error
        line = "".join(plain_syntax(text).split("\n")[number - 1 : number])
        if str(error).startswith("Expected '='") and (key := _SPACED_KEY.search(line)):
            fix = f'a key with a space needs quotes: write "{key[1]:.80}" = ...'
            raise ValueError(f"{error}; {fix}") from error
        raise


def _suspect(text: str, number: int) -> str:
    """Describe the character that most probably makes a line invalid; empty if there is none."""
    line = "".join(text.split("\n")[number - 1 : number])
    for token in _TOKEN.finditer(line):
        character = token[0]
        if token.lastgroup == "character" and character not in _REPLACEMENTS:
            return _describe(character)
        if token.lastgroup == "character" and character in _SPACES:
            before, after = line[token.start() - 1 : token.start()], line[token.end() :][:1]
            if before.isdigit() and after.isdigit():
                return f"{_code_point_name(character)} inside a number; delete it"
    control = next((char for char in line if char != "\t" and (char < " " or char == "\x7f")), None)
    return _describe(control) if control else ""


def with_character_hints(
    problems: Iterable[Problem], text: str = "", *, ignored: str = ""
) -> Problems:
    """Name the look-alike in each line of an error message that quotes one.

    `text` is the source file, for line numbers. `ignored` is its path, which is not at fault.
    """
    strings = [
        token
        for token in _TOKEN.finditer("" if text.isascii() else text)
        if token.lastgroup in ("string", "double", "single") and not token[0].isascii()
    ]
    hinted = []
    for problem in Problems.of(problems).records:
        line = str(problem)
        quoted = "" if "U+" in line else line.replace(ignored, "")
        look_alike = next((char for char in (*_FIXES, _SOFT_HYPHEN) if _quotes(quoted, char)), None)
        if look_alike is None:
            hinted.append(problem)
            continue
        sources = (
            token for token in strings if look_alike in token[0] and _quotes(quoted, token[0][1:-1])
        )
        source = next(sources, None)
        number = source and text.count("\n", 0, source.start()) + 1
        location = f"line {number}" if number else "the text"
        remark = f"{problem.remark}; {location} contains {_describe(look_alike)}"
        hinted.append(replace(problem, remark=remark))
    return Problems.of(hinted)


def _quotes(message: str, text: str) -> bool:
    return text in message or repr(text)[1:-1] in message


def _describe(character: str) -> str:
    fix = _FIXES.get(character)
    if fix is None:
        advice = "delete it or type the ASCII character instead"
    elif fix:
        advice = f"replace it with {({' ': 'a space', chr(10): 'a line break'}).get(fix, fix)}"
    else:
        advice = "delete it"
    return f"{_code_point_name(character)}; {advice}"


def _code_point_name(character: str) -> str:
    return f"U+{ord(character):04X} ({unicodedata.name(character, 'control character').lower()})"
