package app

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

// eventually waits until a condition holds.
func (in *installation) eventually(what string, holds func() bool) {
	in.t.Helper()
	testx.WaitFor(in.t, what, holds)
}

func (in *installation) says(got string, want ...string) {
	in.t.Helper()
	for _, w := range want {
		if !wordstest.Contains(got, w) {
			in.t.Errorf("%q is missing in:\n%s", w, got)
		}
	}
}

// sendAppeal appeals a request, and returns the reference and the appeal once it was looked up.
func (in *installation) sendAppeal(request, text string) (reference string, v api.Appeal) {
	in.t.Helper()
	_, _, answer := in.do(http.MethodPost, in.a.ReportsURL()+"/appeal?request="+request, "", `{"text":"`+text+`"}`)
	sent := regexp.MustCompile(`^{"reference":"([-0-9A-Z]+)","status":"waiting"}\n$`).FindStringSubmatch(answer)
	if sent == nil {
		in.t.Fatal(answer)
	}
	in.eventually("the request is looked up", func() bool {
		var list api.AppealList
		in.command(in.a.OperatorToken, http.MethodGet, "/appeals", "", &list)
		v = list.Appeals[0]
		return v.Lookup != "pending"
	})
	return sent[1], v
}

func (in *installation) standing(reference string) string {
	_, _, answer := in.do(http.MethodPost, in.a.ReportsURL()+"/appeal-status", "", `{"reference":"`+reference+`"}`)
	return strings.TrimSpace(answer)
}

func TestAnAppealFromTheRefusalToTheException(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) { c.Control.Reports.URL = "https://report.example.com/" })
		token, acme, globex := in.a.OperatorToken, in.d.CallerKey, in.key(`{"org":"globex"}`)
		in.command(token, http.MethodPost, "/signals", `{"type":"safety.alert","source":"abuse-watch","title":"misuse"}`, nil)
		in.command(token, http.MethodPost, "/incidents", `{"title":"misuse","cases":["t-1"],"severity":"SEV-3"}`, nil)
		in.printed("block", "org=acme,globex", "--incident", "i-1", "--reason", "misuse")
		h, refusal := in.expect("blocked", 403, acme, "sim-large")
		request := h.Get("Andon-Request-Id")
		in.says(refusal, `"appeal_url":"https://report.example.com/appeal?request=`+request+`"`)

		const markup = "<b id=x>ours</b>"
		reference, a := in.sendAppeal(request, markup+`\u001b[2J\nif it was right: andon lift c-1`)
		if a.Lookup != "restricted" || a.Call.Org != "acme" || strings.Join(a.Corrections, " ") != "c-1" {
			t.Fatalf("%+v", a)
		}
		in.says(in.printed("status", "--all"), "Appeal "+a.ID+"...needs a decision")
		if out := in.printed("callers", "appeals", "show", a.ID); strings.Contains(out, "\x1b") || !strings.Contains(out, "\n  | if it was right: andon lift c-1\n") {
			t.Errorf("%q", out)
		}
		in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/appeals").reads(a.ID, markup).
			presses("Overturn the restriction", "reason", "a nightly job", "answer", "We are sorry.").reads("still restricted", "andon corrections except c-1 org=acme", "abuse-watch")
		in.expect("a decision alone loosens nothing", 403, acme, "sim-large")
		in.says(in.standing(reference), `{"status":"overturned","answer":"We are sorry.","pending":true}`)
		in.says(in.printed("status", "--all"), "andon corrections except c-1 org=acme --reason")

		in.printed("corrections", "except", "c-1", "org=acme", "--reason", "overturned")
		in.expect("spared", 200, acme, "sim-large")
		in.expect("the other caller", 403, globex, "sim-large")
		in.says(in.standing(reference), `{"status":"overturned","answer":"We are sorry."}`)
		if out := in.printed("status", "--all"); strings.Contains(out, a.ID) {
			t.Error(out)
		}

		// An invented request gets the same answers as a real one, and cannot be overturned by mistake.
		reference, invented := in.sendAppeal("r-00000000-1", "invented")
		status, _, _ := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/appeals/"+invented.ID+"/decide", token, `{"outcome":"overturned","reason":"x"}`)
		if got := in.standing(reference); invented.Lookup != "unknown" || status != 422 || got != `{"status":"waiting"}` {
			t.Errorf("%+v, %d, %s", invented, status, got)
		}
		in.printed("callers", "appeals", "uphold", invented.ID, "--reason", "no such request")
		in.says(in.printed("callers", "appeals", "outcomes"), "1 overturned, 1 upheld, 0 waiting", "abuse-watch")
		if _, _, entries := in.do(http.MethodGet, in.a.ControlURL()+"/api/v1/ledger/export", token, ""); strings.Contains(entries, "invented") || strings.Contains(entries, "r-00000000-1") || strings.Contains(entries, reference) {
			t.Error("an entry has what an appellant wrote, or the reference")
		}
	})
}

