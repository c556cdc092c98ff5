package control

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	otherTranscriptUser = "~00000000000000aa"
	readFirstSnapshot   = `{"evidence":"e-1","incident":"i-1","reason":"why"}`
)

// copyGate is a gateway that has recorded run-17 of transcriptUser, and that supplies keys for snapshots.
type copyGate struct {
	*gate
}

// addCopyGate connects a gateway with a transcript key. change, which may be nil, edits each of its answers.
func (w *world) addCopyGate(name, transcriptKey string, change func(*order.Transcript)) copyGate {
	w.t.Helper()
	g := copyGate{w.gate(name, true)}
	g.snapshots(honest(name, "a system prompt"))
	_, err := g.bus.Subscribe(order.Named(order.SubjectTranscript, name), func(m bus.Msg) {
		ask, err := order.OpenTranscriptAsk(m.Data, order.Trust{Control: []order.PublicKey{w.signer.Public()}})
		if err != nil {
			w.t.Error(err)
		}
		answer := answerAsCopyGate(&ask, transcriptKey)
		if change != nil {
			change(answer)
		}
		m.Respond(encoded(answer))
	})
	must(w.t, err)
	must(w.t, g.bus.Flush(w.t.Context()))
	g.connect()
	return g
}

func answerAsCopyGate(ask *order.TranscriptAsk, transcriptKey string) *order.Transcript {
	answer := &order.Transcript{Gateway: ask.Gateway}
	key := &order.SnapshotKey{Secret: bytes.Repeat([]byte("s"), 32), Encrypted: []byte("encrypted with " + transcriptKey)}
	step := recordedStep("run-17", 1, order.FromResponse, plantedPhrase)
	switch {
	case ask.NewKey || bytes.Equal(ask.DecryptKey, key.Encrypted):
		answer.Key = key
	case ask.AsksForKey():
		answer.Gaps = []string{"the gateway has another transcript key"}
	case len(ask.Rebuild) > 0:
		body := `{"model":"sim-large","messages":[{"role":"user","content":"` + plantedPhrase + `"}]}`
		origin := &order.RequestOrigin{At: step.At, Users: []string{step.User}}
		answer.Rebuilt = []order.RebuiltRequest{{ID: ask.Rebuild[0], Model: "sim-large", Path: "/v1/chat/completions", Body: body, Origin: origin}}
	default:
		answer.Steps = []order.TranscriptStep{step}
	}
	return answer
}

func (g copyGate) connect() {
	g.w.t.Helper()
	g.mu.Lock()
	b := order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.f.State().Revision, Head: g.f.State().Head, Models: []string{"sim-large"}, Knows: &order.Knows{Transcripts: order.TranscriptsOn}}
	g.mu.Unlock()
	g.beatWith(b)
}

// newCopyWorld returns a control plane with the incident i-1, a minute after run-17, and its file of erasures.
func newCopyWorld(t *testing.T) (w *world, erasures string) {
	erasures = filepath.Join(t.TempDir(), "erasures")
	w = newWorldAt(t, time.Date(2030, 1, 1, 0, 1, 0, 0, time.UTC), func(c *core.Config) {
		c.Evidence = true
		c.Erasures = erasures
	})
	w.open(`{"title":"an agent deleted a bucket"}`)
	return w, erasures
}

func (w *world) snapshotRun17() (v api.EvidenceView) {
	w.t.Helper()
	w.ok(201, "POST", "/evidence", `{"sessions":["run-17"],"reason":"by hand"}`, &v)
	return v
}

func (w *world) eraseEndUser(user string) (v api.UserErasure) {
	w.t.Helper()
	w.prove(w.token)
	w.ok(200, "POST", "/users/erase", `{"user":"`+user+`","reason":"Ada asked for it"}`, &v)
	return v
}

// copyDataFolder returns a copy of the data folder, and restarts the control plane.
func (w *world) copyDataFolder(t *testing.T) string {
	backup := t.TempDir()
	w.stop()
	defer w.start()
	copyDir(t, w.dir, backup)
	return backup
}

