# SPDX-License-Identifier: Apache-2.0
"""A client's addresses, token and authorities, from its arguments or from the command line's variables."""

import codecs
import copy
import os
import ssl
import weakref
from collections.abc import Callable, Iterable
from pathlib import Path
from urllib.parse import unquote, urlsplit

from .._io.names import Address
from . import arguments
from .arguments import Span
from .errors import AccessError

Token = str | Callable[[], str]
File = str | os.PathLike[str]


def variable(name: str) -> str:
    return os.environ.get(f"SYNCLINE_{name}", "").strip()


def read_text(path: File) -> str:
    data = Path(path).read_bytes()
    return data.decode("utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig")


def parse_address(text: str) -> tuple[Address, str]:
    """Returns the address and its password. A token tells who its owner is, so the user's name is not needed."""
    try:
        url = urlsplit(text if "://" in text else f"redis://{text}")
        is_plain = url.path in ("", "/", "/0") and not set(text) & set("?# ,") and (url.password or "@" not in text)
        if url.scheme in ("redis", "rediss") and url.hostname and is_plain and url.port != 0:
            return Address(url.hostname.encode("idna").decode(), url.port or 7700), unquote(url.password or "")
    except ValueError:
        pass
    # The text is not shown, because it may hold a token.
    raise ValueError("An address must be HOST:PORT, or a URL such as redis://HOST:PORT or rediss://:TOKEN@HOST:PORT.")


def is_tls_on() -> bool:
    word = variable("TLS").lower()
    if not word:
        return any(map(variable, ["TLS_CA", "TLS_CERT", "TLS_SERVER_CERT"]))
    if word in ("off", "false", "no", "0"):
        return False
    if word in ("required", "optional", "true", "yes", "on", "1"):
        return True
    raise ValueError("SYNCLINE_TLS must be required or off.")


def tls_context(ca: File, given: ssl.SSLContext | None = None) -> ssl.SSLContext:
    if not ca:
        return ssl.create_default_context()
    context = given or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(cadata=read_text(ca).encode("ascii", "ignore").decode())
    except (OSError, ValueError) as error:
        raise ValueError(f"The authorities in {ca} cannot be read as PEM ({error}).") from None
    return context


class Settings:
    def __init__(self, addresses: str | Iterable[str] | None, token: Token | None, ca: File | None,
                 tls: bool | ssl.SSLContext | None, timeout: Span, spreads: bool) -> None:
        self.spreads = spreads
        # The last token with which a node let the client in.
        self.accepted_token: str | None = None
        if addresses is None:
            addresses = variable("ENDPOINTS") or "127.0.0.1:7700"
        given = addresses.replace(",", " ").split() if isinstance(addresses, str) else addresses
        texts = [arguments.text("An address", each).strip() for each in given]
        parsed = list(map(parse_address, texts))
        self.addresses = list(dict.fromkeys(address for address, _ in parsed))
        if not self.addresses:
            raise ValueError("addresses must name at least one node.")
        self.timeout = arguments.seconds("timeout", timeout, 0.1, 120)

        if not isinstance(tls, bool | ssl.SSLContext | None):
            raise TypeError("tls must be a boolean or an SSLContext.")
        is_asked = ca is not None or any(each.lower().startswith("rediss:") for each in texts)
        if is_asked and tls is False:
            raise ValueError("ca and rediss:// need TLS.")
        if tls is True or tls is None and (is_asked or is_tls_on()):
            tls = tls_context(ca or variable("TLS_CA"))
        elif isinstance(tls, ssl.SSLContext) and ca:
            tls = tls_context(ca, given=tls)
        self.tls = tls or None

        if token is not None and not callable(token):
            arguments.text("token", token, 4_096)
        if len(passwords := {password for _, password in parsed if password}) > 1:
            raise ValueError("The addresses must not have different passwords.")
        self._token = token or next(iter(passwords), variable("AUTH_TOKEN"))
        self._token_file = variable("AUTH_TOKEN_FILE")

    def detached(self) -> "Settings":
        """Returns a copy that does not keep the token's function alive, which may refer to the client."""
        other = copy.copy(self)
        if callable(self._token):
            original = weakref.ref(self)
            other._token = lambda: (source.token() if (source := original()) else other.accepted_token) or ""
        return other

    def token(self) -> str | None:
        """Asks the function or reads the file anew, so that new connections follow a rotation."""
        if self._token:
            text = arguments.text("token", self._token() if callable(self._token) else self._token, 4_096)
        elif self._token_file:
            try:
                text = read_text(self._token_file)
            except (OSError, ValueError):
                # The path is not shown, because it may be the token itself, given in the wrong place.
                raise AccessError("The file that SYNCLINE_AUTH_TOKEN_FILE names cannot be read as text.") from None
            text = "\n".join(line for line in text.splitlines() if not line.lstrip().startswith("#"))
        else:
            return None
        if not text.strip():
            raise AccessError("The token is empty.")
        return text.strip().splitlines()[0].strip()
