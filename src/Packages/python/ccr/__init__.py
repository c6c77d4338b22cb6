"""Joins a program to the transactions of ccr-sidecar. Import this package before the first connection opens."""
from ccr import _parts
from ccr._control import Outcome, TransactionError
from ccr._messages import acompensated, asend, compensated, send
from ccr._parts.calls import CALLS
from ccr._run import arun, run
from ccr._scope import after_commit, on_ended, token
from ccr._serving import serving

__version__ = "0.0.0"  # ./ccr pack writes the release's number here.
__all__ = [
    "CALLS", "Outcome", "TransactionError", "acompensated", "after_commit", "arun", "asend", "compensated", "on_ended",
    "run", "send", "serving", "token",
]

_parts.install()
