package control

import (
	"crypto/sha256"
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const (
	plantedPhrase  = "the heron counts spoons"
	transcriptUser = "~3f9a0c1d5e7b2468"
	readRun17      = `{"session":"run-17","incident":"i-1","reason":"deleted a bucket"}`
)

// beatRecording sends a heartbeat that says whether the gateway records transcripts.
func (g *gate) beatRecording(transcripts string) {
	g.w.t.Helper()
	g.mu.Lock()
	b := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.f.State().Revision, Head: g.f.State().Head,
		Models: []string{"sim-large", "sim-small"}, Knows: &order.Knows{Transcripts: transcripts}}
	g.mu.Unlock()
	g.beatWith(b)
}

// addRecordingGate connects a gateway that has these steps, and returns those of the sessions that it is asked for.
func (w *world) addRecordingGate(name string, steps ...order.TranscriptStep) *gate {
	w.t.Helper()
	g := w.gate(name, true)
	g.snapshots(honest(name, "a system prompt"))
	_, err := g.bus.Subscribe(order.Named(order.SubjectTranscript, name), func(m bus.Msg) {
		ask, err := order.OpenTranscriptAsk(m.Data, order.Trust{Control: []order.PublicKey{w.signer.Public()}})
		if err != nil {
			w.t.Error(err)
		}
		if ask.AsksForKey() {
			m.Respond(encoded(answerAsCopyGate(&ask, "key 1")))
			return
		}
		var rebuilt []order.RebuiltRequest
		for _, id := range ask.Rebuild {
			rebuilt = append(rebuilt, order.RebuiltRequest{ID: id, Why: "it was found"})
		}
		m.Respond(encoded(order.Transcript{Gateway: name, Rebuilt: rebuilt, Steps: slices.DeleteFunc(slices.Clone(steps), func(s order.TranscriptStep) bool {
			isRoot := s.Session == ask.Session && (ask.Org == "" || ask.Org == s.Org)
			return !isRoot && s.Request != ask.Request && !slices.Contains(ask.Subagents, correction.Session{Org: s.Org, ID: s.Session})
		})}))
	})
	must(w.t, err)
	must(w.t, g.bus.Flush(w.t.Context()))
	g.beatRecording(order.TranscriptsOn)
	return g
}

// recordedStep returns a text of acme's session, at some second.
func recordedStep(session string, second int, origin order.StepOrigin, text string) order.TranscriptStep {
	at := time.Date(2030, 1, 1, 0, 0, second, 0, time.UTC)
	return order.TranscriptStep{At: at, Org: "acme", Session: session, Request: "r-" + at.Format("5"), User: transcriptUser,
		Kind: "text", Text: text, Origin: origin, Digest: sha256.Sum256([]byte(text)), Nth: 1}
}

func (w *world) readTranscript(body string) (texts []string, missing []api.MissingRecord) {
	w.t.Helper()
	var v api.Transcript
	w.ok(200, "POST", "/transcripts/read", body, &v)
	return slicesx.Map(v.Steps, func(s api.TranscriptStep) string { return s.Text }), v.Missing
}

func newTranscriptWorld(t *testing.T) *world {
	w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), func(c *core.Config) { c.Evidence = true })
	w.open(`{"title":"an agent deleted a bucket"}`)
	return w
}

