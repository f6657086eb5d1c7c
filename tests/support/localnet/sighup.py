"""Command prefixes that set how a process inherits SIGHUP, whatever the test runner inherited."""

import sys

_EXEC_WITH_SIGHUP = """
import os, signal, sys
signal.signal(signal.SIGHUP, signal.SIG_DFL)
os.execvp(sys.argv[1], sys.argv[1:])
"""
WITH_SIGHUP = (sys.executable, "-I", "-S", "-c", _EXEC_WITH_SIGHUP)
NOHUP = ("nohup",)