func (w *world) listErasedUsers() []order.ErasedUser {
	return core.Read(w.c.Core, func(s *state.State) []order.ErasedUser { return s.Disclosures.Erasures() })
}

func TestCopies_AnErasedUserStaysErasedAfterARestore(t *testing.T) {
	t.Parallel()
	for _, witness := range []string{"file", "gateway"} {
		t.Run(witness, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w, file := newCopyWorld(t)
				g := w.addCopyGate("gw-1", "key 1", nil)
				snapshot := w.snapshotRun17()
				backup := w.copyDataFolder(t)
				g.connect()
				w.eraseEndUser(transcriptUser)
				original := w.listErasedUsers()
				atGateway := w.c.retention.Erasures.Signed(nil)
				for _, e := range w.c.retention.Erasures.All() {
					if strings.Contains(string(e.Body), "Ada") {
						t.Errorf("gateways get the reason of the erasure: %s", e.Body)
					}
				}
				w.stop()
				w.dir = backup
				w.clock.advance(time.Minute)
				if witness == "gateway" {
					must(t, os.Remove(file))
				}
				w.start()
				if witness == "gateway" {
					if len(w.listErasedUsers()) > 0 {
						t.Fatal("the user is erased already, so nothing is tested")
					}
					_, err := w.c.reconcile.CompareErasures(t.Context(), &order.ErasedSet{Signed: atGateway})
					must(t, err)
				}
				w.bad(410, "evidence_erased", "POST", "/transcripts/read", readFirstSnapshot)
				w.eventually(func() bool { return !w.hasEvidenceFile(snapshot.Transcripts[0].SHA256) })
				w.restart()
				if repeated := w.listErasedUsers(); !slices.Equal(repeated, original) {
					t.Errorf("gateways are told %v, want only %v, which they have carried out", repeated, original)
				}
			})
		})
	}
}

func TestCopies_ExpiredPromptsStayErasedAfterARestore(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"prompts", "evidence"} {
		t.Run(last, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w, _ := newCopyWorld(t)
				g := w.addCopyGate("gw-1", "key 1", nil)
				sealed := w.snapshotRun17()
				backup := w.copyDataFolder(t) // It has no retention rule.
				g.connect()
				w.applyPlan(w.keepingPlan(alone, "prompts 30d", "evidence 60d"), 0)
				w.later(40 * aDay)
				w.erases("prompts", 1)
				redacted := w.sealed("e-1")
				if last == "evidence" {
					w.later(30 * aDay)
					w.erases("evidence", 1)
				}
				w.stop()
				w.dir = backup
				w.start()

				w.bad(410, "evidence_erased", "POST", "/transcripts/read", readFirstSnapshot)
				w.eventually(func() bool { return !w.hasEvidenceFile(sealed.Transcripts[0].SHA256) })
				want := map[string]string{"prompts": "intact", "evidence": "erased"}[last]
				if v := w.sealed("e-1"); v.SHA256 != redacted.SHA256 || v.Stored != want || w.hasEvidenceFile(sealed.SHA256) {
					t.Errorf("got %+v, want only the redacted document, which is %s", v, want)
				}
				w.restart()
				if redactions := w.entriesOf(entry.TypeEvidenceRedacted); len(redactions) != 1 {
					t.Errorf("the audit log has %q", redactions)
				}
			})
		})
	}
}

func TestCopies_NoneIsMadeFromAGatewayThatHasNotErasedYet(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", nil)
		w.eraseEndUser(transcriptUser)
		if v := w.snapshotRun17(); len(v.Transcripts) > 0 {
			t.Errorf("the snapshot has %+v", v.Transcripts)
		}
		if texts, missing := w.readTranscript(readRun17); len(texts) > 0 || len(missing) != 1 {
			t.Errorf("a read returns %q without %+v", texts, missing)
		}
		p := w.bad(422, "invalid_field", "POST", "/evaluations", replayFirstRequest)
		if !strings.Contains(p.Detail, "was erased") {
			t.Errorf("a replay is refused with %q", p.Detail)
		}
	})
}

