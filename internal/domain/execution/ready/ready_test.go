package ready

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/detect"
)

func newFilter(t *testing.T, names ...string) *correction.Filter {
	t.Helper()
	params := correction.Params{Filter: &correction.Filter{}}
	if err := Use(&params, names); err != nil {
		t.Fatal(err)
	}
	return Expand(&params)
}

// compile returns a function that finds the first match in a text, as a gateway does.
func compile(t *testing.T, regexps []string) func(text string) (match string) {
	t.Helper()
	set, err := detect.Compile(detect.Spec{Regexps: regexps, Fold: true})
	if err != nil {
		t.Fatal(err)
	}
	sc := set.Scanner()
	return func(text string) string {
		sc.Reset(set)
		m, found := sc.Write([]byte(text))
		if !found {
			m, _ = sc.End()
		}
		return text[m.Start:m.End]
	}
}

func splitCommands(list string) (commands []string) {
	for line := range strings.SplitSeq(strings.TrimSpace(list), "\n") {
		commands = append(commands, strings.ReplaceAll(line, "⏎", "\n"))
	}
	return commands
}

// The oldest gateways match the JSON of all arguments, with its escapes decoded.
func TestSets_MatchAccidents(t *testing.T) {
	t.Parallel()
	for _, name := range Names {
		find := compile(t, newFilter(t, name).Regexps)
		for _, command := range splitCommands(accidents[name]) {
			for _, text := range []string{command, `{"command":"` + command + `"}`, `{"command": "` + command + `", "description": "Shows where it is"}`} {
				if find(text) == "" {
					t.Errorf("the set %s does not match %s", name, strconv.Quote(text))
				}
			}
		}
	}
}

func TestSets_PassEverydayCommands(t *testing.T) {
	t.Parallel()
	find := compile(t, newFilter(t, Names...).Regexps)
	for _, command := range splitCommands(everyday) {
		if match := find(command); match != "" {
			t.Errorf("%q matches in %q", match, command)
		}
	}
}

func TestSets_FitTheLimitsOfEveryRelease(t *testing.T) {
	t.Parallel()
	regexps := newFilter(t, Names...).Regexps
	for _, expression := range regexps {
		if len(expression) > correction.MaxRegexpBytes {
			t.Errorf("an expression has %d bytes: %s", len(expression), expression)
		}
	}
	// An operator's own expressions, of 10,000 instructions here, still have room.
	compile(t, append(regexps, slices.Repeat([]string{`a{1000}`}, 10)...))
}

func TestLabel_NamesTheSetsOfStoredFilters(t *testing.T) {
	t.Parallel()
	current := newFilter(t, Names...)
	if labels, others := Label(&correction.Params{Filter: current, Ready: Names}); !slices.Equal(labels, Names) || len(others) > 0 {
		t.Errorf("a new filter has %q and %q", labels, others)
	}
	released := listReleasedSets()
	stored := &correction.Filter{In: current.In, Arguments: []string{"command"}, Regexps: slices.Concat(released["sql"], []string{"own"}, released["git"])}
	labels, others := Label(&correction.Params{Filter: stored})
	if !slices.Equal(labels, []string{"sql (older version)", "git (older version)"}) || !slices.Equal(others, []string{"own"}) {
		t.Errorf("a stored filter has %q and %q", labels, others)
	}
	if names, _ := Split(&correction.Params{Filter: stored}); names != nil {
		t.Errorf("--ready %s would not create the stored filter", names)
	}
}

func TestManual_ListsWhatEachSetMatches(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/reference/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, set := range Sets {
		for _, matches := range set.Matches {
			if !strings.Contains(string(page), matches) {
				t.Errorf("the reference does not say that %s matches %s", set.Name, matches)
			}
		}
	}
}
