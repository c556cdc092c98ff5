//go:build slow

package main

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/releases"
)

// upgradingFleet is an installation whose two gateways keep their names and disks, behind a load balancer.
type upgradingFleet struct {
	*podFleet
	gateways [2]*upgradedGateway

	served, failed atomic.Int64 // requests of acme, which nothing restricts
	balancer       sync.RWMutex // Each of these requests holds it for reading.
}

type upgradedGateway struct {
	name, listen, admin string
	process             *exec.Cmd
	isInRotation        bool
}

// TestUpgrade_OneProgramAtATime upgrades the latest release under traffic, in the order of the manual.
func TestUpgrade_OneProgramAtATime(t *testing.T) {
	t.Parallel()
	f := startReleasedFleet(t)
	first, last := f.gateways[0], f.gateways[1]
	blocked := f.createKey("initech")
	limited := f.createKey("globex")
	f.mustRun("block", "org=initech", "--reason", "abuse")
	f.mustRun("limit", "key="+limited.ID, "--requests", "1/1d", "--reason", "abuse")
	f.mustRun("filter", "--ready", "sql", "--all", "--reason", "agents")
	f.expectStatus(http.StatusOK, first, limited, "small")
	f.awaitOutput(`"verdict":"verified"`, "corrections", "show", "c-1", "-o", "json")
	owner := f.createKey("acme")
	conversation := f.continueConversation(first, owner, "", false)
	stopTraffic := f.startTraffic()

	f.program = ""
	stopProcesses(syscall.SIGTERM, f.control)
	f.awaitTraffic()
	f.startControl()
	f.expectNewRulesToBeRefused(last)
	f.expectCommandsToReach(last)
	f.expectNothingVerified(first, last)

	f.restartGateway(first)
	f.expectCommandsToReach(first, last)
	f.expectNothingVerified(last)
	conversation = f.continueConversation(first, owner, conversation, false) // The older gateway could not open a sealed ID.
	conversation = f.continueConversation(last, owner, conversation, false)

	f.restartGateway(last)
	f.awaitOutput(`"verdict":"verified"`, "corrections", "show", "c-1", "-o", "json")
	f.mustRun("filter", "--ready", "git", "--all", "--reason", "agents")
	for _, gateway := range f.gateways {
		f.expectStatus(http.StatusForbidden, gateway, blocked, "small")
		f.expectStatus(http.StatusTooManyRequests, gateway, limited, "small")
	}
	conversation = f.continueConversation(first, owner, conversation, true)
	f.continueConversation(last, owner, conversation, true)
	stopTraffic()
	t.Logf("%d requests were served, and %d have failed", f.served.Load(), f.failed.Load())
	f.mustRun("ledger", "verify")
}

// startReleasedFleet starts the control plane and both gateways with the program of the latest release.
func startReleasedFleet(t *testing.T) *upgradingFleet {
	f := &upgradingFleet{podFleet: newPodFleet(t, nil)}
	f.program = buildReleased(t, releases.Latest().Commit)
	emergencyKey := regexp.MustCompile(`andon-ed25519:[\w+/=]+`).FindString(f.mustRun("emergency", "keygen", "-f", "emergency.key"))
	f.env = append(f.env, "ANDON_GATEWAY_EMERGENCY_TRUST="+emergencyKey)
	f.startControl()
	for i := range f.gateways {
		gateway := &upgradedGateway{name: fmt.Sprint("gw-", i+1), listen: f.findFreeAddress(), admin: f.findFreeAddress()}
		var join struct {
			Token string `json:"token"`
		}
		f.readJSON(&join, "gateways", "join-tokens", "create", "--gateway", gateway.name)
		f.startGateway(gateway, "--join", join.Token)
		f.gateways[i] = gateway
	}
	return f
}

func (f *upgradingFleet) startGateway(gateway *upgradedGateway, flags ...string) {
	args := []string{"serve", "gateway", "--gateway-name", gateway.name, "--gateway-listen", gateway.listen, "--gateway-admin", gateway.admin}
	gateway.process = f.startServer(gateway.name, append(args, flags...)...)
	f.await(gateway.name, func() bool { return status(http.MethodGet, "http://"+gateway.admin+"/readyz", http.StatusOK) == nil })
	f.setRotation(gateway, true)
}

