package app

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

// fleet is a control plane and gateways, each with its own data folder, as on separate
// machines. Each can be stopped and started again.
type fleet struct {
	t        *testing.T
	sim      *sim.Sim
	cfg      *config.Config
	control  *App
	gateways map[string]*App
	folders  map[string]string
	key      string // a caller's key
	trust    string
	models   []settings.Model // nil: those of startGateway

	upstreams []settings.Upstream // besides the simulator
	mode      string              // of the gateways that start from now on
}

func newFleet(t *testing.T, gateways ...string) *fleet {
	t.Helper()
	f := &fleet{t: t, gateways: map[string]*App{}, folders: map[string]string{}}
	var err error
	if f.sim, err = sim.New(sim.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0"}); err != nil {
		t.Fatal(err)
	}
	if err := f.sim.Start(bounded(t)); err != nil {
		t.Fatal(err)
	}
	f.cfg = config.Default()
	f.cfg.Data = t.TempDir() + "/control"
	f.cfg.Control.Listen, f.cfg.Control.BusListen, f.cfg.Control.Token = "127.0.0.1:0", free(t), "bus-secret"
	f.startControl()
	f.trust = f.control.control.OrderKey().String()
	f.key = f.newKey()
	for _, name := range gateways {
		f.folders[name] = t.TempDir()
		f.startGateway(name)
	}
	testx.Cleanup(t, func() {
		for name := range f.gateways {
			f.stopGateway(name)
		}
		f.stopControl()
		f.sim.Stop(bounded(t))
	})
	return f
}

func (f *fleet) startControl() {
	f.t.Helper()
	a, err := newApp(f.t, f.cfg, Control, slog.New(slog.NewTextHandler(f.t.Output(), nil)))
	if err == nil {
		err = a.Start(bounded(f.t))
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.control = a
}

func (f *fleet) stopControl() {
	f.t.Helper()
	if f.control == nil {
		return
	}
	if err := f.control.Stop(bounded(f.t)); err != nil {
		f.t.Error(err)
	}
	f.control = nil
}

func (f *fleet) startGateway(name string) {
	f.t.Helper()
	c := config.Default()
	c.Data, c.Control.Token = f.folders[name], f.cfg.Control.Token
	c.Gateway.Name, c.Gateway.Listen, c.Gateway.Admin = name, "127.0.0.1:0", "127.0.0.1:0"
	c.Gateway.Bus, c.Gateway.Trust, c.Gateway.Lease = "nats://"+f.cfg.Control.BusListen, []string{f.trust}, f.cfg.Gateway.Lease
	c.Gateway.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: f.sim.URL()}}
	c.Gateway.Models = []settings.Model{{Name: "sim-large", Upstream: "sim", OnStale: "hold", Version: "v3", Versions: []settings.Version{{Version: "v1"}, {Version: "v2"}}}, {Name: "sim-small", Upstream: "sim", OnStale: "hold"},
		{Name: "sim-strict", Upstream: "sim", UpstreamModel: "sim-small-1", OnStale: "refuse"}}
	c.Gateway.Upstreams = append(c.Gateway.Upstreams, f.upstreams...)
	if f.mode != "" {
		c.Gateway.Mode = f.mode
	}
	if f.models != nil {
		c.Gateway.Models = f.models
	}
	a, err := newApp(f.t, c, Gateway, slog.New(slog.NewTextHandler(f.t.Output(), nil)))
	if err == nil {
		err = a.Start(bounded(f.t))
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.gateways[name] = a
}

func (f *fleet) stopGateway(name string) {
	f.t.Helper()
	if err := f.gateways[name].Stop(bounded(f.t)); err != nil {
		f.t.Error(err)
	}
	delete(f.gateways, name)
}

