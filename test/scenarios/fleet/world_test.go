package fleet

import (
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/ops"
)

const config = `
gateway:
  hooks: {agents: true}
  upstreams:
    - {name: sim, wire: all, account: pass, base_url: "` + apptest.ProviderURL + `"}
  models:
    - {name: sim-large, upstream: sim}
    - {name: sim-small, upstream: sim}
`

// approvalPlan asks a second operator to confirm a correction that affects most of the traffic.
const approvalPlan = `andon: 1
org: acme
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [first, second], roles: [administrator]}]
surfaces: [{name: api, route: gateway, owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}, {name: sim-small, surfaces: [api], owner: operations}]
authority:
  - {name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}
  - {name: broad, acts: [tighten], share_over: 0.5, roles: [administrator], approvals: 1, approvers: [administrator], within: 1h, then: stay}
`

// world is an installation with its customers.
type world struct {
	*apptest.Installation
	t       *testing.T
	keys    map[string]string // by organization
	batches map[string]string // by organization
}

func startWorld(t *testing.T, gateways int) *world {
	in := apptest.Start(t, apptest.Options{Gateways: gateways, Config: config, Log: io.Discard})
	w := &world{Installation: in, t: t, keys: map[string]string{}, batches: map[string]string{}}
	for _, org := range customers {
		w.keys[org] = w.CreateKey(org)
		w.run("callers", "contacts", "create", "--org", org, "--email", "desk@"+org+".example")
	}
	folder := t.TempDir()
	w.must(os.WriteFile(filepath.Join(folder, "plan.yaml"), []byte(approvalPlan), 0o600))
	w.run("operators", "create", "second", "--role", "administrator")
	w.run("plan", "apply", folder, "--reason", "first plan")
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) run(args ...string) string {
	w.t.Helper()
	output, code := w.RunCommand(args...)
	if code != 0 {
		w.t.Fatalf("%q exited with %d:\n%s", args, code, output)
	}
	return output
}

// tell adds a line to the story.
func (w *world) tell(text string) { w.t.Log(time.Now().UTC().Format(time.TimeOnly), text) }

// playOn plays the traffic, stops the model, and returns what Andon has decided. The traffic has its own goroutine,
// so replacements do not change its timing.
func (s *scenario) playOn(t *testing.T, gateways int) outcome {
	w := startWorld(t, gateways)
	var isOver atomic.Bool
	var traffic sync.WaitGroup
	defer traffic.Wait()
	traffic.Go(func() {
		defer isOver.Store(true)
		for _, e := range s.episodes {
			w.tell(e.title)
			e.play(w)
		}
	})
	random := rand.New(rand.NewPCG(s.seed, 1))
	for gateways > 1 && !isOver.Load() {
		time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
		old := choose(random, w.ListGateways()...)
		w.tell(w.ReplaceGateway(old) + " has replaced " + old)
	}
	traffic.Wait()

	w.run("incidents", "create", "Wrong answers", "--model", stoppedModel)
	w.tell(w.run("stop", stoppedModel, "--incident", "i-1", "--reason", "harmful", "--yes"))
	time.Sleep(30 * time.Second)
	return w.readOutcome()
}

// readOutcome asks the control plane and the provider what has happened.
func (w *world) readOutcome() outcome {
	stop, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetCorrection, "c-1"))
	w.must(err)
	return outcome{
		recipients:        w.listRecipients(),
		canceled:          w.listCanceled(),
		cases:             w.listCases(),
		needsConfirmation: stop.Ratification != nil && stop.Ratification.State == "pending",
		hasLoop:           strings.Contains(w.run("signals", "list", "--type", "session.loop", "-o", "json"), session),
		reportsSpread:     w.reportsSpread(),
	}
}

func (w *world) listRecipients() (orgs []string) {
	notice := api.NewNotice{To: []string{"customers"}, Incident: "i-1"}
	preview, err := ops.Do(w.t.Context(), w.Operator, ops.Send(ops.PreviewNotice, notice))
	w.must(err)
	incident, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetIncident, "i-1"))
	w.must(err)
	for _, row := range incident.Told {
		if row.Kind == api.ToldCustomer {
			orgs = append(orgs, row.Name)
		}
	}
	if preview.Recipients != len(orgs) || preview.AudienceGap != "" {
		w.t.Errorf("rule 1: the incident lists %v, and the notice goes to %v with the gap %q", orgs, preview.ListRecipients(), preview.AudienceGap)
	}
	slices.Sort(orgs)
	return orgs
}

func (w *world) listCanceled() (orgs []string) {
	for org, id := range w.batches {
		batch := w.send(org, http.MethodGet, apptest.ProviderURL+"/v1/batches/"+id, jsonType, "")
		if strings.HasPrefix(batch.Status, "cancel") {
			orgs = append(orgs, org)
		}
	}
	slices.Sort(orgs)
	return orgs
}

// listCases returns the titles of all cases that are not about an agent session.
func (w *world) listCases() (titles []string) {
	list, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.ListCases))
	w.must(err)
	for _, listed := range list.Cases {
		c, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetTriageCase, listed.ID))
		w.must(err)
		if !strings.HasPrefix(c.Signals[0].Type, "session.") {
			titles = append(titles, c.Title)
		}
	}
	slices.Sort(titles)
	return titles
}

func (w *world) reportsSpread() bool {
	overview, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetOverview))
	w.must(err)
	return slices.ContainsFunc(overview.Waiting, func(item api.WaitingItem) bool { return item.Kind == "spread-sessions" })
}