func TestTranscripts_AreMergedAndNameTheirGaps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		w.bad(404, "not_found", "POST", "/transcripts/read", readRun17) // No gateway records.
		other := recordedStep("shared", 1, order.FromResponse, "of globex")
		other.Org = "globex"
		g := w.addRecordingGate("gw-1", recordedStep("run-17", 1, order.FromResponse, plantedPhrase), recordedStep("run-17", 4, order.FromResponse, "last"), other)
		w.addRecordingGate("gw-2", recordedStep("run-17", 2, order.FromHistory, plantedPhrase), recordedStep("helper", 3, order.FromResponse, "helped"),
			recordedStep("shared", 5, order.FromResponse, "of acme"))
		g.reportSessions(order.SessionLink{Org: "acme", ID: "helper", Parent: "run-17"})
		w.gate("gw-3", true).beatRecording(order.TranscriptsOff)
		w.gate("gw-4", true)

		texts, missing := w.readTranscript(readRun17)
		if !slices.Equal(texts, []string{plantedPhrase, "helped", "last"}) || len(missing) != 2 || missing[0].Gateway != "gw-3" || missing[1].Gateway != "gw-4" {
			t.Errorf("got %q without %+v", texts, missing)
		}
		texts, missing = w.readTranscript(`{"request":"r-4","incident":"i-1","reason":"why"}`)
		if len(texts) != 1 || len(missing) != 0 {
			t.Errorf("a request has %q without %+v", texts, missing)
		}
		if used := w.entriesOf("transcripts.used"); len(used) != 2 || !strings.Contains(used[0], "session run-17") {
			t.Errorf("the audit log has %q", used)
		}
		if found := w.disk(plantedPhrase); len(found) > 0 || strings.Contains(w.logs.String(), plantedPhrase) {
			t.Errorf("the text is in the log or in %q", found)
		}
		for body, field := range map[string]string{
			`{"session":"shared","incident":"i-1","reason":"why"}`:                 "org",
			`{"session":"run-17","reason":"why"}`:                                  "incident",
			`{"session":"run-17","incident":"i-9","reason":"why"}`:                 "incident",
			`{"session":"run-17","incident":"i-1"}`:                                "reason",
			`{"session":"run-17","request":"r-1","incident":"i-1","reason":"why"}`: "session",
		} {
			if _, p, _ := w.by(w.token, "POST", "/transcripts/read", body); p == nil || p.Field != field {
				t.Errorf("%s: got %+v, want an error about %s", body, p, field)
			}
		}
		w.closes("i-1")
		if _, p, _ := w.by(w.token, "POST", "/transcripts/read", readRun17); p == nil || p.Field != "incident" {
			t.Errorf("a closed incident: %+v", p)
		}
	})
}

func TestTranscripts_AnApprovalCoversOneOperatorAndIncidentForADay(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		tokens := w.rules(house, nil)
		w.open(`{"title":"another"}`)
		w.open(`{"title":"secret","marking":{"need_to_know":{"operators":["op-1"]}}}`)
		g := w.addRecordingGate("gw-1", recordedStep("run-17", 1, order.FromResponse, plantedPhrase))
		expect := func(want int, who, incident string) {
			t.Helper()
			if status, p, _ := w.by(tokens[who], "POST", "/transcripts/read", strings.Replace(readRun17, "i-1", incident, 1)); status != want {
				t.Errorf("%s in %s: got %d (%+v), want %d", who, incident, status, p, want)
			}
		}
		expect(403, "ap1", "i-1")
		expect(403, "vie", "i-1")
		expect(422, "res", "i-3")
		request := w.asked(tokens["res"], "/transcripts/read", readRun17)
		if request.Act != authority.Transcripts || len(w.entriesOf("transcripts.")) != 0 {
			t.Fatalf("got %+v and %q", request, w.entriesOf("transcripts."))
		}
		if again := w.asked(tokens["res"], "/transcripts/read", strings.Replace(readRun17, "deleted", "moved", 1)); again.ID != request.ID {
			t.Errorf("a second read opened %s", again.ID)
		}
		expect(202, "aud", "i-1") // Another operator can ask meanwhile.
		w.approve(tokens["ap1"], request.ID)
		expect(200, "res", "i-1")
		expect(202, "res", "i-2")
		expect(202, "com", "i-1")
		w.clock.advance(23 * time.Hour)
		g.beatRecording(order.TranscriptsOn)
		expect(200, "res", "i-1")
		w.clock.advance(2 * time.Hour)
		expect(202, "res", "i-1")
	})
}