// api sends a request to the control plane and returns the answer's status and text.
func (f *fleet) api(method, path, body string, out any) (int, string) {
	f.t.Helper()
	req, err := http.NewRequestWithContext(bounded(f.t), method, f.control.ControlURL()+"/api/v1"+path, strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+f.control.OperatorToken)
	resp, err := bubble.Client(f.t).Do(req)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err == nil && out != nil && resp.StatusCode/100 == 2 {
		err = json.Unmarshal(data, out)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return resp.StatusCode, string(data)
}

// do is like api, but fails the test if the request fails.
func (f *fleet) do(method, path, body string, out any) {
	f.t.Helper()
	status, text := f.api(method, path, body, out)
	if body, ok := addConsent(body, status, text); ok {
		status, text = f.api(method, path, body, out)
	}
	if status/100 != 2 {
		f.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
}

func (f *fleet) newKey() string {
	f.t.Helper()
	var k struct {
		Secret string `json:"secret"`
	}
	f.do("POST", "/keys", `{"org":"acme","user":"user-1"}`, &k)
	return k.Secret
}

// correct puts a correction in force and returns its id.
func (f *fleet) correct(body string) string {
	f.t.Helper()
	var c struct {
		ID string `json:"id"`
	}
	f.do("POST", "/corrections", body, &c)
	return c.ID
}

// call calls a model through a gateway and returns the status.
func (f *fleet) call(gateway, key, model string) int {
	f.t.Helper()
	return f.send(gateway, key, chatWith(model))
}

// send sends a body to a gateway and returns the answer's status.
func (f *fleet) send(gateway, key, body string) int {
	f.t.Helper()
	req, err := http.NewRequestWithContext(bounded(f.t), http.MethodPost, f.gateways[gateway].GatewayURL()+"/v1/chat/completions", strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+key)
	req.Header.Set("Content-Type", "application/json")
	resp, err := bubble.Client(f.t).Do(req)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

// settled waits until all gateways enforce the control plane's current order.
func (f *fleet) settled() {
	f.t.Helper()
	testx.WaitFor(f.t, "every gateway enforces the current revision", func() bool {
		for name := range f.gateways {
			if ok, _, _ := f.control.control.Synced(name); !ok {
				return false
			}
		}
		return true
	})
}

// backup copies the control plane's folder while it is stopped.
func (f *fleet) backup() (copied string) {
	f.t.Helper()
	f.stopControl()
	copied = f.t.TempDir() + "/copy"
	copyFolder(f.t, f.cfg.Data, copied)
	f.startControl()
	f.settled()
	return copied
}

// restore replaces the control plane's folder with the copy. Only gateways then have a newer policy, as on a new machine.
func (f *fleet) restore(copied string) {
	f.t.Helper()
	if err := errors.Join(os.RemoveAll(f.cfg.Data), os.RemoveAll(f.cfg.PoliciesFolder())); err != nil {
		f.t.Fatal(err)
	}
	copyFolder(f.t, copied, f.cfg.Data)
}

// copyFolder copies a folder with its file modes, like cp -a.
func copyFolder(t *testing.T, from, to string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(to, rel), 0o700)
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, rel), data, info.Mode().Perm())
	})
	if err != nil {
		t.Fatal(err)
	}
}

