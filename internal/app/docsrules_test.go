package app

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var generatedComment = regexp.MustCompile(`\A(#.*\n+)?<!--.*\bgenerated\b.*-->`)

// isGenerated reports whether a page begins with the comment that make docs writes.
func isGenerated(text string) bool { return generatedComment.MatchString(text) }

func TestDocs_IndexLinksEveryPage(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	for page := range pages {
		if name, ok := strings.CutPrefix(page, "docs/"); ok && name != "README.md" && !strings.Contains(pages["docs/README.md"], "]("+name+")") {
			t.Errorf("docs/README.md does not link to %s", name)
		}
	}
}

// retiredPhrases leaves out words such as "order" and "call", which still have ordinary uses.
var retiredPhrases = []string{
	"in force", "would reach", "reaches these", "what it reaches", "needs a person", "waits for you", "what answers",
	"in its place", "for good", "the newest first", "after-action review", "regression case", "caller key", "way back",
	"give access back", "stop-gap", "stand-in", "custody case", "incident's commander", "review date", "organisation",
}

func TestDocs_UseCurrentVocabulary(t *testing.T) {
	t.Parallel()
	pages := manual(t)
	patterns := []string{`\./bin/andon`, `\bandon show\b`, `(?i:\b(` + strings.Join(retiredPhrases, "|") + `)s?\b)`}
	retired := regexp.MustCompile(strings.Join(patterns, "|"))
	for page, text := range pages {
		if page == "docs/glossary.md" {
			continue
		}
		for _, match := range retired.FindAllString(strings.Join(strings.Fields(text), " ")+" ", -1) {
			t.Errorf("%s: %q is retired; see docs/glossary.md", page, match)
		}
	}
}

func TestDocs_PathsInCodeExist(t *testing.T) {
	t.Parallel()
	docsPath := regexp.MustCompile(`(?:[^\w/]|\.\./)(docs/[\w/-]+\.[a-z]+)`) // not within a URL
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root && (d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return filepath.SkipDir
		case d.IsDir() || filepath.Ext(name) != ".go":
			return nil
		}
		source, err := os.ReadFile(name)
		for line := range strings.Lines(string(source)) {
			if !strings.Contains(line, "docs/") {
				continue
			}
			for _, m := range docsPath.FindAllStringSubmatch(line, -1) {
				if _, err := os.Stat(filepath.Join(root, m[1])); err != nil {
					t.Errorf("%s names %s, which does not exist", name, m[1])
				}
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
