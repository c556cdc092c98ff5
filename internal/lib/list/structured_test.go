package list

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestLoad_FilesThatToolsWrite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ dimension, column, text, want string }{
		"JSON array":           {"users", "", "[\n  \"u-1\",\n  \"u-2\"\n]\n", "u-1|u-2"},
		"JSON on one line":     {"users", "", `["a, b","c # d","\u00e9"]`, "a, b|c # d|é"},
		"JSON in a fence":      {"users", "", "```json\n// banned\n[\"u-1\"]\n```\n", "u-1"},
		"YAML in a fence":      {"users", "", "```yaml\n- u-1\n```\n", "u-1"},
		"JSON numbers":         {"users", "", "[12345678901234567890, 7]", "12345678901234567890|7"},
		"JSON objects":         {"users", "", `[{"n":1,"user_id":"u-1"},{"user_id":"u-2"}]`, "u-1|u-2"},
		"JSON member by name":  {"users", "who", `[{"who":"u-1"},{"who":"u-2"}]`, "u-1|u-2"},
		"YAML":                 {"users", "", "# banned, since May\n---\nusers:\n  - u-1 # spam\n  - \"a # b\" # c\n  - 'O''Hara'\n", "u-1|a # b|O'Hara"},
		"Markdown":             {"users", "", "* u-1\r\n* u-2\r\n", "u-1|u-2"},
		"inline comments":      {"users", "", "u-1 # scraping, twice\nu-2\t# ticket 81\n# one, two\nu-3 #\n", "u-1|u-2|u-3"},
		"comments and header":  {"users", "", "user_id\nu-1 # scraping\nu-2\n", "u-1|u-2"},
		"one commented entry":  {"users", "", "u-1 # for scraping\n", "u-1"},
		"names with # and -":   {"users", "", "-ann\nbob#1234\nteam #1\n- eve\nC#\n", "-ann|bob#1234|team #1|- eve|C#"},
		"a dash in one name":   {"users", "", "- ann\nbob\n", "- ann|bob"},
		"comments above a CSV": {"users", "", "# Made on May 1, 2027\n#\nnote,user\nx,u-1\n", "u-1"},
		"a column called #":    {"users", "", "#\tuser\n1\tu-1\n", "u-1"},
		"feed by column":       {"ips", "1", "# a feed\n#\n# IP\tlists\n#\n192.0.2.7\t9\n#\n# a\tb\n198.51.100.23\t4\n", "192.0.2.7|198.51.100.23"},
		"feed by its header":   {"ips", "", "####\n# \"seen\",\"ip\"\n\"May\",\"192.0.2.7\"\n# END 1 entries\n", "192.0.2.7"},
		"feed without header":  {"ips", "2", "#Updated May 1, 2027\n9,192.0.2.7\n", "192.0.2.7"},
		"feed with semicolons": {"ips", "", "; A list, by acme\n192.0.2.0/24 ; SBL1\n198.51.100.1#x\n", "192.0.2.0/24|198.51.100.1"},
	} {
		s, r, err := Load(c.dimension, strings.NewReader(c.text), Options{Strict: true, Column: c.column})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		want := strings.Split(c.want, "|")
		for _, entry := range want {
			if listed, _ := s.Lists(entry); !listed || r.Entries != len(want) {
				t.Errorf("%s: %q is listed: %v, among %d entries", name, entry, listed, r.Entries)
			}
		}
	}
}

func TestLoad_BrokenFilesNameTheLine(t *testing.T) {
	t.Parallel()
	for text, line := range map[string]int{
		"[\n\"u-1\",\n\"u-2\"\n\"u-3\"]":                4,
		"[\"u-1\",\n":                                   2,
		"[\"u-1\"]\n[\"u-2\"]":                          2,
		"[\"u-1\",\nnull]":                              2,
		`[{"id":1,"customer":"u-1"}]`:                   1,
		"a:\n- u-1\nb:\n- u-2\n":                        3,
		"- id: u-1\n- id: u-2\n":                        1,
		"# a\n# b\nu-1,x\nu-2,y\n":                      3,
		`["u-1","` + strings.Repeat("x", 2*bufferBytes): 0,
	} {
		_, _, err := Load("users", strings.NewReader(text), Options{Strict: true})
		if at, ok := errors.AsType[*LineError](err); err == nil || line > 0 && (!ok || at.Line != line) {
			t.Errorf("%.40q: %v, want line %d", text, err, line)
		}
	}
}

func TestLoad_LongJSONArray(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&text, "\"u-%d\",\n", i)
	}
	_, r, err := Load("users", strings.NewReader("["+text.String()+`"- last"]`), Options{})
	if err != nil || r.Entries != 20_001 || fmt.Sprint(r.Markup.Lines) != "[20001]" {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestLoad_ReportsTextAroundNames(t *testing.T) {
	t.Parallel()
	const text = "u-1\nu-2 # spam\nu-3 #spam\n1. u-4\n'u-5'\nu-6 // spam\n- u-7\n-u-8\nu#9\n"
	_, r, err := Load("users", strings.NewReader(text), Options{})
	if err != nil || fmt.Sprint(r.Inline.Lines, r.Markup.Lines) != "[2] [3 4 5 6 7]" || r.InlineFirst != "u-2 # spam" {
		t.Errorf("%+v, %v", r, err)
	}
	s, r, err := Load("users", strings.NewReader("- a # b\n"), Options{Lines: true})
	if err != nil || !s.Has("- a # b") || r.Inline.Count+r.Markup.Count > 0 {
		t.Errorf("whole lines: %+v, %v", r, err)
	}
}
