package app

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

const (
	handbookFolder   = "docs/handbook/"
	maxHandbookPages = 13
)

var numberedPage = regexp.MustCompile(`(?m)^\d+\. \[.*\]\((handbook/.*)\)$`)

func TestHandbook_IsReadInOrder(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	listed := numberedPage.FindAllStringSubmatch(pages["docs/README.md"], -1)
	count := 0
	for page := range pages {
		if strings.HasPrefix(page, handbookFolder) {
			count++
		}
	}
	if count == 0 || count > maxHandbookPages || count != len(listed) {
		t.Fatalf("the handbook has %d pages, and docs/README.md numbers %d. It may have %d.", count, len(listed), maxHandbookPages)
	}
	for i, next := range listed[1:] {
		page := "docs/" + listed[i][1]
		if name := path.Base(next[1]); !strings.HasSuffix(pages[page], "]("+name+")\n") {
			t.Errorf("%s must end with a link to %s", page, name)
		}
	}
}

var (
	glossaryTerm = regexp.MustCompile(`(?m)^- \*\*([^*:,]+)`)
	notProse     = regexp.MustCompile("(?s)```.*?```|`[^`]*`|\\]\\([^)]*\\)")
)

// ordinaryWords are in the glossary, but the handbook uses them in their usual sense.
var ordinaryWords = map[string]bool{"confirm": true, "exempt": true, "review": true, "roll back": true, "response": true}

func TestHandbook_UsesOnlyTheTermsOfItsFirstPage(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	terms := glossaryTerm.FindAllStringSubmatch(pages["docs/glossary.md"], -1)
	if len(terms) < 50 {
		t.Fatalf("found only %d terms in the glossary", len(terms))
	}
	for _, term := range terms {
		name := strings.ToLower(term[1])
		use := regexp.MustCompile(`(?i)\b` + name + `s?\b`)
		if ordinaryWords[name] || use.MatchString(pages[handbookFolder+"concepts.md"]) {
			continue
		}
		for page, text := range pages {
			if strings.HasPrefix(page, handbookFolder) && use.MatchString(notProse.ReplaceAllString(text, " ")) {
				t.Errorf("%s uses the term %q. Say it in other words, or explain it in concepts.md.", page, name)
			}
		}
	}
}
