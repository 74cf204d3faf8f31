"""The official MCAP library, as an independent reader and writer.

It cannot be installed on Python 3.15 without a compiler. A test that calls it is then skipped, and
the other tests of its file still run.
"""

import pytest


def make_reader(stream, **options):
    return pytest.importorskip("mcap.reader").make_reader(stream, **options)


def make_writer(stream, **options):
    return pytest.importorskip("mcap.writer").Writer(stream, **options)
