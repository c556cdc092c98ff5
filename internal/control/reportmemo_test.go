package control

import (
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/execution/legalorders"
	"andon/internal/control/preparation/oversight"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
)

// newReportReader returns a function that reads the readiness report and the response metrics. It has memos of its own.
func (w *world) newReportReader() func(*state.Operator) string {
	c := w.c
	metrics := measures.New(c.Core, c.fleet, c.traffic)
	orders := legalorders.New(c.Core, c.correct, c.fleet, c.registry, c.preview)
	reports := oversight.New(c.Core, c.fleet, c.registry, c.readiness, metrics, c.reviews, c.filings, orders)
	return func(op *state.Operator) string {
		response := httptest.NewRecorder()
		for _, route := range []core.Route{reports.Module().Routes[0], metrics.Module().Routes[0]} {
			must(w.t, route.Serve(&core.Call{W: response, R: httptest.NewRequest("GET", "/", nil), Op: op}))
		}
		return response.Body.String()
	}
}

// pickLateChange returns the path and body of a command, which is often about a record that has ended.
func pickLateChange(random *rand.Rand, records, n int) (path, body string) {
	pick := func(prefix string) string { return fmt.Sprint(prefix, 1+random.IntN(records)) }
	in, other, correction, triage := "/incidents/"+pick("i-"), pick("i-"), pick("c-"), "/cases/"+pick("t-")
	commands := [][2]string{
		{"/corrections", fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["late-%d"]},"reason":"r","incident":%q}`, n, other)},
		{"/corrections/" + correction + "/lift", `{"reason":"r"}`},
		{"/restore", `{"reason":"r","before":"` + correction + `"}`},
		{"/incidents", `{"title":"t","corrections":["` + correction + `"]}`},
		{in + "/close", `{"reason":"false_positive","text":"t"}`},
		{in + "/reopen", `{"reason":"r"}`},
		{in + "/merge", `{"into":"` + other + `","reason":"r"}`},
		{in + "/split", `{"title":"zebra again","reason":"r"}`},
		{in + "/severity", `{"severity":"SEV-2","reason":"r"}`},
		{in + "/times", `{"name":"started_at","value":"2098-12-31T03Z","reason":"r"}`},
		{in + "/redactions", `{"text":"zebra","category":"trade_secret","reason":"r"}`},
		{in + "/marking", `{"marking":{"need_to_know":{"operators":["op-77"]}},"reason":"r"}`},
		{"/after-actions/" + other + "/findings", `{"origins":["misuse"]}`},
		{triage + "/reopen", `{"reason":"r"}`},
		{triage + "/join", `{"incident":"` + other + `","reason":"r"}`},
	}
	command := commands[random.IntN(len(commands))]
	return command[0], command[1]
}

// newFinishedWorld returns a control plane with a state cache, whose incidents are closed and whose corrections have ended.
func newFinishedWorld(t *testing.T, records int) *world {
	w := newWorld(t, nil)
	w.stop()
	w.clock = &clock{now: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)}
	w.cached = true
	w.start()
	for n := 1; n <= records; n++ {
		w.ok(201, "POST", "/signals", fmt.Sprintf(`{"type":"safety.alert","source":"monitor","title":"t","severity":"SEV-4","group":"g-%d"}`, n), nil)
		w.clock.advance(time.Duration(n) * time.Minute)
		block := w.create(fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-%d"]},"reason":"r"}`, n))
		if n < records { // The last case and correction belong to no incident.
			w.open(fmt.Sprintf(`{"title":"zebra %d","severity":"SEV-4","cases":["t-%d"],"corrections":[%q]}`, n, n, block.ID))
		}
		w.ok(200, "POST", "/corrections/"+block.ID+"/lift", `{"reason":"r"}`, nil)
		if n < records {
			w.closesAs(fmt.Sprint("i-", n), incident.CloseResolved)
		}
	}
	return w
}

func TestMemo_ReportsStayTheSameAsWithoutIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const records = 6
		w := newFinishedWorld(t, records)
		commanders := authority.SetOf(authority.Commander)
		readers := []*state.Operator{{ID: "op-77", Roles: commanders}, {ID: "op-78", Roles: commanders}}
		readWithMemos := w.newReportReader()
		random := rand.New(rand.NewPCG(1, 2))
		steps := 400
		if testing.Short() {
			steps = 40
		}
		for n := range steps {
			must(t, w.state.Save()) // so that finished records leave memory
			for _, op := range readers {
				size := w.log.Size()
				got, want := readWithMemos(op), w.newReportReader()(op)
				if got != want && size == w.log.Size() { // A background job may write between the two.
					t.Fatalf("after %d commands, %s reads:\n%s\nwithout memos:\n%s", n, op.ID, got, want)
				}
				if n == 0 && !strings.Contains(got, "zebra 1") {
					t.Fatalf("the report lacks the first incident:\n%s", got)
				}
			}
			readers[0], readers[1] = readers[1], readers[0]
			w.clock.advance(time.Minute)
			path, body := pickLateChange(random, records, n)
			if status := w.do("POST", apiRoot+path, body, nil).StatusCode; status >= 500 {
				t.Fatalf("%s: status %d\n%s", path, status, w.logs)
			}
		}
	})
}

func TestMemo_KeepsTheResultOfAClosedIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newFinishedWorld(t, 2)
		var memo state.Memo[int]
		computed := 0
		count := func(*incident.Incident) int {
			computed++
			return computed
		}
		w.eventually(func() bool { // A background job may still write about the incident.
			must(w.t, w.state.Save())
			return core.Read(w.c.Core, func(s *state.State) bool {
				first := state.RecallIncident(&memo, s, incident.Reader{}, 0, count)
				return state.RecallIncident(&memo, s, incident.Reader{}, 0, count) == first
			})
		})
	})
}
