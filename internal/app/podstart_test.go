package app

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// restrictCallers stops sim-large, blocks the user banned by a list, and returns an API key.
func (p *plane) restrictCallers() (key string) {
	p.t.Helper()
	key = p.createKey()
	users := filepath.Join(p.t.TempDir(), "users.txt")
	p.check(os.WriteFile(users, []byte("banned\n"), 0o600))
	p.expectExit(0, "callers", "lists", "load", "abusers", users, "--dimension", "users", "--reason", "test", "--yes", "--wait", "25s")
	p.expectExit(0, "block", "--list", "abusers", "org=acme", "--reason", "test", "--yes", "--wait", "25s")
	p.expectExit(0, "stop", "sim-large", "--fallback", "none", "--reason", "test", "--yes", "--wait", "25s")
	return key
}

// expectRestricted checks that a pod serves exactly what restrictCallers has left.
func (p *testPod) expectRestricted(key string) {
	p.t.Helper()
	p.expectStatus(http.StatusOK, key, "sim-small", "anyone")
	p.expectStatus(http.StatusForbidden, key, "sim-small", "banned")
	p.expectStatus(http.StatusServiceUnavailable, key, "sim-large", "anyone")
}

// awaitGateways waits until exactly these gateways are listed, and all are up to date.
func (p *plane) awaitGateways(names ...string) {
	p.t.Helper()
	p.eventually(fmt.Sprint("the gateways are ", names), func() bool {
		var list api.PointList
		p.request("GET", "/api/v1/points", "", &list)
		var synced []string
		for _, gateway := range list.Points {
			if gateway.State == "synced" {
				synced = append(synced, gateway.Name)
			}
		}
		return len(synced) == len(list.Points) && strings.Join(synced, " ") == strings.Join(names, " ")
	})
}

// fillDisk makes every command fail as on a full disk, while the result is true.
func (p *plane) fillDisk() *atomic.Bool {
	c := p.a.control
	isFull := new(atomic.Bool)
	isFull.Store(true)
	c.BetweenCommands(func(*state.State) {
		c.Hooks.CanSign = func(*state.State, []ledger.Entry) error {
			if isFull.Load() {
				return fmt.Errorf("%w: %w", api.ErrLedger, ledger.ErrFull)
			}
			return nil
		}
	})
	return isFull
}

func TestPodStart_ANewPodWaitsForAControlPlane(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPodPlane(t, "")
		pod := newTestPod(t, p, "pod").start()
		impatient := newTestPod(t, p, "impatient").start()
		time.Sleep(3 * time.Minute)
		if status, _ := pod.probe("/healthz"); status != http.StatusOK {
			t.Errorf("/healthz responds with %d", status)
		}
		pod.awaitUnready("waiting to join")

		impatient.cancel()
		if err := <-impatient.started; !errors.Is(err, errStoppedWaiting) {
			t.Errorf("a pod that is shut down while it waits ends with: %v", err)
		}
		impatient.app = nil

		p.start()
		pod.awaitReady().expectStatus(http.StatusOK, p.createKey(), "sim-small", "anyone")
	})
}

func TestPodStart_WithoutAControlPlane(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPodPlane(t, "").start()
		crashed := newTestPod(t, p, "crashed").start().awaitReady()
		terminated := newTestPod(t, p, "terminated").start().awaitReady()
		departed := newTestPod(t, p, "departed").start().awaitReady()
		key := p.restrictCallers()
		departed.shutDown()
		p.stop()
		crashed.crash()
		terminated.shutDown()

		crashed.start().awaitReady().expectRestricted(key)
		terminated.start().awaitReady().expectRestricted(key)

		departed.start()
		time.Sleep(3 * time.Minute)
		departed.awaitUnready("waiting to join")
		p.start().awaitGateways("crashed", "departed", "terminated")
	})
}

func TestPodStart_WhileTheDiskIsFull(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPodPlane(t, "").start()
		old := newTestPod(t, p, "old").start().awaitReady()
		key := p.restrictCallers()
		isFull := p.fillDisk()
		if !old.sendEmergency(signEmergencyStop(t, correction.Scope{Models: []string{"sim-small"}, Users: []string{"stopped"}}, time.Minute)) {
			t.Fatal("the pod has refused the emergency order")
		}
		time.Sleep(2 * time.Minute) // The order's deadline passes.

		pod := newTestPod(t, p, "new").start().awaitReady()
		pod.expectRestricted(key)
		pod.expectStatus(http.StatusServiceUnavailable, key, "sim-small", "stopped")
		if pod.app.gateway.HasLease() {
			t.Error("a pod that the audit log lacks has a lease")
		}
		newTestPod(t, p, "brief").start().awaitReady().shutDown()

		isFull.Store(false)
		p.awaitGateways("new", "old")
		if history := p.expectExit(0, "ledger", "log"); strings.Contains(history, "rejected") {
			t.Error("a pod that had yet to join again is said to have rejected a policy:", history)
		}
		p.expectExit(0, "block", "org=acme", "--reason", "test", "--yes")
		pod.expectStatus(http.StatusForbidden, key, "sim-small", "anyone")
	})
}

func TestPodStart_WhileTheBusIsDown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPodPlane(t, "").start()
		newTestPod(t, p, "old").start().awaitReady()
		key := p.restrictCallers()
		pod := newTestPod(t, p, "new")
		pod.route = func(address string) string {
			if address == p.cfg.Control.BusListen {
				return ""
			}
			return address
		}
		pod.start().awaitReady().expectRestricted(key)

		time.Sleep(17 * time.Minute) // A pod that has never had a policy would be forgotten by now.
		p.says(p.expectExit(4, "stop", "sim-small", "--reason", "test", "--yes"), "new (stale")
	})
}

