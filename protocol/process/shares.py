"""The parser for command-line shares and probabilities (`0.2`, `20%`)."""


def fraction(text: str) -> float:
    """Parse a number such as 0.2, or a percentage such as 20%. Raises ValueError."""
    number = text.strip()
    if not number.endswith("%"):
        return float(number)
    # Shifting the decimal point makes 1.1% the same float as 0.011; a division would not.
    digits, has_exponent, exponent = number.removesuffix("%").rstrip().lower().partition("e")
    return float(f"{digits}e{(int(exponent) if has_exponent else 0) - 2}")