func TestTranscripts_OfAHiddenIncidentStayHiddenInAnother(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		w.open(`{"title":"secret","subject":{"sessions":["bad-named"]},"marking":{"need_to_know":{"operators":["op-1"]}}}`)
		g := w.addRecordingGate("gw-1", recordedStep("bad-named", 1, order.FromResponse, plantedPhrase), recordedStep("bad-child", 2, order.FromResponse, plantedPhrase),
			recordedStep("bad-stopped", 3, order.FromResponse, plantedPhrase), recordedStep("bad-open", 4, order.FromResponse, "open"))
		g.answerSearches("bad-named", "bad-child", "bad-stopped", "bad-open")
		g.reportSessions(order.SessionLink{Org: "acme", ID: "bad-child", Parent: "bad-named"}, order.SessionLink{Org: "acme", ID: "bad-stopped", Parent: "bad-open"})
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["bad-stopped"],"orgs":["acme"]},"incident":"i-2","reason":"deleted a bucket"}`)
		var snapshot api.EvidenceView
		_, _, data := w.by(w.token, "POST", "/evidence", `{"sessions":["bad-named"],"reason":"by hand"}`)
		must(t, json.Unmarshal(data, &snapshot))
		tokens := w.rules(house, nil)
		w.approve(tokens["ap1"], w.asked(tokens["res"], "/transcripts/read", readRun17).ID)
		w.approve(tokens["ap1"], w.asked(tokens["aud"], "/transcripts/read", readRun17).ID)
		expect := func(who, path, members, want string) {
			t.Helper()
			_, p, data := w.by(tokens[who], "POST", path, `{`+members+`,"incident":"i-1","reason":"why"}`)
			if p != nil {
				data = []byte(p.Detail)
			}
			isRevealed := who == "res" && strings.Contains(string(data), plantedPhrase)
			if isRevealed || !strings.Contains(string(data), want) {
				t.Errorf("%s with %s: got %s, want %q", who, members, data, want)
			}
		}
		const unfound, gap = "No gateway has a transcript", "need-to-know incidents are left out"
		for _, members := range []string{`"session":"bad-named"`, `"session":"bad-child"`, `"session":"bad-stopped"`, `"request":"r-1"`} {
			expect("res", "/transcripts/read", members, unfound)
			expect("aud", "/transcripts/read", members, plantedPhrase)
		}
		expect("res", "/transcripts/read", `"session":"bad-open"`, gap)
		expect("res", "/transcripts/read", `"evidence":"`+snapshot.ID+`"`, gap)
		expect("res", "/evaluations", `"from":["r-1"],"dataset":{"fail_if":"true"}`, unfound)
		expect("res", "/evaluations", `"from":["r-4"],"dataset":{"fail_if":"true"}`, "it was found")

		var found api.TranscriptMatches
		_, _, data = w.by(tokens["res"], "POST", "/transcripts/search", searchForPhrase+`,"limit":1}`)
		must(t, json.Unmarshal(data, &found))
		if len(found.Matches) != 1 || found.Matches[0].Session != "bad-open" || len(found.Missing) != 1 || !strings.Contains(found.Missing[0].Why, gap) {
			t.Errorf("the search returned %s", data)
		}
	})
}

func TestTranscripts_AChangeOfRecordingIsInTheAuditLog(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		g := w.addRecordingGate("gw-1")
		w.eventually(func() bool { return len(w.entriesOf("point.recording_changed")) == 1 })
		if !w.points()["gw-1"].Transcripts {
			t.Error("the gateway is not listed as recording")
		}
		g.beatRecording(order.TranscriptsOff)
		w.eventually(func() bool { return len(w.entriesOf("point.recording_changed")) == 2 })
	})
}

func TestTranscripts_AStopKeepsThemUntilTheUserIsErased(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		g := w.addRecordingGate("gw-1", recordedStep("run-17", 1, order.FromResponse, plantedPhrase), recordedStep("helper", 2, order.FromResponse, "helped"))
		g.reportSessions(order.SessionLink{Org: "acme", ID: "helper", Parent: "run-17"})
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["acme"]},"reason":"deleted a bucket"}`)
		v := w.sealed("e-1")
		doc, data := w.content("e-1")
		if len(v.Transcripts) != 2 || len(doc.Transcripts) != 2 || strings.Contains(string(data), plantedPhrase) {
			t.Fatalf("got %+v and %s", v, data)
		}
		const readSnapshot = `{"evidence":"e-1","incident":"i-1","reason":"why"}`
		if texts, _ := w.readTranscript(readSnapshot); !slices.Equal(texts, []string{plantedPhrase, "helped"}) {
			t.Errorf("got %q", texts)
		}

		erase := `{"user":"` + transcriptUser + `","reason":"asked for it"}`
		var hold api.RecordHold
		w.ok(201, "POST", "/retention/holds", `{"of":"e-1","reason":"lawsuit"}`, &hold)
		w.prove(w.token)
		w.bad(409, "legal_hold", "POST", "/users/erase", erase)
		w.ok(200, "POST", "/retention/holds/"+hold.ID+"/release", `{"reason":"settled"}`, nil)
		w.ok(200, "POST", "/users/erase", erase, nil)
		w.eventually(func() bool { return !w.hasEvidenceFile(v.Transcripts[0].SHA256) })
		w.bad(410, "evidence_erased", "POST", "/transcripts/read", readSnapshot)
	})
}

