package cli

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestEmergencySignNeedsNothingButTheKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	key, file := filepath.Join(dir, "e.key"), filepath.Join(dir, "order.json")
	run := func(args ...string) result { return runWith(t, term.Env{Args: append([]string{"emergency"}, args...)}) }

	run("keygen", "-f", key).want(t, 0, "Public key: andon-ed25519:", "emergency_trust")
	run("keygen", "-f", key).want(t, 1, "never overwrites")
	if fi, err := os.Stat(key); err != nil || fi.Mode().Perm() != 0o600 {
		t.Fatalf("key file: %v %v", fi, err)
	}
	signer, err := order.LoadOrCreate(key)
	if err != nil {
		t.Fatal(err)
	}
	trust := order.Trust{Emergency: []order.PublicKey{signer.Public()}}
	open := func() order.Emergency {
		t.Helper()
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		e, err := order.OpenEmergency(data, trust)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}

	run("sign", "--key", key, "--stop", "L3", "--model", "sim-large", "--reason", "out of control", "--valid", "2h", "--for", "1d", "-f", file).
		want(t, 0, "Model sim-large stopped", "andon emergency send "+file)
	e := open()
	if c := e.Corrections[0]; len(e.Corrections) != 1 || c.Params.Level != "L3" || c.Scope.Models[0] != "sim-large" || c.Reason != "out of control" || c.ExpiresAt.Sub(noon).Hours() != 24 {
		t.Errorf("signed %+v", c)
	}
	if got := e.NotAfter.Sub(e.IssuedAt).Hours(); got != 2 {
		t.Errorf("accepted for %v hours, want 2", got)
	}
	run("sign", "--key", key, "--kind", "access", "--params", `{"mode":"block"}`, "--org", "acme", "--key-id", "k-1", "--reason", "r", "-f", file).want(t, 0, "k-1...acme...blocked")
	if c := open().Corrections[0]; c.Params.Mode != "block" || c.Scope.Keys[0] != "k-1" {
		t.Errorf("signed %+v", c)
	}
	run("sign", "--key", key, "--kind", "rate", "--params", `{"metric":"requests","limit":5,"window":"1m"}`, "--all", "--reason", "r", "-f", file).want(t, 0, "5 requests per minute in total")
	run("sign", "--key", key, "--stop", "L3", "--model", "big", "--version", "2026-11-01", "--reason", "r", "-f", file).
		want(t, 0, "big", "2026-11-01", "stopped", "as its fallback...--fallback none")
	if c := open().Corrections[0]; c.Scope.String() != "model big-2026-11-01" {
		t.Errorf("signed %+v", c.Scope)
	}
	run("sign", "--key", key, "--stop", "L3", "--all", "--except", "org=clinic", "--except", "tier=gold", "--except", "user=vip", "--reason", "r", "-f", file).want(t, 0)
	if c := open().Corrections[0]; c.Except == nil || len(c.Except.Or) != 2 {
		t.Errorf("signed %+v except %+v", c, c.Except)
	}
	run("sign", "--key", key, "--disable", "tools", "--all", "--reason", "r").want(t, 0, "payloadType")
	runWith(t, term.Env{Args: []string{"emergency", "sign", "--key", key, "--correction", "-", "-f", file},
		Stdin: strings.NewReader(`{"kind":"stop","params":{"level":"L4"},"scope":{"all":true},"reason":"r"}`)}).want(t, 0, "All models")

	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--stop", "L3", "--model", "x", "--reason", "r"}, 2, "--key is required"},
		{[]string{"--key", key, "--model", "x", "--reason", "r"}, 2, "exactly one action"},
		{[]string{"--key", key, "--stop", "L3", "--block", "--model", "x", "--reason", "r"}, 2, "you specified 2"},
		{[]string{"--key", key, "--stop", "L3", "--reason", "r"}, 2, "has no scope"},
		{[]string{"--key", key, "--stop", "L3", "--model", "x"}, 2, "--reason is required"},
		{[]string{"--key", key, "--stop", "L9", "--model", "x", "--reason", "r"}, 2, "L9"},
		{[]string{"--key", key, "--stop", "L3", "--model", "x", "--reason", "r", "--valid", "40d"}, 2, "not_after"},
		{[]string{"--key", filepath.Join(dir, "none"), "--stop", "L3", "--model", "x", "--reason", "r"}, 1, "no such file"},
		{[]string{"--key", key, "--kind", "access", "--params", "{", "--model", "x", "--reason", "r"}, 2, "must be a JSON object"},
		{[]string{"--key", key, "--kind", "access", "--params", `{"mood":"block"}`, "--model", "x", "--reason", "r"}, 2, "mood"},
	} {
		run(append([]string{"sign"}, tc.args...)...).want(t, tc.code, tc.want)
	}
	if _, err := os.Stat(filepath.Join(dir, "none")); err == nil {
		t.Error("sign made a key that nobody trusts")
	}
}