func (f *upgradingFleet) restartGateway(gateway *upgradedGateway) {
	f.setRotation(gateway, false)
	stopProcesses(syscall.SIGTERM, gateway.process)
	f.startGateway(gateway)
	f.awaitTraffic()
}

func (f *upgradingFleet) setRotation(gateway *upgradedGateway, isIn bool) {
	f.balancer.Lock()
	defer f.balancer.Unlock()
	gateway.isInRotation = isIn
}

func (f *upgradingFleet) readJSON(result any, args ...string) {
	f.Helper()
	if err := json.Unmarshal([]byte(f.mustRun(append(args, "-o", "json")...)), result); err != nil {
		f.Fatal(err)
	}
}

type issuedKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
}

func (f *upgradingFleet) createKey(org string) (key issuedKey) {
	f.readJSON(&key, "keys", "create", "--org", org)
	return key
}

// startTraffic sends acme's requests to each gateway in rotation, until stop is called.
func (f *upgradingFleet) startTraffic() (stop func()) {
	key := f.createKey("acme")
	ctx, cancel := context.WithCancel(f.Context())
	var senders sync.WaitGroup
	for _, gateway := range f.gateways {
		senders.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				f.balancer.RLock()
				if gateway.isInRotation {
					f.sendUnrestricted(gateway, key)
				}
				f.balancer.RUnlock()
			}
		})
	}
	stop = func() {
		cancel()
		senders.Wait()
	}
	f.Cleanup(stop)
	f.awaitTraffic()
	return stop
}

func (f *upgradingFleet) sendUnrestricted(gateway *upgradedGateway, key issuedKey) {
	status, body := sendChat("http://"+gateway.listen, key.Secret, "small")
	if status == http.StatusOK {
		f.served.Add(1)
	} else if f.failed.Add(1) == 1 {
		f.Errorf("a request to %s has failed with status %d: %s", gateway.name, status, body)
	}
}

func (f *upgradingFleet) awaitTraffic() {
	before := f.served.Load()
	f.await("more requests", func() bool { return f.served.Load() >= before+50 })
}

func (f *upgradingFleet) expectStatus(want int, gateway *upgradedGateway, key issuedKey, model string) {
	f.Helper()
	if status, body := sendChat("http://"+gateway.listen, key.Secret, model); status != want {
		f.Errorf("%s answers a request for %s with status %d, want %d: %s", gateway.name, model, status, want, body)
	}
}

// continueConversation returns the ID of a new stored response. A gateway begins to seal IDs at its next lease.
func (f *upgradingFleet) continueConversation(gateway *upgradedGateway, key issuedKey, previous string, isSealed bool) (id string) {
	f.Helper()
	f.await("a response with the right kind of ID", func() bool {
		request := `{"model":"small","input":"hello","previous_response_id":"` + previous + `"}`
		status, body := sendJSON("http://"+gateway.listen+"/v1/responses", key.Secret, strings.Replace(request, `""`, "null", 1))
		id = regexp.MustCompile(`resp_[\w-]+`).FindString(body)
		if status != http.StatusOK || !isSealed && !providersID.MatchString(id) {
			f.Fatalf("%s answers with status %d: %s", gateway.name, status, body)
		}
		return providersID.MatchString(id) != isSealed
	})
	return id
}

// expectCommandsToReach sends each request only once, because a command returns when the gateways have confirmed it.
func (f *upgradingFleet) expectCommandsToReach(gateways ...*upgradedGateway) {
	f.Helper()
	f.await("both gateways", func() bool { return strings.Count(f.mustRun("gateways", "-o", "json"), `"state":"synced"`) == 2 })
	key := f.createKey("globex")
	expectStatus := func(want int) {
		f.Helper()
		for _, gateway := range gateways {
			f.expectStatus(want, gateway, key, "big")
		}
	}
	for want, command := range map[int][]string{
		http.StatusServiceUnavailable: {"stop", "big", "--fallback", "none"},
		http.StatusForbidden:          {"block", "key=" + key.ID},
	} {
		var created api.Correction
		f.readJSON(&created, append(command, "--reason", "harm")...)
		expectStatus(want)
		f.mustRun("lift", created.ID, "--reason", "fixed")
		expectStatus(http.StatusOK)
	}

	f.mustRun("emergency", "sign", "--key", "emergency.key", "--stop", "L3", "--model", "big", "--fallback", "none", "--reason", "harm", "-f", key.ID+".json")
	f.mustRun("emergency", "send", key.ID+".json", "--to", "http://"+gateways[len(gateways)-1].admin)
	f.expectStatus(http.StatusServiceUnavailable, gateways[len(gateways)-1], key, "big")
	var adopted string
	f.await("the emergency order in the audit log", func() bool {
		adopted = regexp.MustCompile(`\be-[\w-]+`).FindString(f.mustRun("corrections"))
		return adopted != ""
	})
	f.mustRun("lift", adopted, "--reason", "fixed")
	expectStatus(http.StatusOK)

	f.mustRun("keys", "revoke", key.ID, "--reason", "leaked")
	expectStatus(http.StatusUnauthorized)
}

