"""The agents' clocks. Each wall clock can be wrong, and all clocks can skip time together."""

import functools
import mmap
import struct
import subprocess
import time
from pathlib import Path

MINUTE_S, HOUR_S, DAY_S = 60, 3600, 86400
# One skip is shorter than the 30 s after which a member is down. The agents then get some real time to act on it.
SKIP_S, REST_S = 20, 0.4
# The struct `ahead` of clocks.c.
AHEAD = struct.Struct("qq")


class Clocks:
    def __init__(self, folder, is_real_time):
        self.folder, self.is_real_time = folder, is_real_time
        self.skipped_s, self.errors_s, self.files = 0, {}, {}

    def variables(self, host):
        """A program that is started with these variables has the clocks of this host."""
        path = self.folder / f"clocks-{host}"
        if host not in self.files:
            path.write_bytes(self._ahead(host))
            with path.open("r+b") as file:
                self.files[host] = mmap.mmap(file.fileno(), AHEAD.size)
        return {"LD_PRELOAD": str(self._library), "CLOCKS": str(path)}

    def set_error(self, host, seconds):
        self.errors_s[host] = seconds
        self._write()

    def skip(self, seconds):
        """All clocks go on by this much, at once. No client can renew meanwhile."""
        self.skipped_s += seconds
        self._write()

    def pass_minutes(self, minutes, renew=lambda: None):
        """Time passes 50 times as fast, in small skips. `renew` is called after each."""
        for _ in range(minutes * MINUTE_S // SKIP_S):
            if self.is_real_time:
                time.sleep(SKIP_S)
            else:
                self.skip(SKIP_S)
                time.sleep(REST_S)
            renew()

    def pass_days(self, days):
        """The minutes after the skip let the agents drop what has expired, and tell each other."""
        self.skip(days * DAY_S)
        self.pass_minutes(4)

    @functools.cached_property
    def _library(self):
        library, source = self.folder / "clocks.so", Path(__file__).with_name("clocks.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-O", source, "-o", library, "-ldl"], check=True)
        return library

    def _ahead(self, host):
        return AHEAD.pack(self.skipped_s + self.errors_s.get(host, 0), self.skipped_s)

    def _write(self):
        for host, file in list(self.files.items()):
            file[:] = self._ahead(host)
