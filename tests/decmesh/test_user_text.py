"""Text files are decoded alike on every machine, or rejected with the remedy."""

import gzip

import pytest

from decmesh.user_text import decode_text, read_user_text
from protocol.process.text_file import TextFileError, decode_utf8

UNICODE = ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]


@pytest.mark.parametrize("encoding", UNICODE)
@pytest.mark.parametrize("text", ["", "Hüfte 5 €\n"])
def test_a_byte_order_mark_selects_the_encoding(text, encoding, caplog):
    assert decode_text(f"\ufeff{text}".replace("\n", "\r\n").encode(encoding)) == text
    assert not caplog.records


@pytest.mark.parametrize(("content", "text"), [(b"\xfc\x80", "ü€"), (b"\xfc\x81", "ü\x81")])
@pytest.mark.parametrize("head", ["", '<?xml version="1.0" encoding="koi8-r"?>'])
def test_neither_a_declaration_nor_a_detector_is_consulted(head, content, text, monkeypatch):
    monkeypatch.setattr("bs4.dammit._chardet_dammit", lambda _: "koi8-r")
    assert decode_text(head.encode() + content) == head + text


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        ("a,b\n".encode("utf-16-le"), "UTF-16 .* lacks its byte order mark"),
        ("a,b\n".encode("utf-16")[:-1], "UTF-16 that is damaged.*save it as UTF-8"),
        (b"\x89PNG\r\n\x1a\n\0\0", "binary data"),
        (b"\xd0\xcf\x11\xe0", "workbook"),
        (gzip.compress(b"a" * ((1 << 20) + 1), mtime=0), "limit of 1 MiB"),
    ],
    ids=["no mark", "truncated", "image", "workbook", "too large"],
)
def test_other_files_are_rejected_by_name(content, problem, tmp_path):
    (tmp_path / "file").write_bytes(content)
    with pytest.raises(TextFileError, match=problem):
        read_user_text(tmp_path / "file", 1 << 20)


def test_generated_files_are_utf8_with_an_optional_mark():
    assert decode_utf8("ü\r\n".encode("utf-8-sig")) == "ü\n"
    with pytest.raises(TextFileError, match="line 2 is not valid UTF-8"):
        decode_utf8("a\nü".encode("cp1252"))
