package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

func TestManualCoversEveryCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runWith(t, term.Env{Args: []string{"config", "manual", dir}}).want(t, 0)
	page, err := os.ReadFile(filepath.Join(dir, "man/man1/andon-serve.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{".TH ANDON\\-SERVE 1 \"", `\fB\-\-control\-listen string\fR`, `\fB\-o, \-\-output string\fR`, ".BR andon (1)"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page of andon serve lacks %q:\n%s", want, page)
		}
	}
	for _, name := range []string{"bash-completion/completions/andon", "zsh/site-functions/_andon", "fish/vendor_completions.d/andon.fish"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
	pages, err := filepath.Glob(filepath.Join(dir, "man/man1/*.1"))
	if err != nil || len(pages) < 100 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	for _, name := range pages {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, ref := range regexp.MustCompile(`(?m)^\.BR (\S+) \(1\)`).FindAllSubmatch(page, -1) {
			if _, err := os.Stat(filepath.Join(dir, "man/man1", strings.ReplaceAll(string(ref[1]), `\`, "")+".1")); err != nil {
				t.Errorf("%s refers to a page that does not exist: %v", name, err)
			}
		}
		for line := range strings.Lines(string(page)) {
			if !regexp.MustCompile(`^(\.(TH|ad|nh|SH|TP|BR|PP|nf|fi|br)\b|[^.'])|^\n`).MatchString(line) {
				t.Errorf("%s: the formatter would take this line for a request: %s", name, line)
			}
			if regexp.MustCompile(`[^\x00-\x7f]`).MatchString(line) {
				t.Errorf("%s: a character without a place in cli/manual.go's escapes: %s", name, line)
			}
		}
	}
}
