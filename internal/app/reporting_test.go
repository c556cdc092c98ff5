package app

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

const personalDataHarm = `"harm":[{"harm":"personal_data","status":"known"}]`

// listAsPeer returns the change to a plan that makes this installation its peer.
func (in *installation) listAsPeer(name string) func(*plan.Plan) {
	var own api.PeerList
	in.command(in.a.OperatorToken, "GET", "/peers", "", &own)
	return func(p *plan.Plan) {
		p.Peers = []plan.Peer{{Name: name, Key: own.Key, URL: in.a.ReportsURL() + "/peers/inbox"}}
	}
}

func (in *installation) awaitFilings(count int) []api.Filing {
	var list api.FilingList
	in.eventually("the filings exist", func() bool {
		in.command(in.a.OperatorToken, "GET", "/filings", "", &list)
		return len(list.Filings) == count
	})
	return list.Filings
}

// readPayload returns the STIX document in a bundle's envelope, in which Base64 would hide a leak.
func (in *installation) readPayload(id string) string {
	var envelope struct {
		Payload []byte `json:"payload"`
	}
	in.command(in.a.OperatorToken, "GET", "/peers/bundles/"+id+"/envelope", "", &envelope)
	return string(envelope.Payload)
}

// startChatLinks serves a product feature that no gateway can stop, and returns the settings of its actuator.
func startChatLinks(t *testing.T, disabled *atomic.Bool) func(*config.Config) {
	server := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			disabled.Store(r.URL.Path == "/off")
		} else if disabled.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	return func(c *config.Config) {
		s := driver.Settings{Name: "chat-links", Interval: time.Second, Timeout: time.Minute}
		s.HTTP.Disable.Method, s.HTTP.Disable.URL = "POST", server.URL+"/off"
		s.HTTP.Enable.Method, s.HTTP.Enable.URL = "POST", server.URL+"/on"
		s.HTTP.Check.URL, s.HTTP.DisabledWhen, s.HTTP.EnabledWhen = server.URL, "status == 404", "status == 200"
		c.Control.Actuators = []driver.Settings{s}
	}
}

