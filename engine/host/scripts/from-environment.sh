#!/bin/sh
# Runs the script in the variable script, whose words are then in no command line; see load.go.
# Unlike load.sh, it needs no dd of Linux, so it works on every controller.
# shellcheck disable=SC2154 # script is an environment variable
eval "$script"
