//go:build unix

package control

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/console"
	"andon/internal/console/consoletest"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
)

// marker is in every text and name that belongs to the need-to-know incident. What follows it says where it is from.
var marker = regexp.MustCompile(`.{0,80}zanzibar[a-z-]*`)

// plantMarkers fills the incident i-1 with a record of each kind, and marks it as need-to-know only afterwards. The
// incident i-2 is open to all, and is about the same model and organization.
func plantMarkers(w *world, tok map[string]string) {
	w.t.Helper()
	post := func(who, path, body string) {
		w.t.Helper()
		if status, p, _ := w.by(tok[who], "POST", path, body); p != nil {
			w.t.Errorf("%s: %d %+v", path, status, p)
		}
	}
	correct := func(members string) {
		w.t.Helper()
		post("com", "/corrections", `{`+members+`,"reason":"zanzibar-reason","ticket":"https://tickets.example.com/zanzibar-ticket"}`)
	}
	const block, in = `"kind":"access","params":{"mode":"block"},`, `,"incident":"i-1"`
	post("com", "/incidents", `{"title":"zanzibar-title","subject":{"models":["sim-large"],"users":["zanzibar-subject"]}}`)
	post("com", "/incidents", `{"title":"known to all","subject":{"models":["sim-large"],"orgs":["acme"]}}`)
	correct(block + `"scope":{"orgs":["acme"],"users":["zanzibar-user","zanzibar-freed"]}` + in)
	correct(`"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["zanzibar-pattern"],"regexps":["zanzibar-regexp"],"action":"block"}},"scope":{"all":true}` + in)
	correct(`"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"users":["zanzibar-except"]}` + in)
	correct(block + `"scope":{"users":["zanzibar-later"]}`)
	correct(block + `"scope":{"attributes":["team=zanzibar-attribute"],"ips":["192.0.2.7"],"when":"org != 'zanzibar-when'"}` + in)
	correct(`"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["zanzibar-session"],"orgs":["acme"]}` + in)
	post("com", "/incidents/i-1/describe", `{"corrections":["c-4"]}`)
	post("com", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"],"orgs":["acme"]},"reason":"open","incident":"i-2"}`)
	post("com", "/corrections", `{`+block+`"scope":{"orgs":["acme"]},"reason":"open","incident":"i-2"}`)

	post("com", "/corrections/c-2/extend", `{"review_in":"48h","reason":"zanzibar-extend"}`)
	post("com", "/corrections/c-4/lift", `{"reason":"zanzibar-lift"}`)
	post("ap1", "/approvals/a-1/approve", `{"reason":"zanzibar-approve"}`)
	post("com", "/corrections/c-1/except", `{"except":{"users":["zanzibar-freed"]},"from_scope":true,"reason":"zanzibar-out"}`)
	post("ap1", "/approvals/a-2/approve", `{"reason":"zanzibar-approve"}`)
	post("com", "/corrections/c-5/lift", `{"reason":"zanzibar-declined"}`)
	post("ap1", "/approvals/a-3/decline", `{"reason":"zanzibar-why"}`)
	post("com", "/corrections/c-1/lift", `{"reason":"zanzibar-waiting"}`)
	post("com", "/corrections/c-6/lift?break_glass=true", `{"reason":"zanzibar-glass"}`)
	post("ap1", "/reviews/v-1", `{"finding":"justified","statement":"zanzibar-statement"}`)
	appealID, err := w.submitAppeal("zanzibar-appeal")
	must(w.t, err)
	post("com", "/appeals/"+appealID+"/decide", `{"outcome":"overturned","correction":"c-1","reason":"zanzibar-overturn","answer":"zanzibar-answer"}`)
	w.connect(1, []string{"sim-large", "sim-small"})
	const source = "name: zanzibar-eval\nmodel: sim-large\nincident_version: sim-large-0\nrequests: [{prompt: hello}]\njudge: {cel: refused}\n"
	post("com", "/evaluations", `{"incident":"i-1","source":`+strconv.Quote(source)+`}`)
	post("com", "/restorations", `{"corrections":["c-3"],"reason":"zanzibar-restore","steps":[{"who":{"users":["zanzibar-stage"]}},{"share":1}]}`)
	post("ap1", "/approvals/a-5/approve", `{"reason":"zanzibar-approve"}`)
	post("ap2", "/approvals/a-5/approve", `{"reason":"zanzibar-approve"}`)
	post("com", "/restorations/rs-1/pause", `{"reason":"zanzibar-pause"}`)
	post("com", "/evidence", `{"incident":"i-2","reason":"before the marking"}`)
	post("com", "/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"operators":["`+w.operatorOf(tok["com"])+`"]}}}`)
	post("com", "/evidence", `{"incident":"i-2","reason":"open"}`)
	post("com", "/decisions", asking(`,"incident":"i-2"`, strings.Replace(liftIt, "c-1", "c-8", 1)))
}

// recordIDs has the IDs that are tried in the routes of each collection. Other routes get those of the empty name.
var recordIDs = map[string][]string{
	"corrections": {"c-1", "c-2", "c-3", "c-4", "c-5", "c-6", "c-7", "c-8"}, "approvals": {"a-1", "a-2", "a-3", "a-4", "a-5"},
	"restorations": {"rs-1"}, "evaluations": {"ev-1"}, "decisions": {"d-1"}, "evidence": {"e-1", "e-2", "e-3", "e-4", "e-5", "e-6", "e-7", "e-8"},
	"after-actions": {"i-1", "i-2", "c-3", "c-6", "v-1", "v-4"}, "models": {"sim-large"}, "": {"i-1", "i-2"},
}

// withRecordIDs returns the addresses of a path that has parameters, such as /corrections/{id}.
func withRecordIDs(path string) (addresses []string) {
	parameter := regexp.MustCompile(`\{[^}]*\}`)
	if !parameter.MatchString(path) {
		return []string{path}
	}
	ids := recordIDs[strings.Split(path, "/")[1]]
	if strings.Contains(path, "{correction}") {
		ids = recordIDs["corrections"]
	} else if ids == nil {
		ids = recordIDs[""]
	}
	for _, id := range ids {
		addresses = append(addresses, parameter.ReplaceAllString(path, id))
	}
	return addresses
}

// readEverything returns the answers of all GET routes, of the previews, and of the event stream, by request.
func readEverything(w *world) map[string]string {
	answers := map[string]string{"events": w.stream(w.t.(*testing.T))}
	send := func(method, path, body string) {
		data, err := io.ReadAll(w.do(method, apiRoot+path, body, nil).Body)
		must(w.t, err)
		answers[method+" "+path+" "+body] = string(data)
	}
	for _, rt := range core.Table(w.c.modules) {
		if path, ok := strings.CutPrefix(rt.Path(), apiRoot); ok && rt.Method() == "GET" && path != "/events" && !rt.Open {
			for _, address := range withRecordIDs(path) {
				send("GET", address, "")
			}
		}
	}
	for _, path := range []string{"/explain?org=acme", "/corrections?q=zanzibar", "/log?q=zanzibar", "/log?limit=500", "/overview?limit=1", "/models/corrections?model=sim-large"} {
		send("GET", path, "")
	}
	var appeals api.AppealList // Their IDs are not numbered.
	w.ok(200, "GET", "/appeals", "", &appeals)
	for _, a := range appeals.Appeals {
		send("GET", "/appeals/"+a.ID, "")
	}
	for _, id := range recordIDs["corrections"] {
		for _, change := range []string{`"lift"`, `"ratify"`, `"share","share":0.5`, `"except","except":{"orgs":["acme"]}`, `"except","except":{"keys":["k-1"]}`} {
			send("POST", "/corrections/"+id+"/preview", `{"do":`+change+`}`)
		}
		send("POST", "/restorations", `{"corrections":["`+id+`"],"preview":true}`)
		send("POST", "/restore", `{"before":"`+id+`","preview":true}`)
		send("POST", "/corrections/"+id+"/probe/calls", `{"gateway":"gw-1"}`)
	}
	for _, scope := range []string{`{"models":["sim-large"]}`, `{"models":["sim-small"]}`, `{"all":true},"except":{"orgs":["acme"]}`} {
		send("POST", "/corrections/preview", `{"kind":"stop","params":{"level":"L3"},"reason":"x","scope":`+scope+`}`)
	}
	send("POST", "/corrections/c-2/extend", `{"review_in":"72h","reason":"again"}`)
	send("POST", "/corrections/c-1/lift", `{"reason":"again"}`)
	return answers
}

// readConsole returns every page of the console, as an operator sees it.
func readConsole(w *world, name string) map[string]string {
	jar, err := cookiejar.New(nil)
	must(w.t, err)
	client, base, pages := &http.Client{Transport: bubble.Transport(w.t), Jar: jar}, "http://"+w.c.Addr(), map[string]string{}
	defer client.CloseIdleConnections()
	_, _, err = consoletest.Read(w.t.Context(), client, base+w.c.LocalLink(name, false))
	must(w.t, err)
	for _, page := range consoletest.Pages {
		for _, address := range withRecordIDs(page.Path) {
			status, text, err := consoletest.Read(w.t.Context(), client, base+address)
			if status == 0 || status == http.StatusInternalServerError { // Other errors are pages that the role or the ID does not fit.
				w.t.Error(err)
			}
			pages["page "+address] = string(text)
		}
	}
	return pages
}

// A new GET route or page is covered without a change here. If it takes a new kind of ID, add that to recordIDs.
func TestNeedToKnow_NoRouteOrPageShowsAMarker(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) {
			c.Evidence = true
			c.Pages = func(api http.Handler) (http.Handler, error) {
				return console.New(console.Config{API: api, Now: time.Now, Log: c.Logger})
			}
		})
		tok := w.rules(house[1:], nil)
		plantMarkers(w, tok)

		w.token = tok["co2"] // A commander can read all that a viewer, a responder or an approver can.
		for _, answers := range []map[string]string{readConsole(w, "co2"), readEverything(w)} {
			for request, answer := range answers {
				if strings.Contains(answer, "zanzibar") {
					t.Errorf("%s: %q", request, marker.FindAllString(answer, 3))
				}
			}
		}
		if v := w.get("c-1"); !v.CurrentStatus.Active() || v.Params.Mode != "block" || len(v.Scope.Orgs) != 1 || v.Incident != "" {
			t.Errorf("an outsider has to see that the correction is active: %s", jsonText(v))
		}
		var evidence api.EvidenceList
		w.ok(200, "GET", "/evidence?incident=i-2", "", &evidence)
		w.ok(200, "GET", "/evidence/"+evidence.Evidence[len(evidence.Evidence)-1].ID+"/content", "", nil) // It was sealed after the marking.
		var found api.CorrectionList
		if w.ok(200, "GET", "/corrections?q=zanzibar-user", "", &found); len(found.Corrections) > 0 {
			t.Error("a search confirms a hidden name")
		}

		w.token = tok["com"]
		var seen strings.Builder
		for _, answer := range readEverything(w) {
			seen.WriteString(answer)
		}
		for planted := range strings.FieldsSeq("title reason ticket user pattern regexp except later attribute when session extend lift approve out declined why waiting glass statement eval restore stage pause appeal overturn answer") {
			if !strings.Contains(seen.String(), "zanzibar-"+planted) {
				t.Errorf("an operator who needs to know does not see zanzibar-%s", planted)
			}
		}
	})
}

func TestNeedToKnow_SuggestedReasonIsNotTheTitle(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		v := w.open(`{"title":"zanzibar","severity":"SEV-2","subject":{"orgs":["acme"],"users":["u-1"]},"marking":{"tlp":"RED","need_to_know":{"operators":["op-1"]}}}`)
		if command := v.Step.Line(); !strings.Contains(command, "andon block") || !strings.Contains(command, "--reason") || strings.Contains(command, "zanzibar") {
			t.Error(command)
		}
	})
}
