#!/bin/sh
# The first command on a machine, if shell.sh does not start: greeting.sh SAY
. ./ready.sh
. ./environment.sh
. ./hello.sh
