package foreign

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"gopkg.in/yaml.v3"
)

// stream reads a large output of ansible-inventory --list, which repeats all variables of the
// groups for every host. It holds one host or group at a time, and keeps only what can matter.
// Errors name the host or group instead of a line.
type stream struct {
	*ansible
	json     *json.Decoder
	rest     *io.LimitedReader // of the present host or group
	hostVars map[string]vars
	values   map[string]schema.Value // by name and text, as most hosts have the same
}

// isLargeList reports whether a text begins like an output of ansible-inventory --list, and is too
// large to be read as a document.
func isLargeList(head []byte) bool {
	if len(head) <= schema.MaxDocument && bytes.Count(head, []byte("\n"))+bytes.Count(head, []byte(",")) < schema.MaxValues/4 {
		return false
	}
	text, _ := io.ReadAll(decoded(bytes.NewReader(head))) // it cannot fail in memory
	return bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) && bytes.Contains(text, []byte(`"_meta"`))
}

func decoded(from io.Reader) io.Reader {
	return transform.NewReader(from, unicode.BOMOverride(transform.Nop))
}

func readStream(r *reader, from io.Reader) (*schema.Inventory, error) {
	s := &stream{ansible: newAnsible(r), rest: &io.LimitedReader{R: decoded(from), N: schema.MaxDocument}, hostVars: map[string]vars{}, values: map[string]schema.Value{}}
	s.json = json.NewDecoder(s.rest)
	err := s.object(func(name string) error {
		if name != "_meta" {
			return s.group(name)
		}
		return s.object(func(key string) error {
			if key != "hostvars" {
				return s.json.Decode(new(json.RawMessage))
			}
			return s.object(s.host)
		})
	})
	switch {
	case !s.Empty():
		return nil, s.Err()
	case s.rest.N == 0:
		return nil, fmt.Errorf("%s: a single host or group has more than %d MiB", r.name, schema.MaxDocument>>20)
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%s: the JSON is cut off", r.name)
	case err != nil:
		return nil, fmt.Errorf("%s: after byte %d: %w", r.name, s.json.InputOffset(), err)
	case s.json.More():
		return nil, display.Errorf("%s: more text follows the JSON; give each inventory its own -i", r.name)
	}
	for name, m := range s.hosts {
		maps.Copy(m.vars, s.hostVars[name])
	}
	return s.finish()
}

var errLongList = display.Errorf("the limit for the output of ansible-inventory is %d MiB; add --export to that command, which prints the variables of a group only once", maxList>>20)

// object calls member for each key of the next object. member reads the value.
func (s *stream) object(member func(key string) error) error {
	if open, err := s.json.Token(); err != nil {
		return err
	} else if open != json.Delim('{') {
		return errors.New("want an object")
	}
	for s.json.More() {
		if s.rest.N = schema.MaxDocument; s.json.InputOffset() > maxList {
			return errLongList
		}
		token, err := s.json.Token()
		if err != nil {
			return err
		}
		key, _ := token.(string)
		if !s.spend(2 + len(key)/32) {
			return errExpensive
		}
		if err := member(key); err != nil {
			return err
		}
	}
	_, err := s.json.Token()
	return err
}

func (s *stream) group(name string) error {
	var raw json.RawMessage
	if err := s.json.Decode(&raw); err != nil {
		return err
	}
	v, err := s.parse(raw, "group "+name)
	if err == nil {
		s.listedGroup(pair{name, v.Pos(), v})
	}
	return err
}

var identifier = lazy.Regexp(`\w+`)

// host keeps the settings of a host, and the variables that their templates mention. Of a host with
// few variables it keeps all: with --export, the templates are in the groups.
func (s *stream) host(name string) error {
	var all map[string]json.RawMessage
	if err := s.json.Decode(&all); err != nil {
		return err
	}
	const few = 20
	kept := vars{}
	wanted := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(key string) bool { return len(all) > few && !isSetting(key) })
	for i := 0; i < len(wanted); i++ { // those that are mentioned are appended
		key := wanted[i]
		raw, ok := all[key]
		if delete(all, key); !ok {
			continue
		}
		id := key + "=" + string(raw)
		if _, known := s.values[id]; !known {
			v, err := s.parse(raw, "host "+name)
			if err != nil {
				return err
			}
			s.values[id] = v
		}
		if kept[key] = s.values[id]; !s.spend(1 + len(key)/32) {
			return errExpensive
		}
		if bytes.Contains(raw, []byte("{{")) {
			wanted = append(wanted, identifier().FindAllString(string(raw), -1)...)
		}
	}
	for key := range all {
		if !s.dropped[key] && s.spend(1+len(key)/32) {
			s.dropped[key] = true
		}
	}
	if s.hostVars[name] = kept; len(s.hostVars) > maxRange {
		return fmt.Errorf("the inventory has more than %d hosts", maxRange)
	}
	return nil
}

func (s *stream) parse(raw []byte, of string) (schema.Value, error) {
	if !s.spend(4 + (len(raw)+len(of))/32 + 2*(bytes.Count(raw, []byte(","))+bytes.Count(raw, []byte("["))+bytes.Count(raw, []byte(":")))) {
		return schema.Value{}, errExpensive
	}
	v := schema.Value{Node: quoted(""), Source: &schema.Source{Name: s.name + ", " + of, Flag: true}}
	if raw[0] == '"' {
		return v, json.Unmarshal(raw, &v.Node.Value)
	}
	err := yaml.Unmarshal(raw, v.Node)
	return resolve(v), err
}
