# The same algorithm as in redact.go, where it is documented, to run on the machine. The variables
# correspond to the fields of redactor; keep both in sync. named is defined in redact.go.
#
# In every awk, some of these expressions read the rest of a line again for each blank, quote or bracket.
# too_intricate therefore limits that work for a whole file, and the time grows only with its size.
function too_intricate(s,   size, at, part) {
	size = length(s)
	for (at = 1; at <= size && work <= 1e8; at += 4096) {
		part = substr(s, at, 4096)
		work += size * gsub("[^A-Za-z0-9+/]", "", part)
	}
	return work > 1e8
}
function closing(s, q) {
	if (q == "\"") return match(s, /^([^"\\]|\\.)*"/)
	return match(s, /^([^\047]|\047\047)*\047/)
}
# key_marker is match for the line that begins or ends a private key. One expression would make mawk backtrack.
function key_marker(s, word,   skipped) {
	while (match(s, "-----" word " [A-Z0-9 ]*-----")) {
		if (index(substr(s, RSTART, RLENGTH), "PRIVATE KEY")) return RSTART += skipped
		skipped += RSTART + RLENGTH - 6
		s = substr(s, RSTART + RLENGTH - 5)
	}
	return 0
}
# word_end returns where wordEnd matches. Its expressions begin before a run of blanks, so that they read each run once.
function word_end(s,   last, next_word) {
	last = match(s, /[^]}, \t\r][]}, \t\r]*$/) + 1
	if (!match(s, /[^ \t][ \t]+(-|\\\r?$|[A-Za-z_][A-Za-z0-9_]*=)/)) return last
	next_word = RSTART + (substr(s, RSTART, 1) != ",")
	return next_word < last ? next_word : last
}
function blocks(s,   hit, n) {
	res = ""; hit = pem
	for (n = 0; ; n++) {
		if (pem) {
			if (!key_marker(s, "END")) break
			s = substr(s, RSTART + RLENGTH); pem = 0
		}
		if (!key_marker(s, "BEGIN")) { res = res s; break }
		if (n == 500) { res = res "REDACTED"; pem = hit = 1; break }
		res = res substr(s, 1, RSTART - 1)
		s = substr(s, RSTART + RLENGTH); pem = hit = 1
	}
	if (hit) red = 1
	return !hit || res !~ /^[ \t\r]*$/
}
function encoded(s,   out, n) {
	out = ""
	while (n++ < 500 && match(s, /LS0tLS1CRUdJTi[A-Za-z0-9+\/]+=*/)) {
		out = out substr(s, 1, RSTART - 1)
		if (substr(s, RSTART, 30) == "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS") out = out substr(s, RSTART, RLENGTH)
		else { out = out "REDACTED"; red = 1 }
		s = substr(s, RSTART + RLENGTH)
	}
	if (n > 500 && s ~ /LS0tLS1CRUdJTi/) { red = 1; return out "REDACTED" }
	return out s
}
function redact(s) {
	if (refused) return
	if (!pem && quo == "" && drop < 0 && !pend && plain(tolower(s))) { print "+" s; return }
	if (too_intricate(s)) { refused = 1; return }
	if (!blocks(s)) return
	s = encoded(res)
	if (quo != "") {
		if (!closing(s, quo)) return
		s = substr(s, RLENGTH + 1); quo = ""
		if (s ~ /^[ \t\r]*$/) return
	}
	if (drop >= 0) {
		match(s, /^[ \t]*/)
		if (RLENGTH > drop || RLENGTH == length(s)) { red = 1; return }
		drop = -1
	}
	if (pend && s !~ /^[ \t\r]*$/) {
		pend = 0
		if (s !~ /^[ \t]*(- )?["\047]?[A-Za-z0-9_.\/-]+["\047]?[ \t]*[:=]/ && s !~ /^[ \t]*(}|\])/ && s !~ /^[ \t]*(#|---|\.\.\.)/) {
			red = 1; s = "REDACTED"
		}
	}
	print "+" values(s)
}
function quoting(q, s) {
	if (q != "") {
		if (!closing(s, q)) return q
		s = substr(s, RLENGTH + 1)
	}
	gsub(/"([^"\\]|\\.)*"|\047[^\047]*\047/, "", s)
	return match(s, /["\047]/) ? substr(s, RSTART, 1) : ""
}
function hasvalue(name, s,   flag) {
	flag = name ~ /^--/
	if (name ~ /:$/) return 1
	if (name ~ /=$/) return !flag || s ~ /^[^ \t\r]/
	return flag && name !~ /^--ask-/ && s ~ /^[^\\-]/
}
function values(s,   low, at, out, from, flow, q, n, name, open) {
	out = open = ""
	for (n = 0; ; n++) {
		low = tolower(s)
		if (!named(low)) return out s
		if (n == 500) { red = 1; drop = 0; return out "REDACTED" }
		for (at = RSTART; at > 1 && at > RSTART - 256 && substr(low, at - 1, 1) ~ /[a-z0-9_.-]/; at--) ;
		from = RSTART + RLENGTH
		name = substr(low, at, from - at)
		open = quoting(open, substr(s, 1, from - 1))
		if (at > 1 && substr(low, at - 1, 1) ~ /["\047]/) at--
		at += length(out) - 1
		out = out substr(s, 1, from - 1)
		s = substr(s, from)
		if (!hasvalue(name, s) || open != "" && substr(s, 1, 1) == open && substr(s, 2) ~ /^([] \t\r,}]|$)/) continue
		if (name !~ /:$/ && s ~ /^[^ \t\r"\047]/) {
			red = 1
			out = out "REDACTED"
			from = word_end(s)
			if (open != "" && closing(substr(s, 1, from - 1), open)) from = RLENGTH
			s = substr(s, from)
			if (s ~ /^[ \t\r]*$/ && name !~ /^--/) drop = at
			continue
		}
		flow = substr(out, 1, at) ~ /[{,][ \t]*$/ || name ~ /["\047]/ && s ~ /^[ \t]*(null|REDACTED),[ \t\r]*$/
		match(s, /^[ \t]*/)
		out = out substr(s, 1, RLENGTH)
		s = substr(s, RLENGTH + 1)
		if (s == "" || s == "\r" || s ~ /^#/) { pend = 1; drop = at; return out }
		if (substr(s, 1, 1) == "{" && (flow || name ~ /["\047]/)) continue
		red = 1
		if (s ~ /^["\047]/) {
			q = substr(s, 1, 1)
			out = out q "REDACTED" q
			s = substr(s, 2)
			if (!closing(s, q)) { quo = q; return out }
			s = substr(s, RLENGTH + 1)
			continue
		}
		out = out "REDACTED"
		if (!flow) { drop = at; return out }
		if (!match(s, /[,}]/)) return out
		s = substr(s, RSTART)
	}
}
