#!/bin/sh
# Notes its process id for crictl.sh, and becomes the program of a static pod: container.sh ID PROGRAM ARGUMENT...
echo $$ >"/run/light/$1.pid"
shift
exec "$@"
