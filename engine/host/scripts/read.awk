# read.awk LARGEST-SIZE TOTAL-SIZE ROOT-DIRECTORY FILE... "" ATTRIBUTES... "" REAL-PATH...
#
# Prints the files found by read.sh as frames: a letter, a space and a value, or + and a line of
# the file. redact is defined in redact.awk.
BEGIN {
	most = ARGV[1] + 0; left = limit = ARGV[2] + 0; root = ARGV[3]
	for (i = 4; ARGV[i] != ""; i++) list[++nl] = ARGV[i]
	for (i++; ARGV[i] != ""; i++) st[++ns] = ARGV[i]
	for (i++; i < ARGC; i++) rp[++nr] = ARGV[i]
	for (i = 1; i <= nl; i++) if (list[i] ~ /^[rdop]/) want++
	if (ns != want || nr != want) { print "Y"; exit }
	if ((filter = nul_filter()) != "") print "N"
	for (i = 1; i <= nl; i++) {
		kind = substr(list[i], 1, 1); file = substr(list[i], 2)
		if (file in seen) { if (kind ~ /[rdop]/) n++; continue }
		seen[file] = 1
		print "F " file
		if (kind !~ /[rdop]/) { print "E " kind; continue }
		n++
		print "S " with_fractions(st[n])
		print "T " rp[n]
		split(st[n], f, " ")
		if (kind != "r") { print "E " kind; continue }
		if (f[4] + 0 > most) { print "E s"; continue }
		left -= f[4]
		if (left < 0) { print "X the files exceed " limit " bytes in total"; exit }
		cat(file, most)
	}
	print "Z"
	exit
}
# stat has printed both times in seconds, and then as dates. Their fractions come from the dates, because
# the Rust coreutils round or drop those of %.9Y and %.9Z.
function with_fractions(line,   word, part) {
	if (split(line, part, "[.]") != 3) return line
	split(line, word, " ")
	return word[1] " " word[2] " " word[3] " " word[4] " " word[5] "." substr(part[2], 1, 9) " " word[6] "." substr(part[3], 1, 9)
}
# mawk 1.3.3 drops the text after a NUL, and busybox takes a NUL for the end of a line. For such an awk, nul_filter
# returns a command that escapes them, as readfiles.go describes. That needs GNU sed.
function nul_filter(   command, trial, escaped) {
	if (length("\000") == 1) return ""
	command = "sed \047s/\\x01/\\x01\\x02/g; s/\\x00/\\x01\\x03/g\047"
	trial = "printf \047\\000\047 | " command " 2>/dev/null"
	trial | getline escaped
	close(trial)
	return escaped == "\001\003" ? command : ""
}
function quoted_for_shell(text) {
	gsub(/\047/, "\047\"\047\"\047", text)
	return "\047" text "\047"
}
# The gsub of mawk 1.3.3 copies the rest of the text for each match, so it only gets short parts.
function count_escapes(line,   size, at, part, count) {
	size = length(line)
	for (at = 1; at <= size; at += 1024) {
		part = substr(line, at, 1024)
		count += gsub(/\001/, "", part)
	}
	return count
}
function cat(file, most,   line, rc, size, source) {
	pem = 0; drop = -1; pend = 0; quo = ""; red = work = refused = size = 0
	source = filter == "" ? file : "exec " filter " 2>/dev/null <" quoted_for_shell(file)
	while ((rc = filter == "" ? (getline line < source) : (source | getline line)) > 0) {
		size += length(line) + 1
		if (filter != "") size -= count_escapes(line)
		if (size > most + 1) break
		redact(line)
	}
	if (close(source) != 0 && rc == 0) rc = -1
	if (rc < 0) print "E u"
	else if (rc > 0) print "E s"
	else if (refused) print "E c"
	else print "D " red
}