func TestEmergencySendReachesEveryGatewayThatAnswers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const signed = `{"payloadType":"application/vnd.andon.emergency+json","payload":"","signatures":[]}` + "\n"
		var got atomic.Int64
		serve := func(status int, body string) string {
			s := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				data, _ := io.ReadAll(r.Body)
				if r.URL.Path == "/emergency" && string(data) == signed {
					got.Add(1)
				}
				w.WriteHeader(status)
				io.WriteString(w, body)
			}))
			t.Cleanup(s.Close)
			return s.URL
		}
		good := serve(200, `{"id":"e-1","corrections":["e-1-1"],"cut":4,"kept":true}`)
		full := serve(200, `{"id":"e-1","corrections":["e-1-1"],"cut":0,"kept":false}`)
		bad := serve(403, `{"status":403,"detail":"signed by a key that is not trusted here"}`)
		dead := "http://127.0.0.1:1"
		file := filepath.Join(t.TempDir(), "order.json")
		if err := os.WriteFile(file, []byte(signed), 0o600); err != nil {
			t.Fatal(err)
		}
		run := func(to ...string) result {
			return runWith(t, term.Env{Args: []string{"emergency", "send", file, "--to", strings.Join(to, ",")}})
		}
		run(good).want(t, 0, good+" is enforcing...e-1...ended 4", `andon lift e-1-1`)
		run(serve(409, `{"status":409,"code":"adopted","detail":"already taken over"}`)).want(t, 1, "already taken over", "already recorded this order", "Sign a new order")
		run(good, serve(409, `{"status":409,"code":"adopted","detail":"already taken over"}`)).want(t, 4, "1 of 2 gateways get it from there")
		run(serve(200, `{"id":"e-1","corrections":["e-1-1"],"kept":true,"enforces":false,"gaps":["gw-1 is in observe mode."]}`)).want(t, 4, "does NOT enforce it", "observe mode")
		run(full).want(t, 0, "could not save...to disk")
		run(serve(200, `{"id":"e-1","corrections":["e-1-1"],"kept":true,"unknown_models":["bgi"],"instead":[{"model":"big","by":"small"}],"warnings":["no key was issued to org \"ACME\""]}`)).
			want(t, 1, "NO EFFECT on bgi...no such model", "big go to the fallback model small", `warning: no key was issued to org "ACME"`)
		run(bad).want(t, 3, "not trusted here", "1 of 1 gateways did NOT accept...Sign the order with a key")
		run(dead, bad, good).want(t, 1, good+" is enforcing", bad+" refused", "Could not reach the gateway at "+dead, "2 of 3 gateways did NOT accept")
		if got.Load() != 10 {
			t.Errorf("%d orders arrived, want 10", got.Load())
		}
		runWith(t, term.Env{Args: []string{"emergency", "send", file, "--to", good, "-o", "json"}}).want(t, 0, `"cut":4`)

		// A file that is not an order is not sent, and not reported as untrusted.
		if err := os.WriteFile(file, []byte("data: ./x\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		run(good).want(t, 2, "is not a signed emergency order", "andon emergency sign")
		if got.Load() != 11 {
			t.Errorf("%d orders arrived, want 11", got.Load())
		}
	})
}
