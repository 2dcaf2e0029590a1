#!/bin/sh
# make pictures: renew the sandbox of 'certbook demo' with bin/certbook, and save a recording of
# the terminal and a screenshot of the run's report in docs/pictures. It needs root on Debian, and
# installs the programs that are missing. The intermediate files stay in bin/pictures.
set -eu
cd "$(dirname "$0")/../.."
top=$PWD
work=$top/bin/pictures
pictures=$top/docs/pictures

fail() {
	echo "$1" >&2
	exit 1
}

[ "$(id -u)" = 0 ] || fail "make pictures needs root, to give the recorded run another host name"
for program in chromium expect pngquant termtosvg; do
	command -v $program >/dev/null 2>&1 && continue
	echo "installing: $program" >&2
	sh lab/apt/install.sh $program
done
mkdir -p "$work" "$pictures"

# The report names the machine of the run. That gets a neutral name, in a namespace of its own.
# The empty environment keeps the language, the colors and the settings of this shell out.
unshare --uts sh -c 'hostname sandbox && exec "$@"' - \
	env -i PATH="$top/bin:/usr/sbin:/usr/bin:/sbin:/bin" HOME="$work" LANG=C.UTF-8 TERM=xterm TZ=UTC \
	expect lab/pictures/record.exp "$work/run.cast" "$work/report.html"

# A viewer that does not animate shows only the first frame. So the animation begins with the last
# screen: all output is played at once and stays for some seconds, and then again at its real pace.
# In the recording, each line after the first is [SECONDS, "o", "OUTPUT"].
awk -v pause=4 '
	NR == 1 { print; next }
	{
		seconds[NR] = substr($1, 2) + 0
		output[NR] = substr($0, index($0, ","))
		print "[0" output[NR]
	}
	END {
		print "[" pause ", \"o\", \"\\u001b[2J\\u001b[H\"]"
		for (line = 2; line <= NR; line++) printf "[%.3f%s\n", pause + seconds[line], output[line]
	}
' "$work/run.cast" >"$work/animation.cast"
termtosvg render "$work/animation.cast" "$pictures/run.svg" --template window_frame --min-frame-duration 200 --loop-delay 3000

# The report is a single file, so the browser gets no network. As root, it only starts with --no-sandbox.
unshare --net chromium --headless --no-sandbox --disable-background-networking --user-data-dir="$work/chromium" \
	--hide-scrollbars --window-size=1000,1235 --force-device-scale-factor=1.5 \
	--screenshot="$work/report.png" "file://$work/report.html" 2>"$work/chromium.log" ||
	fail "Chromium has failed; see $work/chromium.log"
pngquant --force --strip --nofs --output "$pictures/report.png" 128 "$work/report.png"

wc -c docs/pictures/*
