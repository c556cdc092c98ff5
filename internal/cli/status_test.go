package cli

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestExplainCaller_MentionsRefusalOnlyIfThereIsOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for outcome, isRefused := range map[string]bool{"refused": true, "fallback": false} {
			models := []api.ExplainedModel{{Outcome: "served"}, {Outcome: outcome, Refuse: []string{"c-1"}, Change: []string{"c-2"}}}
			r := newFake(t).on("GET /explain", 200, toJSON(t, api.Explanation{Models: models})).run(t, "explain", "user=u-17")
			r.want(t, 0, "These corrections...: c-2")
			if strings.Contains(r.out, "refusal") != isRefused {
				t.Errorf("%s:\n%s", outcome, r.out)
			}
		}
	})
}

func TestStatusWatch_LeavesOutWhatSaysNothingNew(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var stream, want strings.Builder
		for _, event := range []struct{ name, data, line string }{
			{"ack", `{"gateway":"gw-1","phase":"accepted","revision":7}`, ""},
			{"ack", `{"gateway":"gw-1","phase":"enforcing","revision":7,"cut":2}`, "ack  gw-1 now enforces policy revision 7 and interrupted 2 running requests"},
			{"point", `{"name":"gw-1","state":"synced","revision":7}`, "point  gw-1 is synced at policy revision 7"},
			{"point", `{"name":"gw-1","state":"synced","revision":8}`, ""},
			{"works", `{"at":"2026-11-20T12:00:00Z","type":"works","gateway":"gw-1",` +
				`"works":[{"id":"b-1","kind":"batch","stop":"cancelled","correction":"c-1"},{"id":"b-2","kind":"batch"}]}`,
				"12:00:00.000  works  gw-1: batch b-1 canceled by c-1"},
		} {
			stream.WriteString("event: " + event.name + "\ndata: " + event.data + "\n\n")
			if event.line != "" {
				want.WriteString(event.line + "\n")
			}
		}
		f := newFake(t).
			on("GET /events", 200, stream.String()).
			on("GET /events", 403, `{"detail":"The token was revoked.","status":403}`)
		if r := f.run(t, "status", "--watch"); r.out != want.String() {
			t.Errorf("got:\n%s\nwant:\n%s", r.out, &want)
		}
	})
}

func TestGateways_DeleteThoseThatAreStale(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const list = `{"points":[{"name":"pod-a","state":"stale"},{"name":"pod-b","state":"synced"},{"name":"pod-c","state":"stale"}]}`
		f := newFake(t).on("GET /points", 200, list).on("DELETE /points/pod-a", 204, "").on("DELETE /points/pod-c", 204, "")
		f.run(t, "gateways").want(t, 0, "hint: ...andon gateways delete pod-a pod-c\n")
		f.run(t, "gateways", "delete", "pod-a", "pod-c").want(t, 0, "Deleted gateway pod-a.", "Deleted gateway pod-c.")
		f.run(t, "gateways", "delete").want(t, 2)
	})
}
