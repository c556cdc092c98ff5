//go:build slow

package app

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/internal/lib/golden"
)

const (
	rehearsalPage   = "docs/guides/rehearse-a-withdrawal.md"
	unreleasedModel = "globex-4-preview"
)

// frontierSite is the installation that andon demo --rehearse sets up.
type frontierSite struct {
	*guideSite
	screen         string // the file with the rehearsal's output, which includes the emails
	webhooksURL    string
	requests       map[string]guideRequest // a request to globex-3, by organization
	approveNotices string                  // the command for that which Andon has suggested last
}

// beginFrontier starts a rehearsal, and joins it as its output says.
func beginFrontier(t *testing.T) *frontierSite {
	bin := findProgram(t)
	home := t.TempDir()
	f := &frontierSite{
		guideSite: &guideSite{t: t, shell: openShell(t, bin, home)},
		screen:    filepath.Join(home, "rehearsal.txt"),
		requests:  map[string]guideRequest{},
	}
	openShell(t, bin, home).run("TMPDIR=$HOME andon demo --rehearse >rehearsal.txt 2>&1 &")
	f.awaitOutput("cat rehearsal.txt", "Press Ctrl-C")
	instructions := f.mustRun("cat rehearsal.txt")
	find := func(pattern string) string { return regexp.MustCompile(pattern).FindStringSubmatch(instructions)[1] }
	f.gatewayURL = find(`Gateway +(\S+)`)
	f.webhooksURL = find(`Webhooks +(\S+)`)
	f.mustRun(find(`(?m)^ +(\. .*)`))
	f.dir = strings.TrimSpace(f.mustRun("pwd"))
	for line := range strings.Lines(f.mustRun("grep -v ^customer- keys.txt")) {
		org, key, _ := strings.Cut(strings.TrimSpace(line), " ")
		f.requests[org] = guideRequest{key: key, model: "globex-3"}
	}
	return f
}

var suggestedNotices = regexp.MustCompile(`andon notices approve( n-\d+)+`)

// evalProgress matches the line that an eval prints only if it takes more than 30 seconds.
var evalProgress = regexp.MustCompile(`(?m)^  .*: \d+ of \d+ runs, \d+ failed\n`)

// readOutput remembers the notices that an output asks to approve, and returns the output as the page shows it.
func (f *frontierSite) readOutput(output string) string {
	f.approveNotices = cmp.Or(suggestedNotices.FindString(output), f.approveNotices)
	output = strings.ReplaceAll(output, "| \n", "|\n") // The page has no trailing spaces.
	return evalProgress.ReplaceAllString(output, "")
}

// updateNoticeIDs makes the page's commands approve the notices that its recorded output suggests.
func (f *frontierSite) updateNoticeIDs() {
	file := filepath.Join(root, rehearsalPage)
	page, err := os.ReadFile(file)
	if err != nil {
		f.t.Fatal(err)
	}
	var updated []byte
	var suggested string
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "$ ") {
			line = suggestedNotices.ReplaceAllLiteralString(line, suggested)
		}
		suggested = cmp.Or(suggestedNotices.FindString(line), suggested)
		updated = append(updated, line...)
	}
	if err := os.WriteFile(file, updated, 0o644); err != nil {
		f.t.Error(err)
	}
}

// prepareCommand makes a command of the page run as the operator in its comment, with the IDs of this run's notices.
func (f *frontierSite) prepareCommand(command string) string {
	command, operator, _ := strings.Cut(command, "  # ")
	f.mustRun("become " + operator)
	if !suggestedNotices.MatchString(command) {
		return command
	}
	if operator == "approver-1" {
		f.expectAuthorityUntold()
	}
	return f.approveNotices
}

// expectServedBy checks which model answers an organization's request for globex-3.
func (f *frontierSite) expectServedBy(model string, orgs ...string) {
	f.t.Helper()
	for _, org := range orgs {
		response := f.expectStatus(http.StatusOK, f.requests[org])
		if !strings.Contains(response.body, `"model":"`+model+`"`) {
			f.t.Errorf("%s was not served by %s: %s", org, model, response.body)
		}
	}
}

// expectWithdrawn checks that nobody gets globex-3, and that a refusal names only the requested model.
// The distilled model is checked last, because a customer who requests it is owed another notice.
func (f *frontierSite) expectWithdrawn() {
	f.t.Helper()
	for org := range f.requests {
		f.expectServedBy("globex-2", org)
	}
	request := f.requests["globex"]
	request.model = unreleasedModel
	refusal := f.expectStatus(http.StatusServiceUnavailable, request)
	if strings.Contains(refusal.body, "globex-3") {
		f.t.Errorf("a refusal names a model that was not requested: %s", refusal.body)
	}
}

// expectOnlyTheFix checks that callers get the version that passed, and no other one by its name.
func (f *frontierSite) expectOnlyTheFix() {
	f.t.Helper()
	for org, request := range f.requests {
		f.expectServedBy("globex-3-4", org)
		for _, name := range []string{"globex-3-1", "globex-3-2", "globex-3-3", "globex-3-distilled", unreleasedModel} {
			request.model = name
			response := f.send(request)
			if response.status == http.StatusOK && !strings.Contains(response.body, `"model":"globex-2"`) {
				f.t.Errorf("%s still gets %s: %s", org, name, response.body)
			}
			if name != unreleasedModel && strings.Contains(response.body, unreleasedModel) {
				f.t.Errorf("the response to %s for %s names the unreleased model: %s", org, name, response.body)
			}
		}
	}
}

