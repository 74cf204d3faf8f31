"""The secret in the URL of a local server.

Every account on the machine, and every page in a browser, can reach a loopback port. Only the user
knows the token, so it must stay out of command lines and of files that other accounts can read.
"""

import secrets


class AccessToken:
    """A random token, which forms the first segment of a URL's path."""

    def __init__(self) -> None:
        self.text = secrets.token_urlsafe(18)

    def resource(self, path: str) -> str | None:
        """Return NAME from the path `/TOKEN/NAME`, or None if the token is wrong or missing."""
        _, token, *names = path.split("/") if path.count("/") > 1 else ("", "", "")
        authorised = secrets.compare_digest(token.encode(errors="replace"), self.text.encode())
        return "/".join(names) if authorised else None
