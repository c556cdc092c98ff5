package stage

import (
	"slices"
	"strings"
)

// WithoutFinds returns a filled stage for display, without the conditions on matches. Use it if no filter or detector
// checks the stage's requests, because those conditions then say nothing. A gate that has no others becomes "".
func (x *Stage) WithoutFinds() Stage {
	shown := *x
	shown.Pass = omitFinds(x.Pass, Pass)
	shown.Breach = omitFinds(x.Breach, Breach)
	return shown
}

func omitFinds(text string, role Role) string {
	gate, err := Compile(text, role)
	if err != nil || !slices.Contains(gate.Reads(), Finds) {
		return text
	}
	var kept []string
	for i := range gate.terms {
		t := &gate.terms[i]
		switch {
		case t.isAboutFinds():
		case role == Pass && strings.Contains(t.text, "||"):
			kept = append(kept, "("+t.text+")")
		default:
			kept = append(kept, t.text)
		}
	}
	return strings.Join(kept, []string{Pass: " && ", Breach: " || "}[role])
}

// isAboutFinds reports whether the term only tests the number or the rate of matches.
func (t *term) isAboutFinds() bool {
	readsOther := slices.ContainsFunc(t.reads, func(name string) bool { return name != Finds && name != Served })
	return slices.Contains(t.reads, Finds) && !readsOther
}

// IsAboutFinds reports whether the condition only tests the number or the rate of matches.
func (r *Reading) IsAboutFinds() bool {
	return r.Text != "" && omitFinds(r.Text, Pass) == ""
}
