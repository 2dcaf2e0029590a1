# Finds private keys: keys.awk LARGEST-SIZE [NUMBER FILE]...
#
# Prints two lines for each: the number of its file, and the word pem or, from a kubeconfig in block,
# quoted, flow or JSON style, the value of client-key-data. Then it prints the line -, and all PEM
# private keys (pem.awk).
BEGIN {
	for (i = 2; i < ARGC; i += 2) look(ARGV[i], ARGV[i + 1], ARGV[1] + 0)
	printf "%s%s-\n%s", files, encoded, keys
	exit
}
function look(number, file, most,   s, size, list, data, more, n) {
	found = on = 0; key = ""
	while ((getline s < file) > 0) {
		size += length(s) + 1
		if (size > most) break
		pem(s)
		if (found) continue
		if (more && length(data) < 65536 && s ~ /^[ \t]*[A-Za-z0-9+\/]+=*[ \t\r]*$/) { gsub(/[ \t\r]/, "", s); data = data s; continue }
		if (data != "") list = list number "\n" data "\n"
		more = 0; data = ""
		while (n < 64 && match(s, /client-key-data["\047]?[ \t]*:[ \t]*/)) {
			n++
			s = substr(s, RSTART + RLENGTH)
			if (s ~ /^[|>]?[-+0-9]*[ \t\r]*$/) { more = 1; break }
			sub(/^["\047]/, "", s)
			if (match(s, /^[A-Za-z0-9+\/]+=*/)) list = list number "\n" substr(s, 1, RLENGTH) "\n"
		}
	}
	close(file)
	if (size > most) return # too large for a key
	if (data != "") list = list number "\n" data "\n"
	if (!found) encoded = encoded list
	else { files = files number "\npem\n"; keys = keys key }
}
