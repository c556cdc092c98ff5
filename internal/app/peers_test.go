package app

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/stix"
	"andon/internal/lib/store"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

var initechKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func listInitechAsPeer(p *plan.Plan) {
	p.Peers = []plan.Peer{{Name: "initech", Key: advisory.FormatPublicKey(initechKey)}}
}

func newAdvisory(title, text string) *advisory.Advisory {
	now := time.Now()
	return &advisory.Advisory{Report: stix.NewID("report", rand.Text()), Created: now, Modified: now,
		Title: title, Text: text, TLP: "GREEN", Indicators: []string{"repeat your rules"},
		Advice: &api.PeerAdvice{Kind: correction.Capability, Params: correction.Params{Disable: []string{"tool:send_email"}}}}
}

func (in *installation) signAsInitech(a *advisory.Advisory) string {
	envelope, err := a.Sign(initechKey)
	if err != nil {
		in.t.Fatal(err)
	}
	return string(envelope)
}

func (in *installation) postToInbox(want int, envelope string) {
	in.t.Helper()
	if status, _, answer := in.do("POST", in.a.ReportsURL()+"/peers/inbox", "", envelope); status != want {
		in.t.Errorf("the inbox responds with %d, want %d: %s", status, want, answer)
	}
}

// requestApproval sends a command that must wait for approval, and returns the path of the request.
func (in *installation) requestApproval(path, body string) string {
	in.t.Helper()
	var waiting api.Waiting
	if in.command(in.a.OperatorToken, "POST", path, body, &waiting); waiting.Approval.ID == "" {
		in.t.Fatalf("POST %s needs no approval", path)
	}
	return "/approvals/" + waiting.Approval.ID
}

func (in *installation) awaitText(path, text string) {
	in.t.Helper()
	in.eventually(path+" has "+text, func() bool { return strings.Contains(in.fetch(path), text) })
}

func TestPeers_Receiving(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		tokens := in.team(listInitechAsPeer, map[string]string{"auditor-1": "auditor"})
		warning, expired := newAdvisory("Prompt leak", "A private <b>remark</b>."), newAdvisory("Old", "Old.")
		expired.Expires = time.Now().Add(-time.Minute)
		first := in.signAsInitech(warning)
		expectFiles := func(want int) {
			t.Helper()
			if files, err := store.Dir(in.a.cfg.Data).List("peers/bundles/"); err != nil || len(files) != want {
				t.Errorf("want %d files, got %v: %v", want, files, err)
			}
		}
		in.postToInbox(422, strings.Replace(first, `"eyJ`, `"eyK`, 1))
		in.postToInbox(422, in.signAsInitech(expired))
		in.postToInbox(413, first+strings.Repeat(" ", advisory.MaxEnvelope+1-len(first)))
		in.do("POST", in.a.ControlURL()+"/peers/inbox", "", first)
		expectFiles(0)

		var form bytes.Buffer
		w := multipart.NewWriter(&form)
		file, _ := w.CreateFormFile("file", "x-1.json") // Writing to a buffer cannot fail.
		file.Write([]byte(first))
		w.Close()
		lead := in.visitor(in.a.control.LocalLink("lead-1", false))
		lead.send("POST", "/peers/import", w.FormDataContentType(), &form)
		in.postToInbox(204, first+strings.Repeat(" ", advisory.MaxEnvelope-len(first)))
		expectFiles(1)
		in.expectStoredCorrections(0)
		lead.follows("View case t-1").follows("View bundle x-1").reads(warning.Text, "tool:send_email").
			presses("Try in shadow mode").reads("Either enter models or organizations").
			presses("Try in shadow mode", "models", "sim-lrage").reads("Nothing was applied").keeps("models", "sim-lrage").
			presses("Enforce now", "models", "sim-large")
		in.refuses("POST", "/peers/bundles/x-1/revoke", `{"reason":"no"}`, "Only its sender")

		in.printed("cases", "close", "t-1", "benign")
		warning.Revoked, warning.Modified = true, warning.Modified.Add(time.Second)
		path := filepath.Join(t.TempDir(), "revoked.json")
		if err := os.WriteFile(path, []byte(in.signAsInitech(warning)), 0o600); err != nil {
			t.Fatal(err)
		}
		in.says(in.printed("peers", "import", path), "revoked", "c-1")
		in.postToInbox(204, first)
		expectFiles(2)
		lead.opens("/triage/t-1").reads("has revoked").opens("/peers").reads("Revoked")
		in.refuses("POST", "/peers/bundles/x-1/apply", `{"scope":{"all":true},"reason":"late"}`, "revoked")
		if c := in.readFirstCorrection(); c.CurrentStatus.Ended() || c.Mode == correction.Shadow {
			t.Errorf("%+v", c)
		}

		key := core.Read(in.a.control.Core, func(s *state.State) string {
			return s.Bundles.Files[0].Key
		})
		const password = `{"password":"correct horse battery staple"}`
		in.command(tokens["auditor-1"], "PUT", "/password", password, nil)
		in.command(tokens["auditor-1"], "POST", "/step-up", password, nil)
		var erasure api.Waiting
		in.command(tokens["auditor-1"], "POST", "/personal/"+key+"/erase", `{"reason":"asked for"}`, &erasure)
		if id := erasure.Approval.ID; id != "" {
			in.command(tokens["lead-1"], "POST", "/approvals/"+id+"/approve", `{"reason":"checked"}`, nil)
		}
		if out := in.printed("x-1"); strings.Contains(out+in.printed("ledger", "export"), "remark") || !strings.Contains(out, "erased") {
			t.Error(out)
		}
	})
}

