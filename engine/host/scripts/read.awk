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
	if (ns != want || nr != want) { print "X files changed while reading them"; exit }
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
function cat(file, most,   line, rc, size) {
	pem = 0; drop = -1; pend = 0; quo = ""; red = work = refused = size = 0
	while ((rc = (getline line < file)) > 0) {
		size += length(line) + 1
		if (size > most + 1) break
		redact(line)
	}
	close(file)
	if (rc < 0) print "E u"
	else if (rc > 0) print "E s"
	else if (refused) print "E c"
	else print "D " red
}