func TestReporting_FromAnIncidentToTheAuthorityAndAPeer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const marker = "[redacted: trade_secret]"
		var linksDisabled atomic.Bool
		acme, globex := install(t, startChatLinks(t, &linksDisabled)), install(t)
		lead := acme.team(globex.listAsPeer("globex"), map[string]string{})["lead-1"]
		globex.team(acme.listAsPeer("acme"), map[string]string{})
		expectRedacted := func(output string, want ...string) {
			t.Helper()
			acme.says(output, want...)
			if lower := strings.ToLower(output); strings.Contains(lower, "zebra") || strings.Contains(lower, "user-4711") {
				t.Errorf("a redacted value has leaked: %s", output)
			}
		}

		// The incident starts the 72 hours of the GDPR.
		aware := time.Now().Add(-time.Hour).UTC().Truncate(time.Second)
		acme.post("/incidents", `{"title":"Zebra <v2> leaks chats","subject":{"models":["sim-large"]},`+personalDataHarm+`}`)
		acme.printed("incidents", "time", "i-1", "aware_at", aware.Format(time.RFC3339), "--reason", "first report")
		if f := acme.awaitFilings(1)[0]; f.Regime != "eu-gdpr" || f.Provisional || !f.DueAt.Equal(aware.Add(72*time.Hour)) {
			t.Fatalf("%+v", f)
		}
		acme.says(acme.printed("status", "--all"), "f-1")

		// A filter and an actuator contain it.
		acme.post("/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["hello","ZEBRA <v2>"],"action":"block"}},
		"scope":{"orgs":["initech"]},"incident":"i-1","reason":"our customer reaches zebra <v2>"}`)
		if acme.printed("actuators", "disable", "chat-links", "--incident", "i-1", "--reason", "links expose Zebra <v2>"); !linksDisabled.Load() {
			t.Fatal("the actuator is confirmed although its target still responds")
		}

		// The authority gets a redacted filing that a second operator has approved.
		acme.printed("incidents", "redact", "i-1", "--text", "zebra <V2>", "--category", "trade_secret", "--reason", "not announced")
		acme.printed("filings", "write", "f-1", "description", "Zebra <v2> showed chats to other users.")
		acme.refuses("POST", "/filings/f-1/sent", `{}`, "approved")
		acme.command(lead, "POST", acme.requestApproval("/filings/f-1/finalize", "{}")+"/approve", "{}", nil)
		acme.printed("filings", "sent", "f-1", "--reference", "DPA-17")
		if f := acme.awaitFilings(1)[0]; f.State != api.FilingSent || f.Late || f.Reference != "DPA-17" {
			t.Fatalf("%+v", f)
		}
		acme.says(acme.printed("filings", "export", "f-1", "--unredacted"), "Zebra")
		expectRedacted(acme.printed("filings", "export", "f-1"), "redacted")
		expectRedacted(acme.printed("filings", "export", "f-1", "--format", "json"), marker)
		expectRedacted(acme.printed("incidents", "export", "i-1", "--format", "stix"), marker)
		expectRedacted(acme.printed("ledger", "export", "--format", "ocsf"), marker, "c-1")

		// The peer is warned. A redaction counts even if it comes after the request.
		request := acme.requestApproval("/peers/bundles", `{"to":"globex","incident":"i-1","title":"Attack on Zebra <v2>","text":"It exposed the chats of user-4711.",
		"indicators":["hello","ask zebra <v2>"],"advise":"c-1"}`)
		acme.printed("incidents", "redact", "i-1", "--text", "user-4711", "--category", "personal", "--recipient", "globex", "--reason", "identifies a user")
		expectRedacted(acme.fetch(request), marker, "[redacted: personal]")
		acme.command(lead, "POST", request+"/approve", "{}", nil)
		acme.awaitText("/peers/bundles/x-1", `"delivery":"delivered"`)
		payload := globex.readPayload("x-1")
		if expectRedacted(payload, marker, "course-of-action"); payload != acme.readPayload("x-1") || strings.Contains(payload, "initech") || strings.Contains(payload, "our customer") {
			t.Errorf("the payload differs from the export, or has the correction's scope or reason: %s", payload)
		}
		expectRedacted(globex.fetch("/cases/t-1"), "peer.advisory", "peer:acme", `"bundle":"x-1"`)
		globex.expectStoredCorrections(0)

		// The peer tries the advice, which matches a request without refusing it.
		globex.refuses("POST", "/peers/bundles/x-1/apply", `{"scope":{"all":true},"reason":"r","version":1}`, "since you read it")
		globex.printed("peers", "apply", "x-1", "sim-large", "--shadow", "--reason", "advised by acme")
		globex.expect("a request in shadow mode", 200, globex.d.CallerKey, "sim-large")
		globex.awaitText("/signals?type=filter.matched", `"mode":"shadow"`)

		// The revocation reaches the case, and lifts nothing.
		acme.printed("peers", "revoke", "x-1", "--reason", "Zebra <v2> was not the cause")
		globex.awaitText("/overview", "the peer has revoked the warning")
		globex.says(globex.printed("corrections", "show", "c-1"), "acme has revoked bundle x-1")
		globex.awaitText("/cases/t-1", "acme revoked")
		expectRedacted(globex.readPayload("x-1"), `"revoked":true`)
		expectRedacted(globex.printed("peers", "bundles", "x-1")+globex.printed("ledger", "export"), marker)
		if globex.readFirstCorrection().CurrentStatus.Ended() {
			t.Error("the revocation has ended the peer's correction")
		}

		expectRedacted(acme.printed("plan", "report"), "chat-links", "sim-large")
		expectRedacted(acme.printed("plan", "report", "--format", "html"), "chat-links")
		expectRedacted(acme.printed("plan", "report", "--public"))
	})
}

// BenchmarkStopBesideFilingsAndBundles times the API request of a stop on an idle installation, and on one that has 1,000 open
// filings and is receiving a new bundle of 1 MiB. The stops begin at ten points of the bundle's way through the inbox.
// Run it with -benchtime 200x.
func BenchmarkStopBesideFilingsAndBundles(b *testing.B) {
	idle, busy := install(b), install(b)
	for _, in := range []*installation{idle, busy} {
		in.team(func(p *plan.Plan) { listInitechAsPeer(p); p.Limits = nil }, map[string]string{})
	}
	for range 1000 {
		busy.post("/incidents", `{"title":"Leak",`+personalDataHarm+`}`)
	}
	busy.awaitFilings(1000)
	var idleTimes, busyTimes []time.Duration
	timeStop := func(in *installation) time.Duration {
		began := time.Now()
		stop := fmt.Sprintf(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"],"orgs":["org-%d"]},"reason":"benchmark"}`, len(busyTimes))
		if status, _, answer := in.do("POST", in.a.ControlURL()+"/api/v1/corrections", in.a.OperatorToken, stop); status != http.StatusCreated {
			b.Fatal(status, answer)
		}
		return time.Since(began)
	}
	text := strings.Repeat("x", (advisory.MaxEnvelope-len(busy.signAsInitech(newAdvisory("Large", "x"))))*3/4-2)
	envelope, began := busy.signAsInitech(newAdvisory("Large", text)), time.Now()
	busy.postToInbox(204, envelope)
	intake := time.Since(began)
	const rest = 100 * time.Millisecond // Both installations share the processors, so the last command's work must end.
	for b.Loop() {
		envelope = busy.signAsInitech(newAdvisory("Large", text))
		time.Sleep(rest)
		idleTimes = append(idleTimes, timeStop(idle))
		time.Sleep(rest)
		var upload sync.WaitGroup
		upload.Go(func() { busy.postToInbox(204, envelope) })
		time.Sleep(intake * time.Duration(len(busyTimes)%10) / 10)
		busyTimes = append(busyTimes, timeStop(busy))
		upload.Wait()
	}
	slices.Sort(idleTimes)
	slices.Sort(busyTimes)
	b.ReportMetric(0, "ns/op")
	for _, percentile := range []int{50, 95} {
		i := len(idleTimes) * percentile / 100
		b.ReportMetric(idleTimes[i].Seconds()*1000, fmt.Sprintf("idle-p%d-ms", percentile))
		b.ReportMetric(float64(busyTimes[i])/float64(idleTimes[i]), fmt.Sprintf("busy/idle-p%d", percentile))
	}
}
