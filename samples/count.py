# Counts for ever, five numbers a second. docs/artemis/getting-started.md kills it, and lets it go on.
import itertools
import time

for number in itertools.count(1):
    print(number, flush=True)
    time.sleep(0.2)