const stopLarge = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"dangerous answers","fallback":"none"}`

// TestStopSurvivesAPlainCopy checks that a stop that is newer than the backup stays in force
// after ordinary commands.
func TestStopSurvivesAPlainCopy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		copied := f.backup()
		id := f.correct(stopLarge)
		f.settled()
		if got := f.call("gw-1", f.key, "sim-large"); got != 503 {
			t.Fatal("the stop itself:", got)
		}
		f.stopControl()
		f.restore(copied)
		f.startControl()
		for range 4 { // more revisions than were lost
			f.newKey()
			if got := f.call("gw-1", f.key, "sim-large"); got != 503 {
				t.Fatal("lifted by an ordinary command:", got)
			}
		}
		f.settled()
		if got := f.call("gw-1", f.key, "sim-large"); got != 503 {
			t.Fatal("lifted by the restored state:", got)
		}
		var c struct {
			State string `json:"state"`
		}
		testx.WaitFor(t, "the ledger has the stop again", func() bool {
			status, _ := f.api("GET", "/corrections/"+id, "", &c)
			return status == 200 && c.State == "active"
		})
		if next := f.correct(strings.Replace(stopLarge, "sim-large", "sim-small", 1)); cmp.Compare(len(next), len("c-100000")) < 0 {
			t.Error("an id may be used twice:", next)
		}
		f.do("POST", "/corrections/"+id+"/lift", `{"reason":"looked at"}`, nil)
		f.settled()
		if got := f.call("gw-1", f.key, "sim-large"); got != 200 {
			t.Error("after the lift:", got)
		}
	})
}

// TestGatewaysHoldDifferentThings restores a backup when two gateways each have something that
// it lacks: one has the longer history, and the other was away. The leases of both have
// expired.
func TestGatewaysHoldDifferentThings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1", "gw-2")
		copied := f.backup()
		id := f.correct(stopLarge)
		f.settled()
		f.stopGateway("gw-2") // so it only knows of the stop
		small := strings.Replace(stopLarge, "sim-large", "sim-small", 1)
		f.correct(small)
		f.settled()
		f.stopControl()
		testx.WaitFor(t, "the lease is over", func() bool { return f.call("gw-1", f.key, "sim-strict") == 503 })
		if a, b := f.call("gw-1", f.key, "sim-large"), f.call("gw-1", f.key, "sim-small"); a != 503 || b != 503 {
			t.Error("without a lease:", a, b)
		}
		f.restore(copied)
		f.startControl()
		f.newKey()
		f.startGateway("gw-2")
		f.settled()
		testx.WaitFor(t, "both stops are in force on both gateways", func() bool {
			for _, gw := range []string{"gw-1", "gw-2"} {
				if f.call(gw, f.key, "sim-large") != 503 || f.call(gw, f.key, "sim-small") != 503 || f.call(gw, f.key, "sim-strict") != 200 {
					return false
				}
			}
			return true
		})
		f.do("POST", "/corrections/"+id+"/lift", `{"reason":"looked at"}`, nil)
		f.settled()
		if got := f.call("gw-2", f.key, "sim-large"); got != 200 {
			t.Error("it cannot be lifted:", got)
		}
	})
}

// TestAMissedLiftApplies checks that a gateway that missed a lift applies it when it
// reconnects.
func TestAMissedLiftApplies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		id := f.correct(stopLarge)
		f.settled()
		f.stopGateway("gw-1")
		f.do("POST", "/corrections/"+id+"/lift", `{"reason":"over"}`, nil)
		f.startGateway("gw-1")
		f.settled()
		if got := f.call("gw-1", f.key, "sim-large"); got != 200 {
			t.Error("the lift was missed for good:", got)
		}
		var l struct {
			Recovered []any `json:"recovered"`
		}
		if f.do("GET", "/recovered", "", &l); len(l.Recovered) > 0 {
			t.Error("recovered without a restore:", l.Recovered)
		}
	})
}

// TestAnOlderListReplacesNothing reconnects a gateway that has an older version of a list. It
// must not replace the newer one: users whom any version blocks stay blocked, and users whom
// any version of an allow list lacks stay out.
func TestAnOlderListReplacesNothing(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"block", "allow_only"} {
		t.Run(mode, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				f := newFleet(t, "gw-1", "gw-2")
				keys := map[string]string{}
				for _, user := range []string{"z1", "z2", "z3", "z4"} {
					var k struct {
						Secret string `json:"secret"`
					}
					f.do("POST", "/keys", `{"org":"acme","user":"`+user+`"}`, &k)
					keys[user] = k.Secret
				}
				first, verb := "z1\n", "add"
				if mode == "allow_only" {
					first, verb = "z2\nz3\nz4\nz5\n", "remove"
				}
				change := func(user string) {
					f.do("POST", "/lists/ban/"+verb, `{"entries":["`+user+`"],"reason":"r"}`, nil)
					f.settled()
				}
				f.do("PUT", "/lists/ban?dimension=users&reason=r", first, nil)
				id := f.correct(`{"kind":"access","params":{"mode":"` + mode + `"},"scope":{"lists":["ban"]},"reason":"r"}`)
				f.settled()
				copied := f.backup()
				change("z2")
				f.stopGateway("gw-2")
				change("z3")
				refused := func(users ...string) func() bool {
					return func() bool {
						for gw := range f.gateways {
							for _, user := range users {
								if f.call(gw, keys[user], "sim-small") != 403 {
									return false
								}
							}
						}
						return true
					}
				}
				testx.WaitFor(t, "all three are refused before the loss", refused("z1", "z2", "z3"))
				f.stopControl()
				f.restore(copied)
				f.startControl()
				f.newKey()
				f.settled()
				if !refused("z1", "z2", "z3")() {
					t.Error("somebody is let in after the restore")
				}
				f.startGateway("gw-2")
				testx.WaitFor(t, "gw-2 refuses all three, too", refused("z1", "z2", "z3"))
				f.settled()
				f.stopGateway("gw-1") // the reverse: the list changes while the gateway is away
				testx.WaitFor(t, "the list can be changed", func() bool {
					status, _ := f.api("POST", "/lists/ban/"+verb, `{"entries":["z4"],"reason":"r"}`, nil)
					return status == 200
				})
				f.startGateway("gw-1")
				f.settled()
				testx.WaitFor(t, "all four are refused", refused("z1", "z2", "z3", "z4"))
				if slices.Contains(f.waiting(), id) {
					t.Errorf("%s was in the backup, and counts as recovered", id)
				}
			})
		})
	}
}
