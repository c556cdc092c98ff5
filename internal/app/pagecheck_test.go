//go:build slow

package app

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/golden"
	manualtext "andon/test/manual"
)

// repeatableCommand matches commands that change nothing, and so can be repeated until the gateway has reported.
var repeatableCommand = regexp.MustCompile(`^andon (status$|changes|explain |requests( |$)|agents|approvals held$|[\w ]+ (show|list|check)\b|.* --preview)`)

// forecastFigures matches the figures in the preview of a restoration that depend on how fast a test sends requests.
const forecastFigures = `applies to \d+ of \d+ recent requests \([\d.]+%\)|\d[sm] \d+ \d+$|expect about \d+ requests?`

// settleTime is how long a repeatable command's output must stay the same before -update writes it to a page. Checks
// do not depend on it, because they wait for the output that the page shows.
const settleTime = 5 * time.Second

// pageCheck compares the examples of one page with the program. If one differs under -update, it rewrites them all,
// so that the times and IDs on the page come from one run.
type pageCheck struct {
	manualtext.Comparison
	t    *testing.T
	text string
	// present replaces what is special about the test's installation with what the page has, such as a port.
	present    func(output string) string
	rewritten  map[manualtext.Example]string
	isOutdated bool
}

func openPageCheck(t *testing.T, page string) *pageCheck {
	p := &pageCheck{t: t, text: manual(t)[page], present: strings.Clone, rewritten: map[manualtext.Example]string{}}
	t.Cleanup(func() {
		if !p.isOutdated {
			return
		}
		err := os.WriteFile(filepath.Join(root, page), []byte(manualtext.ReplaceOutputs(p.text, p.rewritten)), 0o644)
		if err != nil {
			t.Error(err)
		}
	})
	return p
}

// runExample types the command of an example, compares its output with the page, and returns the output.
func (p *pageCheck) runExample(shell *readerShell, command string, example manualtext.Example) (output string) {
	p.t.Helper()
	isRepeatable := repeatableCommand.MatchString(command) && !strings.Contains(command, "--make-list")
	changedAt := time.Now()
	retryUntil(p.t, func() bool {
		previous := output
		output = shell.runAsReader(command)
		if p.Mask(output) != p.Mask(previous) {
			changedAt = time.Now()
		}
		if golden.Updating() && time.Since(changedAt) > settleTime {
			return true
		}
		return !isRepeatable || p.Matches(example.Output, p.present(output))
	})
	p.compareOutput(example, p.present(output))
	return output
}

func (p *pageCheck) compareOutput(example manualtext.Example, output string) {
	p.t.Helper()
	matches := p.Matches(example.Output, output)
	difference := fmt.Sprintf("$ %s\n%s\nThe page shows:\n%s", example.Command, output, example.Output)
	if !golden.Updating() || p.t.Failed() { // After a failure, nothing waits for output to settle.
		if !matches {
			p.t.Errorf("%s\nIf the change is intended, run make screenshots.", difference)
		}
		return
	}
	text, err := p.Rewrite(example.Output, output)
	switch {
	case err == nil:
		p.rewritten[example] = text
		p.isOutdated = p.isOutdated || !matches
	case !matches:
		p.failLater("%s\nCannot update this example: %v", difference, err)
	}
}

// failLater fails the test when it ends, so that the remaining examples are still checked and updated.
func (p *pageCheck) failLater(format string, args ...any) {
	p.t.Cleanup(func() { p.t.Errorf(format, args...) })
}
