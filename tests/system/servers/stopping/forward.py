"""Runs a command, and passes SIGTERM on to it after two seconds of its own work."""

import signal
import subprocess
import sys
import threading

with subprocess.Popen(sys.argv[1:]) as child:
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(2, child.terminate).start())
sys.exit(child.returncode)