func TestCopies_AreErasedWithAUserWhomNoStepNames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", func(answer *order.Transcript) {
			answer.Users = []order.SessionUsers{{Org: "acme", Session: "run-17", Users: []string{otherTranscriptUser}}}
		})
		w.snapshotRun17()
		w.eraseEndUser(otherTranscriptUser)
		w.bad(410, "evidence_erased", "POST", "/transcripts/read", readFirstSnapshot)
	})
}

const replayFirstRequest = `{"from":["r-1"],"dataset":{"fail_if":"true","incident_version":"sim-large-0"},"incident":"i-1","reason":"test the fix"}`

const blockInIncident = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-1","reason":"abuse"}`

func (w *world) isEvalFileDeleted(id string) bool {
	file := core.Read(w.c.Core, func(s *state.State) incident.Attachment { return *correct.EvalFile(s, s.Evaluations.Get(id)) })
	_, err := w.c.casework.Files.Stat(file.SHA256)
	return !file.RemovedAt.IsZero() && errors.Is(err, blob.ErrNotFound)
}

func TestCopies_InEvalsAreErasedOnceTheyGateNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", func(answer *order.Transcript) {
			if len(answer.Rebuilt) > 0 && answer.Rebuilt[0].ID == "r-3" {
				answer.Rebuilt[0].Origin.Users = []string{otherTranscriptUser}
			}
		})
		w.open(`{"title":"another incident"}`)
		w.ok(201, "POST", "/evaluations", replayFirstRequest, nil)
		for _, request := range []string{"r-2", "r-3"} {
			w.ok(201, "POST", "/evaluations", strings.NewReplacer("r-1", request, "i-1", "i-2").Replace(replayFirstRequest), nil)
		}
		w.create(blockInIncident)

		remains := w.eraseEndUser(transcriptUser).Remains
		named := slicesx.Filter(remains, func(c api.RemainingCopy) bool { return c.Kind == api.RemainsInEval })
		if len(named) != 1 || named[0].IDs[0] != "ev-1" {
			t.Errorf("the erasure names %+v, want only ev-1", named)
		}
		w.eventually(func() bool { return w.isEvalFileDeleted("ev-2") })
		if w.isEvalFileDeleted("ev-1") {
			t.Fatal("the erasure has retired an eval that gates a restoration")
		}

		w.restart()
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"fixed"}`, nil)
		w.eventually(func() bool { return w.isEvalFileDeleted("ev-1") })
		if w.isEvalFileDeleted("ev-3") {
			t.Error("the eval with another user's request was deleted")
		}
	})
}

// addUnrecordedPrompt connects a gateway without transcripts, whose system prompt snapshots keep in their document.
func (w *world) addUnrecordedPrompt() {
	g := w.gate("gw-2", true)
	g.snapshots(honest("gw-2", "another system prompt"))
	g.beat()
}

func TestCopies_AnErasureNamesWhatRemains(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		expect := func(user string, want ...string) []api.RemainingCopy {
			t.Helper()
			remains := w.eraseEndUser(user).Remains
			got := slicesx.Map(remains, func(c api.RemainingCopy) string { return words.Join(" ", c.Kind, strings.Join(c.IDs, ",")) })
			if !slices.Equal(got, append(want, api.RemainsOutside)) {
				t.Fatalf("the erasure of %s names %q, want %q", user, got, want)
			}
			return remains
		}
		w.addCopyGate("gw-1", "key 1", func(answer *order.Transcript) {
			if len(answer.Rebuilt) > 0 && answer.Rebuilt[0].ID == "r-2" { // as from release 0.4
				answer.Rebuilt[0].Origin = nil
			}
		})
		expect(otherTranscriptUser)

		w.addUnrecordedPrompt()
		w.snapshotRun17()
		w.ok(201, "POST", "/evaluations", replayFirstRequest, nil)
		w.create(blockInIncident) // The evals gate its restoration.
		expect(otherTranscriptUser, "system_prompts")
		w.ok(201, "POST", "/evaluations", strings.Replace(replayFirstRequest, "r-1", "r-2", 1), nil)
		expect(otherTranscriptUser, "system_prompts", "eval ev-2")
		remains := expect(transcriptUser, "system_prompts e-1", "eval ev-1", "eval ev-2")

		detach := remains[1].Action
		w.ok(200, "DELETE", "/incidents/"+detach.ID+"/attachments/"+detach.Args[0]+"?reason=erasure", "", nil)
		expect(transcriptUser, "system_prompts e-1", "eval ev-2")

		_, err := w.c.Execute(t.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
			pause := order.Pause{ID: "h-1", Correction: "c-1", Session: "run-17", Until: w.clock.Now().Add(time.Hour)}
			return []core.Draft{{Kind: entry.TypeHoldPaused, Body: entry.PausedBody{Pause: pause}}}, nil
		})
		must(t, err)
		w.clock.advance(10 * time.Minute) // The gateway's lease ends.
		expect(transcriptUser, "gateway gw-1,gw-2", "system_prompts e-1", "eval ev-2", "pause h-1")
	})
}

func TestCopies_AnErasureThatNeedsApprovalNamesWhatWillRemain(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", nil)
		w.addUnrecordedPrompt()
		w.snapshotRun17()
		w.rules(house, nil)
		w.prove(w.token)
		status, _, data := w.by(w.token, "POST", "/users/erase", `{"user":"`+transcriptUser+`","reason":"asked for it"}`)
		var waiting struct {
			Warnings []api.Warning `json:"warnings"`
		}
		must(t, json.Unmarshal(data, &waiting))
		if status != 202 || len(waiting.Warnings) == 0 || !strings.Contains(waiting.Warnings[0].Detail, "such as e-1") {
			t.Errorf("got %d and %s", status, data)
		}
	})
}

func TestCopies_InSnapshotsAreEncrypted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", nil)
		file := w.snapshotRun17().Transcripts[0]
		data, err := w.c.evidence.Evidence.Store.Get(file.SHA256)
		must(t, err)
		var stored struct {
			Key     []byte `json:"key"`
			Content []byte `json:"content"`
		}
		must(t, json.Unmarshal(data, &stored))
		if !file.Encrypted || string(stored.Key) != "encrypted with key 1" || bytes.Contains(stored.Content, []byte(plantedPhrase)) || len(w.disk(plantedPhrase)) > 0 {
			t.Fatalf("got %+v with the content %s", file, data)
		}
		if texts, _ := w.readTranscript(readFirstSnapshot); !slices.Equal(texts, []string{plantedPhrase}) || len(w.entriesOf("transcripts.used")) != 1 {
			t.Fatalf("got %q, and the audit log has %q", texts, w.entriesOf("transcripts.used"))
		}

		w.clock.advance(10 * time.Minute) // The gateway is gone.
		w.addCopyGate("gw-2", "key 2", nil)
		p := w.bad(503, "unavailable", "POST", "/transcripts/read", readFirstSnapshot)
		if !strings.Contains(p.Detail, "gw-2: the gateway has another transcript key") || !strings.Contains(p.Detail, "former_keys") {
			t.Errorf("without the key, the error is %q", p.Detail)
		}
		w.addCopyGate("gw-3", "key 1", nil)
		if texts, _ := w.readTranscript(readFirstSnapshot); !slices.Equal(texts, []string{plantedPhrase}) {
			t.Errorf("through another gateway with the key, got %q", texts)
		}
	})
}

func TestCopies_AreLeftOutIfNoGatewayEncryptsThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := newCopyWorld(t)
		w.addCopyGate("gw-1", "key 1", func(answer *order.Transcript) { answer.Key = nil })
		v := w.snapshotRun17()
		if len(v.Transcripts) > 0 || len(v.Missing) != 1 || !strings.Contains(v.Missing[0].Why, "no gateway could encrypt it") {
			t.Errorf("got %+v", v)
		}
	})
}
