# Replaces the strings in JSON documents by placeholders such as "#7", or puts them back. Equal strings get the same
# placeholder, so the controller can compare and edit a Secret without seeing its data.
#
#	placeholders.awk hide   prints the documents with placeholders
#	placeholders.awk fill   reads the same documents, a line "---", and a document with placeholders; prints that one
#	                        with the strings
#
# Keys stay readable. So do the names and field managers in lists, which messages and rollbacks need; the data of a
# Secret is in no list. The input must have no escaped quote.
BEGIN {
	mode = ARGV[1]
	ARGC = 1
}
$0 == "---" {
	is_filling = 1
	next
}
{
	# The parts alternate between the outside and the inside of strings.
	count = split($0, parts, "\"")
	for (i = 1; i <= count; i++) {
		text = parts[i]
		if (i % 2) follow_lists(text)
		else if (i < count && parts[i + 1] ~ /^ *:/) key = text
		else if (is_filling) text = string_of(text)
		else text = placeholder_of(text)
		if (mode == "hide" || is_filling) printf "%s%s", text, (i < count ? "\"" : "\n")
	}
}

# follow_lists counts the open lists. The items in which kubectl may wrap a whole object do not count.
function follow_lists(text,   i, c) {
	if (!index(text, "[") && !index(text, "]")) return
	for (i = 1; i <= length(text); i++) {
		c = substr(text, i, 1)
		if (c == "[") {
			counts[++depth] = (key != "items")
			open_lists += counts[depth]
		} else if (c == "]") {
			open_lists -= counts[depth--]
		}
	}
}

function placeholder_of(text) {
	if (open_lists > 0 && (key == "name" || key == "manager") && text !~ /^#/) return text
	if (!(("=" text) in placeholders)) {
		placeholders["=" text] = "#" (++last_number)
		strings["#" last_number] = text
	}
	return placeholders["=" text]
}

function string_of(text) {
	return (text in strings) ? strings[text] : text
}
