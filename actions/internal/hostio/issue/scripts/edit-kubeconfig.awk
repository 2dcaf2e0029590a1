# Prints a kubeconfig with some values replaced. Everything around a value stays as it is.
#
#	edit-kubeconfig.awk NEW-LINES FILE [OLD NEW]...
#
# If OLD is a field and a number, such as "server 2", it means the second line of FILE that begins with
# this field. That line gets the field and the value of the line NEW in NEW-LINES. Otherwise OLD and NEW
# are values in base64, and OLD is replaced wherever it is.
#
# The exit status is 3 if a line or a value is missing, or if a line does not have the whole value.
BEGIN {
	for (i = 3; i < ARGC; i += 2) {
		if (ARGV[i] ~ / /) source[ARGV[i]] = ARGV[i + 1]
		else { replacement[ARGV[i]] = ARGV[i + 1]; has_values = 1 }
		todo[ARGV[i]] = 1
	}
	ARGC = 3
	depth = -1
}
function replace_values(text,   out, word) {
	out = ""
	while (match(text, /[A-Za-z0-9+\/=]+/)) {
		word = substr(text, RSTART, RLENGTH)
		out = out substr(text, 1, RSTART - 1)
		text = substr(text, RSTART + RLENGTH)
		if (word in replacement) { todo[word] = 0; word = replacement[word] }
		out = out word
	}
	return out text
}
{
	at = ""
	if (match($0, /^[- \t]*["\047]?[a-z][a-z-]*["\047]?[ \t]*:/)) {
		head = substr($0, 1, RLENGTH); rest = substr($0, RLENGTH + 1)
		match(head, /[a-z][a-z-]*/)
		name = substr(head, RSTART, RLENGTH)
		at = name " " ++seen[FNR == NR, name]
	}
}
FNR == NR {
	if (at != "") { sub(/^[ \t]*/, "", rest); value[at] = rest; field[at] = name }
	next
}
# A line that is indented more than the replaced one would continue its old value.
depth >= 0 && $0 !~ /^[ \t\r]*(#.*)?$/ {
	match($0, /^[ \t]*/)
	if (RLENGTH > depth) { failed = 1; exit }
	depth = -1
}
at in source {
	match(rest, /^[ \t]*["\047]?/)
	before = substr(rest, 1, RLENGTH); after = substr(rest, RLENGTH + 1)
	sub(/^[^ \t\r"\047]*/, "", after)
	if (!(source[at] in value) || after !~ /^["\047]?[ \t]*(#.*)?\r?$/) { failed = 1; exit }
	match(head, /^[- \t]*/)
	depth = RLENGTH
	todo[at] = 0
	sub(/[a-z][a-z-]*/, field[source[at]], head)
	print head before value[source[at]] after
	next
}
{ print (has_values ? replace_values($0) : $0) }
END {
	for (old in todo) if (todo[old]) failed = 1
	exit (failed ? 3 : 0)
}