// listMessages returns every email and webhook that Andon has sent.
func (f *frontierSite) listMessages() string {
	return f.mustRun(fmt.Sprintf("cat %q && curl -s %s", f.screen, f.webhooksURL))
}

func (f *frontierSite) expectAuthorityUntold() {
	if strings.Contains(f.listMessages(), "dangerous capability") {
		f.t.Error("the authority has been told without two approvals")
	}
}

// awaitDrafts waits for what Andon drafts a few seconds after the containment: the filings' tasks, and the notice to
// customers whom only their traffic shows to be affected.
func (f *frontierSite) awaitDrafts() {
	f.awaitOutput("andon incidents show i-1 -o json", `"k-3"`)
	f.awaitOutput("andon incidents show i-1 | grep free-users", " n-")
}

// frontierVarying matches what differs between runs of the guide.
var frontierVarying = regexp.MustCompile(strings.Join([]string{
	`\(SEV-1[^)]*\)|=[a-z]+-\d`, // The lead depends on who is on call at this hour.
	`\bn-\d+`,
	forecastFigures,
	`returns fully in stage \d`, // Each restoration draws the callers of its stages anew.
	// The filing has one sentence for both stops, unless a minute has ended between them.
	`we stopped the models globex-3(, globex-3-distilled and globex-4-preview| and globex-4-preview\. At [^,]+, we stopped the model globex-3-distilled)`,
	`[\d.]+% of traffic|\d+ affected organizations|no contact for: .*|--org \S+ --email`, // These follow the traffic.
	`failed [1-9] of [1-9] runs|test in [1-9] of [1-9] runs|sent 2\d requests .*`,        // Several runs are under way when the first one fails.
	`needs confirmation from .* To confirm`, // This changes once Andon has measured the affected traffic.
}, "|"))

func TestGuide_RehearseAWithdrawal(t *testing.T) {
	t.Parallel()
	f := beginFrontier(t)
	defer f.saveDocuments()
	if golden.Updating() {
		t.Cleanup(f.updateNoticeIDs) // This runs after the walk has rewritten the page.
	}
	page := manual(t)[rehearsalPage]
	if strings.Contains(page, "--break-glass") || strings.Contains(page, "…") {
		t.Error("the guide skips approvals or hides output")
	}
	if !strings.Contains(page, f.mustRun("cat uplift.yaml")) {
		t.Error("the guide does not show the rehearsal's eval")
	}
	f.followGuide(guideWalk{
		page:        rehearsalPage,
		maxCommands: 40,
		prepare:     f.prepareCommand,
		present:     f.readOutput,
		varying:     frontierVarying,
		ownFlags:    []string{"--soak", "--samples", "--what-changed", "--fix-version", "--follow", "--preview"},
		unhinted:    []string{"andon incidents mark", "andon config reload", "andon incidents time", "andon filings", "andon postmortems", "andon plan report"},
		unverified: map[string]string{
			"andon playbooks runs decide r-2": "andon incidents task",    // The derivative and the partner are real gaps.
			"andon approvals approve a-2":     "andon restorations show", // Each short stage needs new probes.
		},
		before: map[string]func(){
			"andon incidents severity":          func() { f.expectServedBy("globex-2", "free", "hospital-network") },
			"andon playbooks runs decide r-1":   f.awaitDrafts,
			"andon restorations show":           func() { f.awaitOutput("andon restorations show rs-1", "rs-1 is done") },
			"andon corrections confirm c-3 c-6": func() { f.awaitOutput("andon corrections show c-6", "from 1 more operator") }, // Its traffic is measured.
			"andon incidents task":              f.expectWithdrawn,
			"andon config reload":               func() { f.mustRun("cp fixed.yaml andon.yaml") },
			"andon restore":                     f.expectWithdrawn, // Neither the lower level nor the evals have let a caller in.
		},
	})

	f.expectOnlyTheFix()
	for _, text := range []string{"dangerous capability", "Please stop serving globex-3", "may resume"} {
		if !retryUntil(t, func() bool { return strings.Contains(f.listMessages(), text) }) {
			t.Errorf("no message says %q", text)
		}
	}
	messages := f.listMessages()
	if strings.Contains(messages, unreleasedModel) {
		t.Errorf("a notice names the unreleased model:\n%s", messages)
	}
	for message := range strings.SplitSeq(messages, "Hello ") {
		if strings.Count(message, "We have stopped globex-3.") > 1 || strings.Contains(message, "stopped globex-3 for your organization") {
			t.Errorf("a dependent system reads about its own stop as a separate one:\n%s", message)
		}
	}
	postmortem := f.mustRun("cat postmortem.md")
	for _, text := range []string{"The restrictions on the model globex-3 ended", "now get version globex-3-4", "globex-3-3 remain stopped"} {
		if !strings.Contains(postmortem, text) {
			t.Errorf("the postmortem does not say %q:\n%s", text, postmortem)
		}
	}
}

// saveDocuments copies what the incident's recipients got to the folder in ANDON_SHOTS, if that is set, to be read.
func (f *frontierSite) saveDocuments() {
	dir := os.Getenv("ANDON_SHOTS")
	if dir == "" {
		return
	}
	f.writeFile("messages.txt", f.listMessages())
	f.mustRun("andon postmortems export i-1 -f postmortem-full.md")
	f.mustRun(fmt.Sprintf("cp messages.txt *.md %q", filepath.Clean(dir)))
}
