"""The framing of the serial line."""

import random

import pytest

from module_agent.step.serial_chip.packets import Decoder, Packet, encode

AWKWARD = b"\x7e\x7d\x5e\x5d\x00\xff"


def random_packet(rng):
    body = bytes(rng.choices(AWKWARD, k=rng.randrange(40)))
    return Packet(rng.randrange(256), rng.getrandbits(32), rng.getrandbits(32), body)


@pytest.mark.parametrize("seed", range(5))
def test_every_packet_arrives_between_garbage_and_in_any_pieces(seed):
    rng = random.Random(seed)
    packets = [random_packet(rng) for _ in range(50)]
    stream = b"".join(bytes(rng.choices(AWKWARD, k=rng.randrange(20))) + encode(p) for p in packets)
    decoder, received = Decoder(), []
    while stream:
        size = rng.randrange(1, 60)
        received += decoder.feed(stream[:size])
        stream = stream[size:]
    assert received == packets


def test_no_flipped_bit_gives_a_packet_or_costs_the_next_one():
    rng = random.Random(0)
    sent, following = encode(random_packet(rng)), random_packet(rng)
    for bit in range(8 * len(sent) - 8):
        damaged = bytearray(sent)
        damaged[bit // 8] ^= 1 << bit % 8
        assert list(Decoder().feed(bytes(damaged) + encode(following))) == [following]