// expectNewRulesToBeRefused sends an older gateway what it cannot compile. It must say so, and stay as it is.
func (f *upgradingFleet) expectNewRulesToBeRefused(older *upgradedGateway) {
	f.Helper()
	f.mustRun("emergency", "sign", "--key", "emergency.key", "--kind", "capability", "--params", `{"ready":["git"]}`, "--all", "--reason", "agents", "-f", "rules.json")
	output, err := f.command("emergency", "send", "rules.json", "--to", "http://"+older.admin).CombinedOutput()
	if err == nil {
		f.Errorf("%s has accepted the emergency order: %s", older.name, output)
	}
	f.Logf("%s", output)

	// It can still read the filter that its own release has created.
	f.await("both gateways", func() bool { return strings.Count(f.mustRun("gateways", "-o", "json"), `"state":"synced"`) == 2 })
	var policy api.PointList
	f.readJSON(&policy, "gateways")
	f.mustRun("lift", "c-3", "--reason", "a mistake")
	f.mustRun("corrections", "revert", "--revision", fmt.Sprint(policy.Revision), "--reason", "undo", "--yes")
}

// expectNothingVerified also checks that the status and a refused command name the older gateways.
func (f *upgradingFleet) expectNothingVerified(older ...*upgradedGateway) {
	f.Helper()
	var list []api.Correction
	f.readJSON(&list, "corrections")
	for _, c := range list {
		hasDoubt := slices.ContainsFunc(c.Assessment.ListDoubts(), func(d api.Doubt) bool { return d.Code == api.DoubtOlderGateway })
		if c.Assessment.Verdict == api.VerdictVerified || !hasDoubt {
			f.Errorf("%s has the assessment %+v", c.ID, c.Assessment)
		}
	}
	summary, _ := f.command("status", "--all").Output()
	refusal, err := f.command("filter", "--ready", "git", "--all", "--reason", "agents").CombinedOutput()
	if len(list) != 3 || strings.Count(strings.Join(strings.Fields(string(summary)), " "), "older release") != 1 || err == nil {
		f.Errorf("there are %d corrections, and the commands print:\n%s\n%s", len(list), summary, refusal)
	}
	for _, gateway := range f.gateways {
		if strings.Contains(string(refusal), gateway.name) != slices.Contains(older, gateway) {
			f.Errorf("the refusal is wrong about %s: %s", gateway.name, refusal)
		}
	}
}

// buildReleased builds the program of a commit from this repository's history, as a release is built.
// If a variable such as ANDON_RELEASED_22512c149 names a built program, it uses that.
func buildReleased(t *testing.T, released string) string {
	if program := os.Getenv("ANDON_RELEASED_" + released); program != "" {
		return program
	}
	if exec.Command("git", "cat-file", "-e", released+"^{commit}").Run() != nil {
		t.Skip("this clone lacks commit " + released + "; fetch the whole history to run programs of that release")
	}
	dir := t.TempDir()
	archive := exec.Command("git", "archive", "--format=tar", released)
	archive.Dir = filepath.Join("..", "..") // git archives the folder in which it runs
	unpack := exec.Command("tar", "-x", "-C", dir)
	out, err := archive.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	unpack.Stdin = out
	if err := archive.Start(); err != nil {
		t.Fatal(err)
	}
	if msg, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", released, err, msg)
	}
	_, _ = io.Copy(io.Discard, out)
	if err := archive.Wait(); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "andon-older")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./cmd/andon")
	build.Dir = dir
	build.Env = append(build.Environ(), "CGO_ENABLED=0")
	if msg, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", released, err, msg)
	}
	return program
}
