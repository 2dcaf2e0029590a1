package foreign

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/schema/display"
)

// sshLine contains the settings in the arguments of ssh. As for ssh, the first value of
// a setting applies.
type sshLine struct {
	host     string // the destination
	hostname string // its address, if an option defines one
	user     string
	port     string
	forward  string // of -W
	jump     []string
	identity []string
	known    []string
	timeout  string
	ignored  []string // settings without an effect
}

func (l *sshLine) set(to *string, value string) {
	if *to == "" {
		*to = value
	}
}

const (
	// sshSwitches are options without a value that affect neither the host nor the
	// user.
	sshSwitches = "46AaCKkMnNqTtvXxYy"
	sshValued   = "BbcDEeFIiJLlmOoPpQRSWw"
)

// sshHarmless are settings that affect neither the host, nor the user, nor which keys
// are trusted: Certbook always verifies host keys.
var sshHarmless = strings.Fields(`addkeystoagent batchmode canonicalizehostname checkhostip ciphers compression connectionattempts
	controlmaster controlpath controlpersist escapechar exitonforwardfailure forwardagent forwardx11 forwardx11trusted globalknownhostsfile
	gssapiauthentication gssapidelegatecredentials hashknownhosts hostkeyalgorithms identitiesonly ipqos kbdinteractiveauthentication kexalgorithms
	loglevel macs numberofpasswordprompts passwordauthentication preferredauthentications pubkeyacceptedalgorithms pubkeyacceptedkeytypes
	pubkeyauthentication rekeylimit requesttty sendenv serveralivecountmax serveraliveinterval stricthostkeychecking tcpkeepalive
	updatehostkeys verifyhostkeydns visualhostkey`)

// read parses the arguments of ssh. whole is set if they include the destination.
func (l *sshLine) read(words []word, hasDestination bool) error {
	for i := 0; i < len(words); i++ {
		arg := words[i].text
		if arg == "" {
			continue
		}
		if arg[0] != '-' {
			if !hasDestination || l.host != "" {
				return fmt.Errorf("contains %q, which is not an option of ssh", arg)
			}
			l.destination(arg)
			continue
		}
		for j, letter := range arg[1:] {
			if strings.ContainsRune(sshSwitches, letter) {
				continue
			}
			value := arg[1+j+1:]
			if value == "" && i+1 < len(words) {
				i++
				value = words[i].text
			}
			if !strings.ContainsRune(sshValued, letter) {
				return fmt.Errorf("contains the ssh option -%c, which Certbook does not support", letter)
			}
			if err := l.flag(letter, value); err != nil {
				return err
			}
			break
		}
	}
	return nil
}

// destination parses [ssh://][user@]host[:port]. Only the form with ssh:// may have a
// port.
func (l *sshLine) destination(arg string) {
	rest, isURL := strings.CutPrefix(arg, "ssh://")
	if i := strings.LastIndexByte(rest, '@'); i >= 0 {
		l.set(&l.user, rest[:i])
		rest = rest[i+1:]
	}
	if isURL {
		host, port := splitPort(strings.TrimSuffix(rest, "/"))
		l.set(&l.port, port)
		rest = host
	}
	l.host = rest
}

func (l *sshLine) flag(letter rune, value string) error {
	switch letter {
	case 'l':
		l.set(&l.user, value)
	case 'p':
		l.set(&l.port, value)
	case 'i':
		l.identity = append(l.identity, value)
	case 'J':
		return l.option("proxyjump", value)
	case 'W':
		l.forward = value
	case 'o':
		value = strings.TrimSpace(value)
		end := strings.IndexAny(value+"=", " =")
		return l.option(strings.ToLower(value[:end]), strings.TrimLeft(value[end:], " ="))
	case 'c', 'e', 'E', 'm', 'S': // ciphers, an escape character, a log, a socket
	default:
		return fmt.Errorf("contains the ssh option -%c, which Certbook does not support", letter)
	}
	return nil
}

// option evaluates one setting in the format of ssh_config.
func (l *sshLine) option(key, value string) error {
	if key != "proxycommand" {
		value = strings.Trim(value, `"`)
	}
	switch key {
	case "user":
		l.set(&l.user, value)
	case "port":
		l.set(&l.port, value)
	case "connecttimeout":
		l.set(&l.timeout, value)
	case "hostname":
		l.set(&l.hostname, value)
	case "identityfile":
		l.identity = append(l.identity, value)
	case "userknownhostsfile":
		if value != "/dev/null" && value != "none" && l.known == nil {
			l.known = strings.Fields(value)
		} else if !slices.Contains(l.ignored, key) {
			l.ignored = append(l.ignored, key)
		}
	case "proxyjump", "proxycommand":
		if l.jump != nil {
			return nil
		}
		if key == "proxyjump" || value == "none" {
			l.jump = strings.Split(value, ",")
			return nil
		}
		return l.proxy(value)
	default:
		if !slices.Contains(sshHarmless, key) {
			return fmt.Errorf("contains the ssh setting %s, which Certbook does not support", key)
		}
		l.ignored = append(l.ignored, key)
	}
	return nil
}

// proxy evaluates the only ProxyCommand that is equivalent to a jump host: ssh -W %h:%p
// HOST.
func (l *sshLine) proxy(command string) error {
	other := errors.New("contains a ProxyCommand other than 'ssh -W', which Certbook does not run; use ProxyJump")
	words, err := shlex(command, false)
	if len(words) > 0 && words[0].text == "exec" {
		words = words[1:]
	}
	if err != nil || strings.ContainsAny(command, "|;&<>$`") || len(words) == 0 || path.Base(words[0].text) != "ssh" {
		return other
	}
	var hop sshLine
	if err := hop.read(words[1:], true); err != nil {
		return fmt.Errorf("contains a ProxyCommand that %w", err)
	}
	if hop.hostname != "" {
		hop.host = hop.hostname
	}
	if hop.forward != "%h:%p" && hop.forward != "[%h]:%p" || hop.host == "" || strings.Contains(hop.host+hop.user+hop.port, "%") {
		return other
	}
	for _, key := range hop.identity {
		if !slices.Contains(l.identity, key) {
			if len(l.identity) == 0 {
				return display.Errorf("contains a ProxyCommand with the key %s, but the host has no key; set ansible_ssh_private_key_file as well", key)
			}
			l.identity = append(l.identity, key)
		}
	}
	if !slices.Equal(hop.jump, []string{"none"}) {
		l.jump = hop.jump
	}
	l.jump = append(l.jump, jumpTo(hop.user, hop.host, hop.port))
	return nil
}