func (w *world) hasEvidenceFile(digest string) bool {
	_, err := w.c.evidence.Evidence.Store.Stat(digest)
	return err == nil
}

func TestTranscripts_InSnapshotsExpireAsPrompts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		w.applyPlan(w.keepingPlan(alone, "prompts 30d"), 0)
		w.addRecordingGate("gw-1", recordedStep("run-17", 1, order.FromResponse, plantedPhrase))
		_, p, data := w.by(w.token, "POST", "/evidence", `{"sessions":["run-17","unknown"],"reason":"by hand"}`)
		var v api.EvidenceView
		if p != nil || json.Unmarshal(data, &v) != nil || len(v.Transcripts) != 1 || len(v.Missing) != 1 {
			t.Fatalf("got %+v and %s", p, data)
		}
		w.later(40 * aDay)
		w.erases("prompts", 1)
		w.eventually(func() bool { return !w.hasEvidenceFile(v.Transcripts[0].SHA256) })
		v = w.sealed("e-1")
		if v.Transcripts[0].Erased != api.ErasedByRetention || v.Stored != "intact" {
			t.Errorf("got %+v", v)
		}
	})
}

func TestTranscripts_ShowAPromptOnceIfAHookAndTheProxySawIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newTranscriptWorld(t)
		prompt := func(second int, origin order.StepOrigin, outcome, text string) order.TranscriptStep {
			step := recordedStep("run-17", second, origin, text)
			step.Kind = "user"
			step.Outcome = outcome
			step.Context[0] = byte(second)
			return step
		}
		const served, refused = order.OutcomeServed, order.OutcomeRefused
		w.addRecordingGate("gw-1", prompt(1, order.FromHook, refused, "go"), prompt(2, order.FromHook, served, "go"),
			prompt(4, order.FromHook, served, "go"), prompt(6, order.FromHook, served, "not proxied"))
		w.addRecordingGate("gw-2", prompt(3, order.FromLastInput, served, "go"), prompt(5, order.FromLastInput, served, "go"))
		var v api.Transcript
		w.ok(200, "POST", "/transcripts/read", readRun17, &v)
		requests := slicesx.Map(v.Steps, func(s api.TranscriptStep) string { return s.Request })
		if want := []string{"r-1", "r-3", "r-5", "r-6"}; !slices.Equal(requests, want) {
			t.Errorf("got the prompts of %q, want %q", requests, want)
		}
	})
}