func TestPodStart_AfterARestoredBackup(t *testing.T) {
	t.Parallel()
	for _, restartsAgain := range []bool{false, true} {
		t.Run(fmt.Sprint("the control plane restarts again: ", restartsAgain), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				p := newPodPlane(t, "").start()
				key := p.createKey()
				p.stop()
				backup := filepath.Join(t.TempDir(), "backup")
				copyFolder(t, p.cfg.Data, backup)
				p.start()
				running := newTestPod(t, p, "running")
				var isCutOff atomic.Bool
				running.route = func(address string) string {
					if isCutOff.Load() {
						return ""
					}
					return address
				}
				running.start().awaitReady()
				p.expectExit(0, "stop", "sim-large", "--fallback", "none", "--reason", "test", "--yes")

				p.stop()
				isCutOff.Store(true)
				p.cfg.Data = backup
				p.start()
				if restartsAgain {
					p.stop()
					time.Sleep(time.Minute)
					p.start()
				}
				restored := time.Now()
				time.AfterFunc(20*time.Second, func() { isCutOff.Store(false) })
				pod := newTestPod(t, p, "new").start()
				pod.awaitUnready("restored from a backup")
				for !pod.isReady() {
					pod.expectStatus(http.StatusServiceUnavailable, key, "sim-small", "anyone")
					time.Sleep(700 * time.Millisecond)
				}
				if waited := time.Since(restored); waited < 30*time.Second || waited > 33*time.Second {
					t.Errorf("the new pod was ready after %s", waited)
				}
				pod.expectStatus(http.StatusServiceUnavailable, key, "sim-large", "anyone")
				pod.expectStatus(http.StatusOK, key, "sim-small", "anyone")
			})
		})
	}
}

func TestPods_TakeTheirAlarmsAboutARestoredBackupWithThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPodPlane(t, "").start()
		p.stop()
		backup := filepath.Join(t.TempDir(), "backup")
		copyFolder(t, p.cfg.Data, backup)
		p.start()
		pod := newTestPod(t, p, "pod").start().awaitReady()
		p.restrictCallers()
		time.Sleep(time.Minute)
		p.stop()
		p.cfg.Data = backup
		p.start()
		for i := range 2 { // The first replacement meets the old pod, and so sees both histories too.
			replacement := newTestPod(t, p, fmt.Sprint("pod-", i)).start().awaitReady()
			time.Sleep(time.Minute)
			p.expectExit(1, "ledger", "witnesses")
			pod.shutDown()
			pod = replacement
		}
		p.expectExit(0, "ledger", "witnesses")
	})
}

func TestPodStart_WhileTheDatabaseIsDown(t *testing.T) {
	t.Parallel()
	for _, survivor := range []string{"leader", "standby"} {
		t.Run("at the former "+survivor, func(t *testing.T) {
			t.Parallel()
			link := pgtest.NewProxy(t, newClusterDatabase(t))
			p := newPodPlane(t, link.URL).start()
			other := newPodPlane(t, link.URL).start()
			old := newTestPod(t, p, "old").start().awaitReady()
			revoked := newTestPod(t, p, "revoked").start().awaitReady()
			key := p.restrictCallers()
			p.expectExit(0, "gateways", "revoke", "revoked", "--reason", "test")
			revoked.crash()
			if survivor == "standby" {
				p, other = other, p
			}
			p.eventually("the control plane has the revocation and a copy of the list", func() bool {
				copies, _ := filepath.Glob(filepath.Join(p.cfg.Layout().ListCopies(), "*.manifest"))
				return len(copies) == 1 && p.a.node.memory.read().Size >= other.a.node.memory.read().Size && other.hasRememberedAll()
			})

			link.Cut()
			if !old.sendEmergency(signEmergencyStop(t, correction.Scope{Models: []string{"sim-small"}, Users: []string{"stopped"}}, time.Hour)) {
				t.Fatal("the pod has refused the emergency order")
			}
			p.eventually("the control plane has the emergency order", func() bool { return len(p.a.node.backlog.Read().Emergencies) == 1 })
			other.stop()
			other.a = nil
			old.shutDown()

			pod := newTestPod(t, p, "new").start().awaitReady()
			pod.expectRestricted(key)
			pod.expectStatus(http.StatusServiceUnavailable, key, "sim-small", "stopped")
			if pod.app.gateway.HasLease() {
				t.Error("a control plane without its database has granted a lease")
			}
			revoked.start().awaitUnready("was revoked")
			revoked.crash()
			pod.shutDown() // Only the control plane has the emergency order now.
			vanished := newTestPod(t, p, "vanished").start().awaitReady()
			p.eventually("the control plane knows that the pod serves", func() bool { return p.a.node.backlog.Read().Gateways["vanished"].Credential != "" })
			vanished.crash()

			link.Restore()
			p.awaitHealth(http.StatusOK)
			pod.start().awaitReady()
			pod.expectStatus(http.StatusServiceUnavailable, key, "sim-small", "stopped")
			p.says(p.expectExit(4, "block", "org=globex", "--reason", "test", "--yes"), "vanished (stale")
			p.eventually("the silent pods can be deleted", func() bool {
				p.andon("gateways", "delete", "vanished")
				p.andon("gateways", "delete", "revoked")
				_, gateways := p.andon("gateways")
				return !strings.Contains(gateways, "vanished") && !strings.Contains(gateways, "revoked")
			})
			p.awaitGateways("new")
		})
	}
}

// hasRememberedAll reports whether a node's memory of the ledger's size is current, as far as the node can tell.
func (p *plane) hasRememberedAll() bool {
	l := p.a.node.leading.Load()
	return l == nil || p.a.node.memory.read().Size == l.record.Size()
}
