package integration

import (
	"fmt"
	"slices"
	"strings"
)

// responseComparison compares the responses of two releases.
type responseComparison struct {
	ignored     []string // a path, or the end of a path from a dot on; with "+", a list that may gain items at its end
	same        int
	differences []string
}

// newResponseComparison reads from changes.txt which values of a release may differ today.
func newResponseComparison(changes []byte, release string) *responseComparison {
	c := &responseComparison{}
	for line := range strings.Lines(string(changes)) {
		releases, paths, _ := strings.Cut(line, ":")
		if releases == "all" || slices.Contains(strings.Fields(releases), release) && line[0] != '#' {
			c.ignored = append(c.ignored, strings.Fields(paths)...)
		}
	}
	return c
}

// compare records the values of was that are missing or different in is. Objects may gain members. A text
// with a space is a sentence, which may be reworded but must not disappear.
func (c *responseComparison) compare(path string, was, is any) {
	if slices.ContainsFunc(c.ignored, func(end string) bool { return strings.HasSuffix(path, end) }) {
		return
	}
	switch was := was.(type) {
	case map[string]any:
		if is, ok := is.(map[string]any); ok {
			for name := range was {
				c.compare(path+"."+name, was[name], is[name])
			}
			return
		}
	case []any:
		mayGrow := slices.Contains(c.ignored, path+"+")
		if is, ok := is.([]any); ok && (len(is) == len(was) || mayGrow && len(is) > len(was)) {
			for i := range was {
				c.compare(path, was[i], is[i])
			}
			return
		}
	default:
		sentence, _ := was.(string)
		reworded, _ := is.(string)
		if was == is || strings.Contains(sentence, " ") && reworded != "" {
			c.same++
			return
		}
	}
	c.differences = append(c.differences, fmt.Sprintf("%s was %.200s, and is %.200s", path, fmt.Sprint(was), fmt.Sprint(is)))
}
