//go:build real

package realtest

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/postgres/pgtest"
)

var (
	faultCount = flag.Int("faults", 200, "the number of random faults")
	faultSeed  = flag.Uint64("fault-seed", 0, "repeats the kinds and durations of an earlier run's faults; 0 chooses a new seed")
)

// faultClusters is how many clusters share the faults. Every other one has external NATS servers.
const faultClusters = 6

// A fault breaks something for as long as hold runs, and then repairs it.
type fault struct {
	name   string
	inject func(leader int, hold func())
}

// interrupt sends a signal and calls hold. Then it lets a frozen process continue, or restarts one that has exited.
func (p *process) interrupt(t testing.TB, signal syscall.Signal, hold func()) {
	failOn(t, p.cmd.Process.Signal(signal)) // fails if the process has crashed
	if signal == syscall.SIGSTOP {
		defer p.cmd.Process.Signal(syscall.SIGCONT)
	}
	if hold(); signal != syscall.SIGSTOP {
		p.restart(t)
	}
}

// listFaults returns what can go wrong in a cluster. An embedded bus server dies and freezes with its control plane.
func listFaults(t *testing.T, c *cluster, database *pgtest.Server, links []*pgtest.Proxy) []fault {
	faults := []fault{
		{"kill the leader", func(l int, hold func()) { c.machines[l].interrupt(t, syscall.SIGKILL, hold) }},
		{"freeze the leader", func(l int, hold func()) { c.machines[l].interrupt(t, syscall.SIGSTOP, hold) }},
		{"restart the leader", func(l int, hold func()) { c.machines[l].interrupt(t, syscall.SIGTERM, hold) }},
		{"kill the leader and the standby", func(l int, hold func()) {
			c.machines[l].interrupt(t, syscall.SIGKILL, func() { c.machines[1-l].interrupt(t, syscall.SIGKILL, hold) })
		}},
		{"freeze the leader, and kill the separate gateway", func(l int, hold func()) {
			c.machines[l].interrupt(t, syscall.SIGSTOP, func() { c.machines[2].interrupt(t, syscall.SIGKILL, func() {}); hold() })
		}},
		{"cut the leader off the database", func(l int, hold func()) { links[l].Cut(); hold(); links[l].Restore() }},
		{"cut the leader off the database during a commit", func(l int, hold func()) {
			cutDuringCommit(t, links[l])
			hold()
			links[l].Restore()
		}},
		{"kill the leader during a commit", func(l int, hold func()) {
			cutDuringCommit(t, links[l])
			c.machines[l].interrupt(t, syscall.SIGKILL, func() { hold(); links[l].Restore() })
		}},
		{"restart the database", func(_ int, hold func()) { database.Stop(t); hold(); database.Start(t) }},
		{"crash the database", func(_ int, hold func()) { database.Crash(t); hold(); database.Start(t) }},
		{"crash the database, and kill the leader", func(l int, hold func()) {
			database.Crash(t)
			c.machines[l].interrupt(t, syscall.SIGKILL, func() {})
			hold()
			database.Start(t)
		}},
	}
	if c.nats == nil {
		return faults
	}
	for _, client := range []string{"control", "gateway gw-2"} {
		hit := func(signal syscall.Signal) func(int, func()) {
			return func(_ int, hold func()) {
				server := findNATSServer(t, c.nats, client)
				server.interrupt(t, signal, hold)
				server.awaitReady(t, "http://"+server.monitor+"/healthz")
			}
		}
		faults = append(faults, fault{"kill the NATS server of " + client, hit(syscall.SIGKILL)}, fault{"freeze the NATS server of " + client, hit(syscall.SIGSTOP)})
	}
	return faults
}

// cutDuringCommit lets the next write to the ledger reach the database, and cuts the link before the answer.
func cutDuringCommit(t *testing.T, link *pgtest.Proxy) {
	cut := make(chan struct{})
	link.Intercept("SELECT andon_append", func(request []byte, server net.Conn) {
		server.Write(request)
		link.Cut()
		close(cut)
	})
	select {
	case <-cut:
	case <-time.After(patience):
		t.Fatal("The leader does not write to the ledger.")
	}
}

