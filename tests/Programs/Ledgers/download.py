"""download.py URL: reads the shop's export slowly until its own input ends, and then the rest. It checks each row."""
import select
import sys
import urllib.request

ROWS, ROWS_AT_A_TIME, UNDER_WAY = 40_960, 16, 1024

with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[1], timeout=120) as response:
    for row in range(ROWS):
        if response.read(1024) != b"%01023d\n" % row:
            sys.exit(f"Row {row} is wrong or missing.")
        if row == UNDER_WAY:
            print("under way", flush=True)
        if row > UNDER_WAY and row % ROWS_AT_A_TIME == 0:
            select.select([sys.stdin], [], [], 0.1)
    print("too long" if response.read() else "complete")
