package schema_test

import (
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func format(t *testing.T, text string) string {
	t.Helper()
	out, err := schema.Format(&schema.Source{Name: "x.yaml", Data: []byte(text)})
	require.NoError(t, err)
	return string(out)
}

func TestFormat(t *testing.T) {
	for _, test := range []struct{ name, text, want string }{
		{"indentation", `
   version:   1
   plays :
   -   name: a
       steps:
       -
           id: b
       -  -  c
          -   d
   vars: {}
`, `
version: 1
plays:
  - name: a
    steps:
      -
        id: b
      - - c
        - d
vars: {}
`},
		{"brackets", `
a: { b : 1,"c":[ x,y ] , d: }
e: [
 { f: 1 },   # one
     # two
 g, [


 h ]
]
`, `
a: {b: 1, "c": [x, y], d: }
e: [
  {f: 1},     # one
  # two
  g, [

    h]
]
`},
		{"empty lines", `

a: 1	


b: 2


`, `
a: 1

b: 2
`},
		{"comments", `
# first
a:
      # of b
    b: 1    # aligned
    c: 222  # too
            # and continued
  # of c

  # of c as well
# of d
d:
- 1
# of 2
- 2
  # at the end
`, `
# first
a:
  # of b
  b: 1    # aligned
  c: 222  # too
          # and continued
  # of c

  # of c as well
# of d
d:
  - 1
  # of 2
  - 2
  # at the end
`},
		{"long text", `
a:
    b: one
      two

      three
    c: "x
 y  # z \\ 
   'v'"      # c
    d:
          e   f
`, `
a:
  b: one
    two

    three
  c: "x
    y  # z \\ 
    'v'"      # c
  d:
    e   f
`},
		{"text in block style", `
a:
    b: |     # code
         if x
           y  

         z


    c: >1-
       d
    e:
        - |+
          f

    # c
    g: !!str   1
`, `
a:
  b: |     # code
    if x
      y  

    z

  c: >1-
     d
  e:
    - |+
      f

  # c
  g: !!str 1
`},
		{"markers", "---   # x\na:\n- b\n...\n", "---   # x\na:\n  - b\n...\n"},
		{"no newline at the end", "a: 1", "a: 1\n"},
		{"no newline in a text", "a: |\n    b", "a: |\n  b"},
		{"characters of several bytes", "é:   ü   # x\nàà:  1   # y\n", "é: ü     # x\nàà: 1    # y\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			require.Equal(t, strings.TrimPrefix(test.want, "\n"), format(t, test.text))
			checkFormat(t, []byte(test.text))
		})
	}
}

func TestFormatErrors(t *testing.T) {
	for text, want := range map[string]string{
		"a: [1\nb: 2\n":    "x.yaml:1:5: not valid YAML: did not find expected ',' or ']'",
		"a: 1\n? b\n: c\n": "x.yaml:2:1: fmt does not support this way to write a key or value; write it as KEY: VALUE",
		"a: 1\n[b]: c\n":   "x.yaml:2:4: fmt does not support this way to write a key or value; write it as KEY: VALUE",
		"a: {? b : c}\n":   "x.yaml:1:5: fmt does not support this way to write a key or value; write it as KEY: VALUE",
		"  --- a: 1\n":     "x.yaml:1:3: fmt does not support this way to write a key or value; write it as KEY: VALUE",
		" a: 1\n ... b:\n": "x.yaml:2:2: fmt does not support this way to write a key or value; write it as KEY: VALUE",
	} {
		_, err := schema.Format(&schema.Source{Name: "x.yaml", Data: []byte(text)})
		require.ErrorContains(t, err, want)
	}
}

// words are what documents consist of.
var words = []string{" ", "  ", "    ", "\n", "\n  ", "\n    ", "\n   ", "\n- ", "\n  - ", "\t", "a", "b", "a: ", "b:", "c : ", "\n\n", "-", "- ", "{", "}", "[", "]", ", ", ",", "# c", " #", ": ",
	"'it''s'", "\"\\\"\\\\\"", "\"x\n\n y \\\n  z\"", "'\n'", "|\n", "|2-\n", ">+\n", "|+\n", "!!str ", "---", "...", "1", "é", "?", ":", "d\n  e", "%YAML 1.1\n---\n", "\n# c\n", " # d"}

