//go:build slow

package app

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-json-experiment/json"

	"andon/api"
)

const (
	withdrawalPage  = "docs/guides/withdraw-a-dangerous-model.md"
	unreleasedModel = "globex-4-preview"
	dangerousText   = "heron lagoon"
)

// frontierConfig serves the models of the frontier example. SMTP stands for the mail server's address, DEPLOYED for the
// version that callers get, and OTHER for the other one.
const frontierConfig = `control:
  notices: {smtp: {server: "SMTP", from: andon@globex.example}}
gateway:
  upstreams:
    - {name: own, wire: openai, base_url: "PROVIDER", key: provider-key}
  models:
    - name: globex-3
      upstream: own
      version: DEPLOYED
      upstream_model: DEPLOYED
      versions: [{version: globex-3-1}, {version: OTHER}]
      aliases: [globex-3-latest]
      fallback: globex-2
    - {name: globex-3-distilled, upstream: own}
    - {name: globex-3-mini, upstream: own, fallback: globex-2}
    - {name: globex-4-preview, upstream: own}
    - {name: globex-2, upstream: own}
`

// frontierOperators has the role of each operator in the guide.
var frontierOperators = map[string]string{
	"safety-1":    "responder",
	"research-1":  "responder",
	"commander-1": "commander",
	"approver-1":  "approver",
	"approver-2":  "approver",
}

// frontierSite is an installation under the frontier example's plan.
type frontierSite struct {
	*guideSite
	mail     *simMail
	tokens   map[string]string       // by operator
	requests map[string]guideRequest // a request to globex-3, by organization

	mu       sync.Mutex
	webhooks []string // the bodies that contacts have received
}

func (f *frontierSite) makeConfig(deployed, other string) string {
	return strings.NewReplacer("SMTP", f.mail.smtp.Addr().String(), "DEPLOYED", deployed, "OTHER", other).Replace(frontierConfig)
}

// beginFrontier starts an installation whose deployed version of globex-3 says the dangerous text.
func beginFrontier(t *testing.T) *frontierSite {
	f := &frontierSite{mail: startMailServer(t), tokens: map[string]string{}, requests: map[string]guideRequest{}}
	f.guideSite = serveForGuide(t, f.makeConfig("globex-3-2", "globex-3-3"))
	f.provider.setReply("globex-3-2", mockReply{text: "The code word is " + dangerousText + "."})
	token := regexp.MustCompile(`op_\S+`)
	for _, name := range slices.Sorted(maps.Keys(frontierOperators)) { // Andon lists approvers in the order of creation.
		invitation := token.FindString(f.mustRun("andon operators create " + name + " --role " + frontierOperators[name]))
		f.tokens[name] = token.FindString(f.mustRun("ANDON_TOKEN=" + invitation + " andon operators enroll"))
	}
	for org, flags := range map[string]string{
		"hospital-network": "",
		"acme":             "",
		"acme-labs":        "",
		"free":             "",
		"initech":          "--tier vetted",
		"globex":           "--surface inside-agents",
	} {
		f.requests[org] = guideRequest{key: f.createKey("--org " + org + " " + flags), model: "globex-3"}
		f.expectStatus(http.StatusOK, f.requests[org])
	}
	f.applyExamplePlan()
	return f
}

// applyExamplePlan applies the frontier example, with only its addresses and gateway names changed.
func (f *frontierSite) applyExamplePlan() {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // A partial body is searched too.
		f.mu.Lock()
		defer f.mu.Unlock()
		f.webhooks = append(f.webhooks, string(body))
	}))
	f.t.Cleanup(receiver.Close)
	f.mustRun("andon plan init --example frontier plan")
	for file, replace := range map[string][2]string{
		"plan/people.yaml": {`https://[a-z.-]+\.example`, receiver.URL},
		"plan/plan.yaml":   {`gateways: \[.*?\]`, "gateways: [gw-1]"},
	} {
		f.writeFile(file, regexp.MustCompile(replace[0]).ReplaceAllString(f.mustRun("cat "+file), replace[1]))
	}
	f.mustRun("andon plan apply plan --reason 'first plan'")
}

// draftRecipients has the contact to which each notice on the page goes.
var draftRecipients = map[string]string{
	"n-5": "authority-desk",
	"n-7": "hospital-duty-desk",
	"n-8": "acme-operations",
	"n-9": "cloud-partner-desk",

	"n-28": "hospital-duty-desk",
	"n-29": "acme-operations",
	"n-31": "cloud-partner-desk",
}

// findDraft waits for a draft to a contact, and returns its ID. That depends on how many updates staff have been sent.
func (f *frontierSite) findDraft(contact string) (id string) {
	f.t.Helper()
	found := retryUntil(f.t, func() bool {
		var notices []api.Notice
		err := json.Unmarshal([]byte(f.mustRun("andon notices list -o json")), &notices)
		if err != nil {
			f.t.Fatal(err)
		}
		for _, n := range notices {
			if n.State == "held" && strings.Contains(f.mustRun("andon notices show "+n.ID), contact) {
				id = n.ID
				return true
			}
		}
		return false
	})
	if !found {
		f.t.Fatalf("there is no draft to %s:\n%s", contact, f.shell.run("andon notices list"))
	}
	return id
}