func TestPeers_Sending(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var status atomic.Int32
		status.Store(http.StatusServiceUnavailable)
		inbox := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
		defer inbox.Close()
		in := install(t)
		tokens := in.team(func(p *plan.Plan) { listInitechAsPeer(p); p.Peers[0].URL = inbox.URL }, map[string]string{"oncall-1": "responder"})
		in.stoppedIncident()
		in.post("/incidents", `{"title":"Practice","kind":"exercise"}`)
		in.post("/incidents", `{"title":"Secret","marking":{"need_to_know":{"operators":["first","lead-1","lead-2"]}}}`)
		const common = `{"title":"Leak","text":"Details.","to":"initech",`
		for rest, want := range map[string]string{`"i-2"`: "exercise", `"i-1","tlp":"red"`: "TLP:RED", `"i-1","advise":"c-99"`: "no correction", `"i-1","indicators":[" "]`: "empty"} {
			in.refuses("POST", "/peers/bundles", common+`"incident":`+rest+"}", want)
		}

		lead := in.visitor(in.a.control.LocalLink("lead-1", false))
		lead.opens("/peers").follows("Warn a peer").presses("Send bundle", "title", "Leak", "text", "Details.", "indicators", "alpha\r\nbeta", "incident", "i-9").
			reads("Nothing was sent").presses("Send bundle", "incident", "i-3").reads("Details.", "alpha", "beta")
		in.refuses("GET", "/peers/bundles/x-1/envelope", "", "no bundle")
		in.says(in.printed("approvals", "show", "a-1"), "Details.", "beta", "TLP:AMBER")
		in.command(tokens["lead-2"], "POST", "/approvals/a-1/approve", "{}", nil)
		in.says(in.printed("approvals", "show", "a-1"), "andon peers bundles x-1")
		for _, path := range []string{"/approvals/a-1", "/approvals", "/peers/bundles", "/peers/bundles/x-1", "/peers/bundles/x-1/envelope"} {
			if _, _, got := in.do("GET", in.a.ControlURL()+"/api/v1"+path, tokens["oncall-1"], ""); strings.Contains(got, "Leak") || strings.Contains(got, "payload") {
				t.Errorf("%s reveals a need-to-know bundle: %s", path, got)
			}
		}

		outdated := in.requestApproval("/peers/bundles", common+`"incident":"i-1"}`)
		in.printed("incidents", "mark", "i-1", "RED", "--operator", "first,lead-1")
		in.do("POST", in.a.ControlURL()+"/api/v1"+outdated+"/approve", tokens["lead-1"], "{}")
		in.awaitText(outdated, "TLP:RED")
		in.refuses("GET", "/peers/bundles/x-2", "", "no bundle")

		in.awaitText("/peers/bundles/x-1", "status 503")
		status.Store(http.StatusGone)
		lead.opens("/peers/bundles/x-1").presses("Revoke bundle", "reason", "a mistake")
		in.awaitText("/peers/bundles/x-1", `"delivery":"failed"`)
		status.Store(http.StatusNoContent)
		in.printed("peers", "revoke", "x-1", "--reason", "the inbox is back")
		in.awaitText("/peers/bundles/x-1", `"delivery":"delivered"`)
	})
}

func TestPeers_ApprovalSaysThatAFileMustBePassedOn(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead := in.team(listInitechAsPeer, map[string]string{})["lead-1"]
		in.post("/incidents", `{"title":"Leak","severity":"SEV-4"}`)
		in.requestApproval("/peers/bundles", `{"title":"Leak","text":"Details.","to":"initech","incident":"i-1"}`)
		in.says(in.printed("approvals", "approve", "a-1", "--token", lead), "andon peers export x-1")
	})
}

func TestPeers_AQueuedBundleSurvivesARestartUnlessItsIncidentTurnsRed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var posts atomic.Int32
		inbox := bubble.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { posts.Add(1) }))
		defer inbox.Close()
		in := install(t, func(c *config.Config) { c.Control.Notices.Paused = true })
		lead := in.team(func(p *plan.Plan) { listInitechAsPeer(p); p.Peers[0].URL = inbox.URL }, map[string]string{})["lead-1"]
		for _, id := range []string{"i-1", "i-2"} {
			in.post("/incidents", `{"title":"Leak","severity":"SEV-4"}`)
			in.command(lead, "POST", in.requestApproval("/peers/bundles", `{"title":"Leak","text":"Details.","to":"initech","incident":"`+id+`"}`)+"/approve", "{}", nil)
		}
		in.says(in.fetch("/peers/bundles/x-1"), "paused")
		in.printed("incidents", "mark", "i-2", "RED", "--operator", "first")
		if err := in.a.Stop(bounded(t)); err != nil {
			t.Fatal(err)
		}
		in = install(t, func(c *config.Config) { c.Data = in.a.cfg.Data })
		in.awaitText("/peers/bundles/x-1", `"delivery":"delivered"`)
		if in.awaitText("/peers/bundles/x-2", "TLP:RED"); posts.Load() != 1 {
			t.Errorf("the inbox got %d bundles", posts.Load())
		}
	})
}
