package display

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestText(t *testing.T) {
	const from = "a\tb\nc\x1b[31m\r\u202e\u009b\ufeffü"
	require.Equal(t, "a\tb\nc?[31m????ü", Text(from))
	require.Equal(t, "a b c?[31m????ü", Line(from))
}

func TestShort(t *testing.T) {
	require.Equal(t, "größe", Short("größe", 5))
	require.Equal(t, "grö...", Short("größere", 6))
	require.Equal(t, "...", Short("abcd", 2))
}

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                              "0s",
		119*time.Second + 999:          "119s",
		2*time.Minute + 59*time.Second: "2m",
		time.Hour:                      "1h",
		90*time.Minute + time.Second:   "1h30m",
		47*time.Hour + time.Minute:     "47h1m",
		48 * time.Hour:                 "2d",
		-30 * time.Hour:                "-30h",
		-72 * time.Hour:                "-3d",
	} {
		require.Equal(t, want, Duration(d))
	}
}

func TestFix(t *testing.T) {
	require.Equal(t, "rm a b && systemctl restart kubelet", Fix("rm a b && systemctl restart kubelet", 10, 2))
	require.Equal(t, "replace it with\n  'cp -- a b'; or\n  add the user", Fix("replace it with 'cp -- a b'; or add the user", 17, 2))
}

func TestLabeled(t *testing.T) {
	require.Equal(t, "next: certbook run", Labeled("next:", "certbook run", 18))
	require.Equal(t, "next:\n  certbook run", Labeled("next:", "certbook run", 17))
	require.Equal(t, "next: certbook run", Labeled("next:", "certbook run", 0))
}

func TestWrap(t *testing.T) {
	const text = "one two three four"
	require.Equal(t, text, Wrap(text, 0, 2))
	require.Equal(t, text, Wrap(text, 20, 2), "it fits exactly")
	require.Equal(t, "one two three\n  four", Wrap(text, 19, 2))
	require.Equal(t, "one two\n  three\n  four", Wrap(text, 10, 2))
	require.Equal(t, "a\n/etc/kubernetes/pki\nb", Wrap("a /etc/kubernetes/pki b", 5, 0), "a word is never broken")
	require.Equal(t, "run\n'certbook plan',\nthen the host's\n('a b' too)", Wrap("run 'certbook plan', then the host's ('a b' too)", 15, 0), "nor a command")
	require.Equal(t, "größe x", Wrap("größe x", 7, 0), "characters are counted, not bytes")
}

func TestWrapGivesEachCommandOfAListALine(t *testing.T) {
	for _, width := range []int{0, 20} {
		require.Equal(t, "free etcd's space:\n  a=$(a very long command)\n  b \"$a\"", Wrap(`free etcd's space: 'a=$(a very long command) ; b "$a"'`, width, 2))
	}
	for _, text := range []string{`run: 'a; b'`, `run: 'echo "a ; b"'`, `run: 'a ; b', and wait`, `a ; b: 'c'`} {
		require.Equal(t, text, Wrap(text, 0, 2))
	}
}

func TestAllKindsOfSpacesAreSpaces(t *testing.T) {
	require.Equal(t, "a b c d e?f", Text("a\u00a0b\u3000c\u200cd\u202fe\u2028f"))
}

func TestWrapBreaksNoCommandAfterAColon(t *testing.T) {
	require.Equal(t, "undo them, then say\n  so:\n  certbook rollback R --done m1/a",
		Wrap("undo them, then say so: "+Command("certbook rollback R --done m1/a"), 22, 2))
	require.Equal(t, "m1: test it:\n  haproxy -c -f /etc/a: b.cfg", Wrap("m1: test it: "+Command("haproxy -c -f /etc/a: b.cfg"), 22, 2))
	withSudo := English.Completed(Message("%s: %s", "do it", Command("certbook run -i a b c d e")), "sudo certbook", nil)
	require.Equal(t, "do it:\n  sudo certbook run -i a b c d e", Wrap(withSudo, 22, 2))
	require.Equal(t, "m1: certbook is in a\n  user's text", Wrap("m1: certbook is in a user's text", 22, 2))
	require.Equal(t, "make room:\n  sudo rm -r /var/backups/old", Fix("make room: sudo rm -r /var/backups/old", 22, 2))
	require.Equal(t, "renew: kubeadm has\n  failed here", Wrap("renew: kubeadm has failed here", 22, 2))
}
