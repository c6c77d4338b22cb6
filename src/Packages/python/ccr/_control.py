"""The control protocol of the sidecar, version 1."""
import contextlib
import json
import os
import socket
from dataclasses import dataclass
from typing import Literal, cast

Outcome = Literal["committed", "failed", "unknown"]


@dataclass(frozen=True)
class Reply:
    """A line of the sidecar."""

    state: str
    id: str | None = None
    token: str = ""
    error: str | None = None
    code: str | None = None

    @property
    def outcome(self) -> Outcome:
        """The outcome of the attempt before this line. A further "open" means that it has failed."""
        return "failed" if self.state == "open" else cast(Outcome, self.state)


class TransactionError(Exception):
    """The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work raised."""

    def __init__(self, reply: Reply) -> None:
        super().__init__(reply)  # Pickling passes the arguments to this constructor again.
        self.state: Outcome = reply.outcome
        self.code, self.id, self._message = reply.code, reply.id, reply.error

    def __str__(self) -> str:
        return self._message or self.state

    def __repr__(self) -> str:
        return f"TransactionError({self.state!r}, {self._message!r})"


def lost(id: str | None, may_have_committed: bool) -> Reply:
    """What a closed socket means."""
    if may_have_committed:
        return Reply("unknown", id, error="No answer from the sidecar. The transaction may have committed.")
    return Reply("failed", id, error=f"No connection to the sidecar at {_path()}. The transaction did not commit.")


class Channel:
    """A connection to the control socket. Its methods block."""

    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(None)  # The program may have set a default timeout. The sidecar has its own.
        self._unread = b""
        with contextlib.suppress(OSError):  # The first read reports it.
            self._socket.connect(_path())

    def begin(self, fields: dict[str, object]) -> Reply | None:
        self.say(json.dumps({"version": 1, **{name: value for name, value in fields.items() if value is not None}}))
        return self.read()

    def say(self, line: str) -> bool:
        try:
            self._socket.sendall(f"{line}\n".encode())
        except OSError:
            return False
        return True

    def read(self) -> Reply | None:
        """Returns None if the socket ends before a whole line."""
        try:
            while b"\n" not in self._unread:
                if not (more := self._socket.recv(4096)):
                    return None
                self._unread += more
            line, _, self._unread = self._unread.partition(b"\n")
            fields = json.loads(line)
        except (OSError, ValueError):
            return None
        return Reply(fields["state"], fields.get("id"), fields.get("token"), fields.get("error"), fields.get("code"))

    def keep(self) -> None:
        """Offers the connection to a later transaction."""
        _kept.append(self)

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)  # A forked child may have the socket too.
        self._socket.close()


_kept: list[Channel] = []
os.register_at_fork(after_in_child=_kept.clear)


def begin_run(options: dict[str, object]) -> tuple[Channel, Reply]:
    """Returns a connection and its first reply. The sidecar may have closed a kept one."""
    with contextlib.suppress(IndexError):
        channel = _kept.pop()
        if reply := channel.begin({"keep": True, **options}):
            return channel, reply
        channel.close()
    channel = Channel()
    return channel, channel.begin({"keep": True, **options}) or lost(None, may_have_committed=False)


def _path() -> str:
    return os.environ.get("CCR_SOCKET", "ccr.sock")