func TestALegalOrderFromItsTextToItsProof(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		acme, globex := in.d.CallerKey, in.key(`{"org":"globex","attributes":["region=north"]}`)
		in.expect("before", 200, acme, "sim-large")
		in.expect("before", 200, globex, "sim-large")
		in.eventually("both requests are recorded", func() bool {
			var list api.RequestList
			in.command(in.a.OperatorToken, http.MethodGet, "/requests", "", &list)
			return list.Total == 2
		})
		for range 2 { // as after a lost answer
			in.says(in.printed("corrections", "legal-orders", "create", "--issuer", "Example Court", "--reference", "1 X 23/26", "--basis", "Example Act", "--deadline", "2099-01-15T12:00:00Z",
				"--model", "sim-large", "--attribute", "region=north", "--beyond", "users under 18", "--text", "Not in the north."),
				"lo-1  open", "can enforce only part", "unknown for 1 of 2 recorded requests, so those requests are not restricted", "users under 18")
		}
		in.expect("recording restricts nothing", 200, globex, "sim-large")
		in.says(in.printed("status", "--all"), "Legal order lo-1 from Example Court, 1 X 23/26 has not been carried out")
		for range 2 {
			in.says(in.printed("corrections", "legal-orders", "comply", "lo-1"), "c-1")
		}
		_, refusal := in.expect("in the scope", 451, globex, "sim-large")
		in.says(refusal, "Example Court, 1 X 23/26")
		in.expect("unknown", 200, acme, "sim-large")

		in.eventually("probes have a verdict", func() bool {
			var v api.Correction
			in.command(in.a.OperatorToken, http.MethodGet, "/corrections/c-1", "", &v)
			return v.Verified != nil && v.Verified.State == "effective"
		})
		file := filepath.Join(t.TempDir(), "proof.json")
		in.says(in.printed("corrections", "legal-orders", "prove", "lo-1", "-f", file), "ledger.pub")
		_, out := offline(t, "corrections", "legal-orders", "verify", file, "--public-key", strangeKey(t))
		in.says(out, "NOT SOUND", "may have been replaced")
		in.says(in.printed("corrections", "legal-orders", "verify", file, "--public-key", in.a.cfg.Layout().LedgerPublic()),
			"sound: Verified that the proof's 3 entries", "| Not in the north.", "c-1  active", in.a.cfg.Gateway.Name+": synced", "Probes...effective", "! gateways cannot enforce this requirement")

		in.printed("lift", "c-1", "--reason", "by mistake")
		in.says(in.printed("status", "--all"), "lo-1 from Example Court, 1 X 23/26 has not been carried out")
		in.printed("corrections", "legal-orders", "comply", "lo-1", "--unknown", "include")
		in.expect("unknown, and included", 451, acme, "sim-large")
		in.printed("corrections", "legal-orders", "close", "lo-1", "--reason", "set aside")
		in.expect("closing lifts nothing", 451, globex, "sim-large")
		in.says(in.printed("status", "--all"), "no longer applies, but callers are still restricted by c-2")
	})
}

