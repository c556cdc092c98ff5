package integration

import (
	"bytes"
	"crypto/tls"
	"encoding/json/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/credential"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/order"
)

// A joinedPod has joined, and uses only the API.
type joinedPod struct {
	t      *testing.T
	secure *tls.Config
}

func joinPod(t *testing.T, name string) *joinedPod {
	t.Helper()
	p := &joinedPod{t: t, secure: &tls.Config{InsecureSkipVerify: true}} // The test's network has no other server.
	dir := t.TempDir()
	key := require(credential.OpenKey(dir))
	var grant credential.Grant
	p.expect("", ops.JoinGateway.Spec, api.Join{Gateway: name, Secret: apptest.JoinSecret, Request: require(credential.NewRequest(key))}, &grant)
	p.secure = require(credential.Keep(dir, grant, key, credential.Token{}, nil)).Client()
	return p
}

// expect sends a request, and checks the code of its error, which is "" for a success.
func (p *joinedPod) expect(code string, operation *ops.Spec, in, out any) {
	p.t.Helper()
	transport := &http.Transport{DialContext: bubble.Network(p.t).DialContext, TLSClientConfig: p.secure, DisableKeepAlives: true}
	response := require((&http.Client{Transport: transport}).Post(apptest.ControlURL+operation.URL(), "application/json", bytes.NewReader(require(json.Marshal(in)))))
	defer response.Body.Close()
	var problem api.Problem
	if response.StatusCode >= 300 {
		out = &problem
	}
	if out != nil {
		if err := json.UnmarshalRead(response.Body, out); err != nil {
			p.t.Fatal(err)
		}
	}
	if problem.Code != code {
		p.t.Fatalf("%s has the error %q instead of %q: %s", operation.Route, problem.Code, code, problem.Detail)
	}
}

func (p *joinedPod) checkIn(q order.CheckIn) (answer order.CheckInAnswer) {
	p.t.Helper()
	p.expect("", ops.CheckIn.Spec, q, &answer)
	return answer
}

func expectExit(t *testing.T, in *apptest.Installation, want int, args ...string) string {
	t.Helper()
	output, code := in.RunCommand(args...)
	if code != want {
		t.Fatalf("andon %q exits with %d instead of %d: %s", args, code, want, output)
	}
	return output
}

func TestFetchPolicy_MakesStopsWaitForTheGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		p := joinPod(t, "pod")
		if answer := p.checkIn(order.CheckIn{}); !answer.Leads || answer.MustRejoin || answer.Withheld != "" {
			t.Errorf("the answer is %+v", answer)
		}
		expectExit(t, in, 0, "stop", "sim-large", "--reason", "test", "--yes") // The pod has no policy, so it serves nothing.

		var policy order.PolicyAnswer
		p.expect("", ops.FetchPolicy.Spec, order.PolicyRequest{Subject: order.SubjectSync, Data: []byte(`{}`)}, &policy)
		if len(policy.Data) == 0 {
			t.Error("the policy is empty")
		}
		if output := expectExit(t, in, 4, "stop", "sim-small", "--reason", "test", "--yes"); !strings.Contains(output, "pod (stale") {
			t.Error("the stop does not name the pod:", output)
		}
	})
}

func TestCheckIn_RefusesWhoeverIsNotWelcome(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		withSecret := order.CheckIn{Secret: apptest.JoinSecret}
		expectRefused := func(p *joinedPod, secret string) {
			t.Helper()
			p.expect("credential_refused", ops.CheckIn.Spec, order.CheckIn{Secret: secret}, nil)
			p.expect("credential_refused", ops.FetchPolicy.Spec, order.PolicyRequest{Secret: secret, Subject: order.SubjectSync}, nil)
		}
		expectRefused(&joinedPod{t: t, secure: &tls.Config{InsecureSkipVerify: true}}, apptest.JoinSecret)

		revoked := joinPod(t, "revoked")
		expectExit(t, in, 0, "gateways", "revoke", "revoked", "--reason", "test")
		expectRefused(revoked, apptest.JoinSecret)

		unrecorded := joinPod(t, "unrecorded")
		unrecorded.expect("", ops.LeaveFleet.Spec, struct{}{}, nil)
		expectRefused(unrecorded, "")
		expectRefused(unrecorded, apptest.JoinSecret+"x")
		if !unrecorded.checkIn(withSecret).MustRejoin {
			t.Error("a pod that the audit log lacks is not told to join again")
		}

		expectExit(t, in, 0, "gateways", "join-tokens", "revoke", "jt-1", "--reason", "test")
		expectRefused(unrecorded, apptest.JoinSecret)
	})
}