func TestFaults_LoseAndLoosenNothing(t *testing.T) {
	seed := cmp.Or(*faultSeed, rand.Uint64())
	t.Logf("To repeat these faults, use -faults %d -fault-seed %d", *faultCount, seed)
	var clusters sync.WaitGroup // t.Parallel would run only one for each core, although they mostly wait.
	for i := range min(faultClusters, *faultCount) {
		clusters.Go(func() {
			t.Run(fmt.Sprint([]string{"embedded-", "nats-"}[i%2], i), func(t *testing.T) {
				injectFaults(t, i%2 == 1, (*faultCount+faultClusters-1-i)/faultClusters, rand.New(rand.NewPCG(seed, uint64(i))))
			})
		})
	}
	clusters.Wait()
}

func injectFaults(t *testing.T, externalBus bool, count int, random *rand.Rand) {
	database := pgtest.Start(t)
	url := database.URL(t)
	links := []*pgtest.Proxy{pgtest.NewProxy(t, url), pgtest.NewProxy(t, url)}
	c := startCluster(t, externalBus, links[0].URL, links[1].URL)
	w, faults := startWorkload(t, c), listFaults(t, c, database, links)
	for n := 0; n < count && !t.Failed(); n++ {
		if n%len(faults) == 0 { // Every kind comes up equally often.
			random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		}
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		// Faults end before, around and after the end of the leader's lease.
		f, duration := faults[n%len(faults)], time.Duration(random.IntN(7000))*time.Millisecond
		leader, began, expired := c.findLeader(t), time.Now(), c.countLogged(leaseExpired)
		t.Logf("%s, gw-%d leads: %s for %s", began.Format(time.StampMilli), leader, f.name, duration)
		f.inject(leader, func() { time.Sleep(duration) })
		repaired := time.Now()
		c.awaitRecovery(t)
		t.Logf("recovered %.1f s after the repair, and %d gateway leases expired (%s for %s)", time.Since(repaired).Seconds(), c.countLogged(leaseExpired)-expired, f.name, duration)
	}
	w.verify(t)
	c.checkOneHistory(t)
	if c.countLogged("panic") > 0 {
		t.Error("A process has logged a panic.")
	}
	c.env = append(c.env, "ANDON_CONTROL_STORE="+url, "ANDON_CONTROL_STORE_KEY="+pgtest.Key, "ANDON_DATA=gw-0")
	c.run(t, "ledger", "verify")
}

// BenchmarkFailover measures the longest time without an accepted command while the leader gets a signal. A client
// with both addresses sends blocks, which, unlike stops, also wait until a new leader has heard from the gateways.
func BenchmarkFailover(b *testing.B) {
	for _, bus := range []string{"embedded", "nats"} {
		for i, name := range []string{"kill", "restart", "freeze"} {
			b.Run(bus+"/"+name, func(b *testing.B) {
				url := pgtest.Start(b, "fsync = on").URL(b)
				c := startCluster(b, bus == "nats", url, url)
				var pauses []time.Duration
				for b.Loop() {
					time.Sleep(2*time.Second + rand.N(5*time.Second)) // any moment between two heartbeats
					pauses = append(pauses, c.measurePause(b, []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM, syscall.SIGSTOP}[i]))
					c.awaitRecovery(b)
				}
				time.Sleep(15 * time.Second) // A lease that the last leader has not renewed runs out by then.
				slices.Sort(pauses)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(pauses[len(pauses)/2].Milliseconds()), "median-pause-ms")
				b.ReportMetric(float64(slices.Max(pauses).Milliseconds()), "max-pause-ms")
				b.ReportMetric(float64(c.countLogged(leaseExpired)), "expired-leases")
			})
		}
	}
}

// measurePause keeps the leader away until its successor has accepted a command, and the other gateways enforce it.
func (c *cluster) measurePause(b *testing.B, signal syscall.Signal) (longest time.Duration) {
	leader, term := c.machines[c.findLeader(b)], fetch[api.Cluster](b, c, "/cluster").Term
	last := time.Now()
	leader.interrupt(b, signal, func() {
		var user string
		sendBlock := func() {
			user = fmt.Sprint("u-", last.UnixNano())
			_, err := c.blockUser(b.Context(), user, "0s")
			failOn(b, err)
			longest, last = max(longest, time.Since(last)), time.Now()
		}
		for sendBlock(); fetch[api.Cluster](b, c, "/cluster").Term == term; {
			sendBlock()
		}
		sendBlock()
		for _, m := range c.machines {
			if m != leader {
				m.awaitStatus(b, c.key, user, http.StatusForbidden)
			}
		}
	})
	return longest
}