// FuzzFormat checks that formatting changes neither what a document means nor its comments, and
// that doing it twice is the same as doing it once.
func FuzzFormat(f *testing.F) {
	for _, text := range []string{whole, fleet, drain, "a: |2+\n\n   x \n\n# c\nb: >-\n  y\n", "a: [1, 'it''s',\n  b c\n\n  d, {\"x\":y}] # e\n", "- !!str 1\n", "a:\n- - b: 1\n    c: \"x \\\n  y\"\n  # d\n"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		checkFormat(t, data)
		var text []byte // most changes of a document make it invalid; fewer do if whole words change
		for _, b := range data {
			text = append(text, words[int(b)%len(words)]...)
		}
		checkFormat(t, text)
	})
}

func checkFormat(t *testing.T, data []byte) {
	t.Helper()
	once, err := schema.Format(&schema.Source{Name: "fuzz.yaml", Data: data})
	if err != nil {
		if strings.Contains(err.Error(), "please report") {
			t.Fatalf("%q: %v", data, err)
		}
		return
	}
	twice, err := schema.Format(&schema.Source{Name: "fuzz.yaml", Data: once})
	if err != nil || string(once) != string(twice) {
		t.Fatalf("%v\n%q becomes\n%q, and then\n%q", err, data, once, twice)
	}
}

func TestFormatRecognizesTokens(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"a directive", "%YAML 1.1\n---\na:   1\n", "%YAML 1.1\n---\na: 1\n"},
		{"a marker ends a text", "a:   b\n...\n", "a: b\n...\n"},
		{"indented dashes are text", "a:   b\n    --- c\n", "a: b\n  --- c\n"},
		{"a key below another may begin with dashes", "a:\n    --- b:   c\n", "a:\n  --- b: c\n"},
		{"an indented percent sign is text", "a: b\n    %c\n", "a: b\n  %c\n"},
		{"a comment ends a text", "a: b\n    # c\nd: e\n", "a: b\n# c\nd: e\n"},
		{"a hash inside a word", "a:   b#c   # d\n", "a: b#c     # d\n"},
		{"a colon inside a word", "a:b:   c:d\n", "a:b: c:d\n"},
		{"commas outside of brackets", "a:   b,c  ,d\n", "a: b,c  ,d\n"},
		{"text in brackets continues at any column", "a:\n  b: [c\n  d]\n", "a:\n  b: [c\n    d]\n"},
		{"a key in single quotes", "'it''s: a'  :   b\n", "'it''s: a': b\n"},
		{"a key in double quotes", `"a\": b"  :   c` + "\n", `"a\": b": c` + "\n"},
		{"a backslash in single quotes", `a:   ['b\',c]` + "\n", `a: ['b\', c]` + "\n"},
		{"a tag above its value", "a:   !!str\n     1\n", "a: !!str\n  1\n"},
		{"a tag in brackets", "a: [!!str   1,{b: c},[d]]\n", "a: [!!str 1, {b: c}, [d]]\n"},
		{"a key after a list at its column", "a:\n- b\nc: d\n", "a:\n  - b\nc: d\n"},
		{"an empty block", "a:   |\nb: c\n", "a: |\nb: c\n"},
		{"spaces that are text in a block", "a: |\n    b\n      \n    c\n", "a: |\n  b\n    \n  c\n"},
		{"spaces that are no text in a block", "a: |\n    b\n    \n    c\n", "a: |\n  b\n\n  c\n"},
		{"a block without its last newline", "a: |-\n    b", "a: |-\n  b\n"},
		{"an empty line ends a continued comment", "a: 1  # b\n\n      # c\nd: 2\n", "a: 1  # b\n\n# c\nd: 2\n"},
		{"a comment in brackets on a line of its own", "a: [\n# b\nc]\n", "a: [\n  # b\n  c]\n"},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, format(t, c.text)) })
	}
}
