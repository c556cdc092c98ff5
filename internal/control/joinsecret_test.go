package control

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/runs"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/credential"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

const testJoinSecret = "0123456789abcdef0123456789abcdef"

// newSecretJoiners returns a world with a fake clock, whose join secret is jt-1.
func newSecretJoiners(t *testing.T) *joiners {
	j := newJoiners(t)
	config, file := j.config, filepath.Join(t.TempDir(), "revocations")
	j.config = func(c *core.Config) { config(c); c.Revocations, c.Joining.Secret = file, testJoinSecret }
	j.clock = &clock{now: time.Now()}
	j.restart()
	j.awaitRecords(t)
	return j
}

func (j *joiners) awaitRecords(t *testing.T) {
	j.c.WakeBackground()
	j.clerk(t, func() bool { return !j.c.anythingToRecord() })
}

func (j *joiners) startPod(name string) credential.Grant {
	j.t.Helper()
	grant, _ := j.join(credential.Token{Gateway: name, Secret: testJoinSecret})
	j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: name, Boot: grant.Credential})
	return grant
}

func (j *joiners) refusePod(name string, status int, code string) {
	j.t.Helper()
	_, csr := request(j.t)
	j.bad(status, code, "POST", "/join", joinText(name, testJoinSecret, csr))
}

func (j *joiners) gatewayStates() map[string]string {
	var list api.PointList
	j.ok(200, "GET", "/points", "", &list)
	states := map[string]string{}
	for _, p := range list.Points {
		states[p.Name] = p.State
	}
	return states
}

func TestJoinSecret_Names(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newSecretJoiners(t)
		j.join(j.make("one-time", ""))
		j.make("promised", "")
		j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "shared", Boot: "b"})
		first := j.startPod("pod")
		j.refusePod("pod", 409, "point_live")

		j.clock.advance(time.Minute)
		for _, name := range []string{"one-time", "promised", "shared", "gw-local", "control"} {
			j.refusePod(name, 403, "join_token_other")
		}
		if j.c.fleet.Leave(t.Context(), "one-time") == nil {
			t.Error("a gateway with a one-time token removed itself")
		}
		j.startPod("pod")
		if _, err := j.c.Admits(leaf(t, first)); err == nil {
			t.Error("the replaced pod's certificate still works")
		}
		j.ok(200, "POST", "/points/pod/revoke", `{"reason":"r"}`, nil)
		j.clock.advance(2 * fleet.VanishedAfter)
		j.awaitRecords(t)
		j.refusePod("pod", 403, "credential_refused")
	})
}

func TestJoinSecret_VanishedGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newSecretJoiners(t)
		grant := j.startPod("pod")
		j.join(j.make("machine", ""))
		j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "machine", Boot: "b"})
		expectAfter := func(d time.Duration, want string) {
			t.Helper()
			j.clock.advance(d)
			j.awaitRecords(t)
			if states := j.gatewayStates(); states["pod"] != want || states["machine"] == "" {
				t.Fatalf("the gateways are %v, want the pod %q", states, want)
			}
		}
		expectAlert := func(want bool) {
			t.Helper()
			if open := core.Read(j.c.Core, func(s *state.State) bool { return !s.Alert.Troubles["pod"][entry.TroubleSilent].IsZero() }); open != want {
				t.Fatalf("an alert about the pod is open: %t", open)
			}
		}
		expectAfter(10*time.Second, "synced")
		j.clock.advance(time.Minute)
		j.restart() // The time without a control plane does not count.
		expectAfter(0, "synced")
		expectAlert(false)
		expectAfter(10*fleet.VanishedAfter, "stale") // It may only be cut off.
		expectAlert(true)
		j.restart()
		expectAfter(0, "synced")
		expectAlert(true)
		j.clock.advance(time.Minute)
		j.ok(204, "DELETE", "/points/pod", "", nil)
		expectAfter(fleet.VanishedAfter, "")
		expectAlert(false)
		if _, err := j.c.Admits(leaf(t, grant)); err == nil {
			t.Error("the certificate still works")
		}
		expectAfter(2*fleet.VanishedAfter, "stale") // It has just shown that it is running.
		expectAlert(true)
	})
}

func TestJoinSecret_OnlyAPodThatRefusesRequestsLeavesByItself(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newSecretJoiners(t)
		for name, onStale := range map[string]string{"refusing": "refuse", "holding": "hold", "older": "", "observing": "refuse"} {
			j.join(credential.Token{Gateway: name, Secret: testJoinSecret})
			beat := order.Beat{Protocol: order.Protocol, Gateway: name, Boot: "b", Models: []string{"m-1", "m-2"}, Names: []order.ModelNames{{Name: "m-1", OnStale: "refuse"}, {Name: "m-2", OnStale: onStale}}}
			if name == "observing" {
				beat.Mode = order.ModeObserve
			}
			j.c.fleet.Heartbeat(beat)
		}
		j.awaitRecords(t)
		j.clock.advance(2 * fleet.VanishedAfter)
		j.awaitRecords(t)
		if states := j.gatewayStates(); len(states) != 3 || states["refusing"] != "" {
			t.Errorf("the gateways are %v", states)
		}
	})
}

func TestJoinSecret_ARestartCancelsAnUnrecordedDeparture(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newSecretJoiners(t)
		restarted := j.startPod("restarted")
		j.startPod("gone")
		j.awaitRecords(t)
		j.log.set(ledger.ErrFull)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, name := range []string{"restarted", "gone"} {
			if j.c.fleet.Leave(ctx, name) == nil {
				t.Fatal("a full ledger has recorded the departure of", name)
			}
		}
		j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "restarted", Boot: "second"})

		j.log.set(nil)
		testx.WaitFor(t, "the pod that stays away has left", func() bool {
			j.clock.advance(runs.RecordRest / 10)
			j.c.WakeBackground()
			return j.gatewayStates()["gone"] == ""
		})
		if _, err := j.c.Admits(leaf(t, restarted)); err != nil {
			t.Error("the running pod was cut off from stops:", err)
		}
		if err := j.c.fleet.Leave(t.Context(), "restarted"); err != nil {
			t.Error("the second process cannot leave:", err)
		}
	})
}

func TestJoinSecret_RevokedOrReplaced(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newSecretJoiners(t)
		j.backedUp(t)()
		grant := j.startPod("pod-1") // A restore alone does not end the secret.

		config := j.config
		j.config = func(c *core.Config) { config(c); c.Joining.Secret = "another " + testJoinSecret }
		j.restart()
		j.refusePod("pod-2", 403, "join_token_expired")

		j.config = config
		restore := j.backedUp(t)
		j.ok(200, "DELETE", "/join-tokens/jt-1?reason=leaked", "", nil)
		j.refusePod("pod-2", 403, "join_token_revoked")
		if _, err := j.c.Admits(leaf(t, grant)); err != nil {
			t.Error("a running gateway was cut off from stops:", err)
		}
		j.ok(200, "POST", "/points/pod-1/revoke", `{"reason":"r"}`, nil)
		restore()
		j.refusePod("pod-2", 403, "join_token_revoked")
		if _, err := j.c.Admits(leaf(t, grant)); err == nil {
			t.Error("the restore gave a revoked gateway its access back")
		}
	})
}
