# shellcheck shell=sh disable=SC2034 # the scripts that include this one read its variables
# Has the function with which the scripts that add to a list of replaced files put their changes in order.
#
#	next_order DIRECTORY-OF-THE-STEP
#
# It sets now to the time in nanoseconds. It sets order to the same number, unless the clock has been set back: the
# order of a change is always greater than that of the one before it on this host. The caller flushes order_file, if that is set.
next_order() {
	now=$(date +%s%N)
	order=$now last_order= order_file=
	case $1 in */var/lib/certbook/replaced/*) ;; *) return 0 ;; esac
	order_file=${1%/var/lib/certbook/replaced/*}/var/lib/certbook/last-change
	[ ! -f "$order_file" ] || read -r last_order <"$order_file" || :
	if [ "$last_order" -ge "$now" ] 2>/dev/null; then order=$((last_order + 1)); fi
	printf '%s\n' "$order" 1<>"$order_file" # It is not truncated, so that no reader finds it empty.
}