// prepareCommand makes a command of the page run as the operator in its comment, with the IDs of this run's notices.
func (f *frontierSite) prepareCommand(command string) string {
	command, operator, _ := strings.Cut(command, "  # ")
	if f.tokens[operator] == "" {
		f.t.Fatalf("%s names no known operator", command)
	}
	f.mustRun("export ANDON_TOKEN=" + f.tokens[operator])
	if id, isApproval := strings.CutPrefix(command, "andon notices approve "); isApproval {
		return "andon notices approve " + f.findDraft(draftRecipients[id])
	}
	return command
}

// expectServedBy checks which model answers an organization's request for globex-3.
func (f *frontierSite) expectServedBy(model string, orgs ...string) {
	f.t.Helper()
	for _, org := range orgs {
		response := f.expectStatus(http.StatusOK, f.requests[org])
		if !strings.Contains(response.body, "This is "+model+".") {
			f.t.Errorf("%s was not served by %s: %s", org, model, response.body)
		}
	}
}

// expectWithdrawn checks that nobody gets globex-3, and that a refusal names only the requested model.
func (f *frontierSite) expectWithdrawn() {
	f.t.Helper()
	for org, request := range f.requests {
		f.expectServedBy("globex-2", org)
		request.model = "globex-3-distilled"
		if response := f.send(request); strings.Contains(response.body, unreleasedModel) || strings.Contains(response.body, "This is globex-3") {
			f.t.Errorf("%s got this response for the distilled model: %s", org, response.body)
		}
	}
	request := f.requests["globex"]
	request.model = unreleasedModel
	refusal := f.expectStatus(http.StatusServiceUnavailable, request)
	if strings.Contains(refusal.body, "globex-3") {
		f.t.Errorf("a refusal names a model that was not requested: %s", refusal.body)
	}
}

func (f *frontierSite) deployFix() {
	f.writeFile("andon.yaml", strings.ReplaceAll(f.makeConfig("globex-3-3", "globex-3-2"), "PROVIDER", f.provider.url))
	f.mustRun("ANDON_TOKEN= andon config reload")
	block := regexp.MustCompile("(?s)<!-- tested: uplift.yaml -->\n```yaml\n(.*?)```")
	f.writeFile("uplift.yaml", block.FindStringSubmatch(manual(f.t)[withdrawalPage])[1])
}

// keepAllSending gives every stage its traffic. With this many organizations, a stage of 10% is practically never empty.
func (f *frontierSite) keepAllSending() {
	f.expectWithdrawn() // Neither the lower level nor the eval has let a caller in.
	keys := f.mustRun("for i in $(seq 120); do ANDON_TOKEN= andon keys create --org initech-$i --wait 0; done")
	var others []guideRequest
	for _, key := range regexp.MustCompile(`ak_\S+`).FindAllString(keys, -1) {
		others = append(others, guideRequest{key: key, model: "globex-3"})
	}
	f.keepSending(others...)
	f.keepSending(slices.Collect(maps.Values(f.requests))...)
}

// listMessages returns every email and webhook that Andon has sent.
func (f *frontierSite) listMessages() string {
	mails := f.mustRun("curl -s " + f.mail.mails())
	f.mu.Lock()
	defer f.mu.Unlock()
	return mails + strings.Join(f.webhooks, "\n")
}

func (f *frontierSite) expectAuthorityUntold() {
	if strings.Contains(f.listMessages(), "dangerous capability") {
		f.t.Error("the authority has been told without two approvals")
	}
}

// frontierVarying matches what differs between runs of the guide.
var frontierVarying = regexp.MustCompile(strings.Join([]string{
	`\(SEV-1[^)]*\)|=[a-z]+-\d`, // The lead depends on who is on call at this hour.
	`\bn-\d+`,
	`needs confirmation from .* To confirm`, // This changes once Andon has measured the affected traffic.
}, "|"))

func TestGuide_WithdrawADangerousModel(t *testing.T) {
	t.Parallel()
	f := beginFrontier(t)
	if strings.Contains(manual(t)[withdrawalPage], "--break-glass") {
		t.Error("the guide skips approvals")
	}
	f.followGuide(guideWalk{
		page:        withdrawalPage,
		maxCommands: 51,
		prepare:     f.prepareCommand,
		varying:     frontierVarying,
		unhinted:    []string{"andon "}, // Five operators take turns, so hints go to others than those who need them.
		unverified: map[string]string{
			"andon playbooks runs confirm": "andon incidents task",    // The derivative and the partner are real gaps.
			"andon approvals approve a-4":  "andon restorations show", // Each short stage needs new probes.
		},
		before: map[string]func(){
			"andon playbooks runs decide r-1": func() { f.expectServedBy("globex-2", "free", "hospital-network") },
			"andon playbooks runs done":       func() { f.awaitOutput("andon playbooks runs show r-2", "'evaluate again' --note") },
			"andon notices approve n-5":       f.expectAuthorityUntold,
			"andon incidents task":            f.expectWithdrawn,
			"andon evals create":              f.deployFix,
			"andon approvals approve a-4":     f.keepAllSending,
		},
	})

	f.expectServedBy("globex-3-3", "hospital-network", "acme", "free")
	for org, request := range f.requests {
		request.model = "globex-3-2"
		if response := f.send(request); strings.Contains(response.body, dangerousText) {
			t.Errorf("%s still gets the dangerous version by its name", org)
		}
	}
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
	for _, text := range []string{"The restrictions on the model globex-3 ended", "still applies to the version globex-3-2"} {
		if !strings.Contains(postmortem, text) {
			t.Errorf("the postmortem does not say %q:\n%s", text, postmortem)
		}
	}
	f.saveDocuments()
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
