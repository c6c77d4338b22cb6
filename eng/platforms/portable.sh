#!/bin/sh
# portable.sh COMMAND...: runs a command with the code that Ccr has for systems other than Linux and Windows.
exec env CCR_TEST_PORTABLE=1 "${@:-true}"
