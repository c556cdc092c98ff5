package cli

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

func TestRequests(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const list = `{"requests":[
		{"id":"r-1-2","at":"2026-11-20T11:59:00Z","took_ms":5,"gateway":"gw-1","model":"sim-large","org":"acme","key":"k-8","user":"00112233445566aa","outcome":"served","status":200},
		{"id":"r-1-1","at":"2026-11-20T11:58:00Z","took_ms":5,"gateway":"gw-2","model":"sim-large","org":"globex\u001b[2J\u202e","key":"k-9","outcome":"refused","status":503,"corrections":["c-1"],"shadows":["c-2"]}],
		"next":"7/r-1-1","total":2931,"callers":[{"org":"acme","key":"k-8","user":"00112233445566aa","requests":2900,"not_served":31,"last":"2026-11-20T11:59:00Z"}],"caller_count":3,
		"corrections":[],"lost":4,"missing":[{"gateway":"gw-3","why":"it has been silent since 03:10"},{"gateway":"gw-1","why":"it has deleted its earlier ones","until":"2026-11-20T11:00:00Z"}]}`
		f := newFake(t).on("GET /requests", 200, list)
		r := f.run(t, "requests", "alice", "--model", "sim-large", "--org", "acme", "--outcome", "not served", "--correction", "c-1", "--since", "2h", "--oldest", "--limit", "2")
		r.want(t, 0, "TIME ", "refused 503", "c-1 (shadow: c-2)", "k-8  00112233445566aa", "2 of 2,931...--limit", "next: andon explain r-1-1\n", "user=~00112233445566aa", " org=acme --preview",
			"warning: ...omit all requests...gw-3...it has been silent since 03:10", "warning: ...omit requests before...gw-1", "warning: ...gateways could not record 4 requests")
		if strings.ContainsAny(r.out, "\x1b\u202e") {
			t.Errorf("an org can control the terminal: %q", r.out)
		}
		q := f.sent("GET /requests")[0].query
		for name, want := range map[string]string{"who": "alice", "model": "sim-large", "org": "acme", "outcome": "not_served", "correction": "c-1", "order": "oldest", "limit": "2", "since": noon.Add(-2 * time.Hour).Format(time.RFC3339)} {
			if q.Get(name) != want {
				t.Errorf("%s is %q, want %q", name, q.Get(name), want)
			}
		}
		f.run(t, "requests", "--correction", "c-1", "--callers").want(t, 0, "REQUESTS  NOT SERVED", "2,900          31", "omits 2 other callers")
		newFake(t).on("GET /requests", 200, `{"callers":[{"org":"acme"},{"org":"globex"}],"caller_count":2}`).
			run(t, "requests", "--callers", "--limit", "1").want(t, 0, "acme", "omits 1 other caller")
		f.run(t, "requests", "list", "-o", "json").want(t, 0, `"id":"r-1-2"`, `"missing":[`)
		newFake(t).on("GET /requests", 200, `{"requests":[],"callers":[],"missing":[],"since":"2026-11-20T11:00:00Z"}`).run(t, "requests").
			want(t, 0, "No recorded requests match", "cover the time since 11-20 11:00:00")
		newFake(t).on("GET /requests", 200, `{"requests":[],"missing":[{"gateway":"gw-3","why":"it is silent"}]}`).run(t, "requests").
			want(t, 0, "so there may have been requests")
		f.run(t, "requests", "a", "b").want(t, 2)
	})
}

func TestRequests_OneWarningForReplacedGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const list = `{"requests":[],"callers":[],"missing":[{"gateway":"pod-a","why":"it left","until":"2026-11-20T11:00:00Z"},
		{"gateway":"pod-b","why":"it left","until":"2026-11-20T11:02:00Z"},{"gateway":"pod-c","why":"it left","until":"2026-11-20T11:01:00Z"}]}`
		r := newFake(t).on("GET /requests", 200, list).run(t, "requests")
		r.want(t, 0, "from gateway pod-b (it left). Earlier requests from pod-a, pod-c are missing")
	})
}

func TestTraffic(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /traffic", 200, `{"since":"2026-11-20T11:00:00Z","until":"2026-11-20T11:06:00Z","slot_seconds":60,"models":[
		{"model":"sim-large","served":[80,40,10,0,1,0],"refused":[0,0,0,80,70,0]},{"model":"sim-small","served":[1,0,0,0,0,0]}],"missing":[{"gateway":"gw-3","why":"it has not answered within 500ms"}]}`)
		f.run(t, "traffic", "sim-large", "--since", "6h").wantGolden(t, 0, "served             131  █▄▁ ▁\n", "refused            150     █▇\n")
		if q := f.sent("GET /traffic")[0].query; q.Get("model") != "sim-large" || q.Get("slot") != "360" || q.Get("since") != noon.Add(-6*time.Hour).Format(time.RFC3339) {
			t.Errorf("asked for %v", q)
		}
		newFake(t).on("GET /traffic", 200, `{"since":"2026-11-20T11:00:00Z","until":"2026-11-20T12:00:00Z","slot_seconds":60,"models":[],"missing":[]}`).run(t, "traffic").wantGolden(t, 0)
	})
}

func TestTraffic_PointsToChecks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /traffic", 200, `{"since":"2026-11-20T11:00:00Z","until":"2026-11-20T12:00:00Z","slot_seconds":60,"models":[],"missing":[]}`)
		f.on("GET /requests", 200, `{"requests":[{"hook":"codex"}],"total":21}`)
		f.run(t, "traffic").want(t, 0, "Agent hooks sent 21 checks", "andon requests")
	})
}

func TestRequests_ExplainsARejectedBudget(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "requests", "list", "--budget", "5").want(t, 2, "must be a duration with a unit", "--budget 5s")
	})
}