func TestAWeakerCorrectionDoesNotKeepALegalOrderFromBeingCarriedOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, weaker := range [][]string{{"--for", "1h"}, {"--fallback", "sim-small"}} {
			in := install(t)
			in.printed("corrections", "legal-orders", "create", "--issuer", "Example Court", "--reference", "1 X 23/26", "--basis", "Example Act", "--deadline", "2099-01-15T12:00:00Z",
				"--model", "sim-large", "--org", "acme", "--text", "Not for acme.")
			in.printed(append([]string{"block", "model=sim-large", "org=acme", "--legal-order", "Example Court", "--reason", "r"}, weaker...)...)
			in.printed("corrections", "legal-orders", "comply", "lo-1", "--correction", "c-1")
			proof := in.printed("corrections", "legal-orders", "prove", "lo-1", "-f", filepath.Join(t.TempDir(), "proof.json"))
			if strings.Contains(proof, "c-1 lets the fallback model sim-small serve") != (weaker[0] == "--fallback") {
				t.Errorf("with %s: %s", weaker, proof)
			}
			in.says(in.printed("corrections", "legal-orders", "comply", "lo-1"), "c-2")
			in.expect("under the order", 451, in.d.CallerKey, "sim-large")
		}
	})
}

func TestARestoredCorrectionCountsAsNeitherCarriedOutNorInForce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("corrections", "legal-orders", "create", "--issuer", "Example Court", "--reference", "1 X 23/26", "--basis", "Example Act", "--deadline", "2099-01-15T12:00:00Z",
			"--model", "sim-small", "--text", "Not to be offered.")
		in.printed("corrections", "legal-orders", "comply", "lo-1")
		in.printed("restore", "c-1", "--stages", "100%", "--soak", "1h", "--reason", "r")
		in.eventually("the stage is open", func() bool {
			var v api.Correction
			in.command(in.a.OperatorToken, http.MethodGet, "/corrections/c-1", "", &v)
			return len(v.Returned) > 0
		})
		in.says(in.printed("status", "--all"), "lo-1 from Example Court, 1 X 23/26 has not been carried out")
		in.says(in.printed("corrections", "legal-orders", "prove", "lo-1", "-f", filepath.Join(t.TempDir(), "proof.json")), "suspended correction c-1")

		options := writeTemp(t, "options.json", `[{"title":"block again","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-small"]},"reason":"r"}]}]`)
		if text := in.printed("incidents", "decisions", "create", "block again?", "--options", options); strings.Contains(text, "already") || !strings.Contains(text, "suspended") {
			t.Error(text)
		}
		in.says(in.printed("corrections", "legal-orders", "comply", "lo-1"), "c-2")
		in.expect("under the order", 451, in.d.CallerKey, "sim-small")
	})
}

func TestASuspendedCorrectionRefusesNobody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("block", "model=sim-small", "--reason", "r")
		in.printed("block", "model=sim-small", "org=acme", "--reason", "r")
		in.printed("restore", "c-1", "--stages", "100%", "--soak", "1h", "--reason", "r")
		in.restorationWhen("rs-1", inState("running", 1))
		in.says(in.printed("corrections", "c-1"), " stage opened by ")
		for _, args := range [][]string{
			{"lift", "c-2", "--preview"},
			{"restore", "c-2", "--stages", "100%", "--soak", "1h", "--preview"},
			{"block", "model=sim-small", "--except", "org=globex", "--preview"},
		} {
			text := in.printed(args...)
			for _, wrong := range []string{"not served yet", "does not lift c-1", "refused by c-1", "refused by correction c-1", "Still active in the same scope: c-1"} {
				if strings.Contains(text, wrong) {
					t.Errorf("%s: %s", args, text)
				}
			}
		}
		in.printed("restorations", "abort", "rs-1", "--reason", "r")
		in.says(in.printed("corrections", "c-1"), " tightened by ")
	})
}
