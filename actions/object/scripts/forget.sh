#!/bin/sh
# Notes that the change in a directory was refused, or is undone: forget.sh DIRECTORY
. ../../../engine/script/scripts/flush.sh
rm -f -- "$1/sent" || exit
flush "$1"