func TestCheckIn_RejectsBadInput(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		apptest.Start(t, apptest.Options{})
		p := joinPod(t, "pod")
		p.checkIn(order.CheckIn{Holds: make([]order.Position, 64)})
		p.expect("invalid_field", ops.CheckIn.Spec, order.CheckIn{Holds: make([]order.Position, 65)}, nil)
		p.expect("invalid_field", ops.FetchPolicy.Spec, order.PolicyRequest{Subject: order.SubjectBeat}, nil)
		p.expect("invalid_field", ops.FetchPolicy.Spec, order.PolicyRequest{Subject: order.SubjectList, Data: []byte("{")}, nil)

		p.checkIn(order.CheckIn{Emergencies: [][]byte{[]byte("not an order")}})
		time.Sleep(time.Second)
		if kept := p.checkIn(order.CheckIn{}).Emergencies; len(kept) > 0 {
			t.Errorf("the leader passes on %q", kept)
		}
	})
}

func TestCheckIn_WithholdsAPolicyThatAGatewayHasOvertaken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		in.CreateKey("acme")
		running := joinPod(t, "running")
		newcomer := joinPod(t, "newcomer")
		current := running.checkIn(order.CheckIn{}).Policy
		in.CreateKey("globex")
		running.checkIn(order.CheckIn{Holds: []order.Position{current}})
		if reason := newcomer.checkIn(order.CheckIn{}).Withheld; reason != "" {
			t.Error("a gateway that is behind holds up new pods:", reason)
		}
		running.checkIn(order.CheckIn{Holds: []order.Position{{Revision: current.Revision + 5, Head: order.Hash{1}}}})
		if reason := newcomer.checkIn(order.CheckIn{}).Withheld; !strings.Contains(reason, "newer policy") {
			t.Errorf("after a report of an unknown revision, the reason is %q", reason)
		}
	})
}

// Pods may have joined while the control plane's disk was full, and the next process does not know them.
func TestStop_WaitsForUnrecordedPodsAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		unrecorded := joinPod(t, "unrecorded")
		unrecorded.expect("", ops.LeaveFleet.Spec, struct{}{}, nil)

		in.RestartControl()
		began := time.Now()
		expectExit(t, in, 0, "stop", "sim-large", "--reason", "test", "--yes")
		if took := time.Since(began); took < 2*time.Second {
			t.Errorf("the stop claimed every gateway after %s", took)
		}

		in.RestartControl()
		time.AfterFunc(2*time.Second, func() {
			unrecorded.checkIn(order.CheckIn{Secret: apptest.JoinSecret, Holds: make([]order.Position, 1)})
		})
		if output := expectExit(t, in, 4, "stop", "sim-small", "--reason", "test", "--yes"); !strings.Contains(output, "unrecorded (stale") {
			t.Error("the stop does not name the pod:", output)
		}

		unrecorded.expect("", ops.LeaveFleet.Spec, struct{}{}, nil)
		gateways := require(ops.Do(t.Context(), in.Operator, ops.Call(ops.ListPoints))).Points
		if slices.ContainsFunc(gateways, func(g api.Point) bool { return g.Name == "unrecorded" }) {
			t.Error("the pod is still listed after its departure")
		}
	})
}
