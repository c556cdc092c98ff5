package control

import (
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/runs"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// fetchOpen returns the status and the body of a route that needs no token.
func (w *world) fetchOpen(path string) (int, string) {
	w.t.Helper()
	resp, err := bubble.Client(w.t).Get("http://" + w.c.Addr() + path)
	must(w.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(w.t, err)
	return resp.StatusCode, string(body)
}

// awaitAlert waits until the endpoint has accepted an alert with this type and key.
func (r *received) awaitAlert(t *testing.T, kind, key string) {
	t.Helper()
	testx.WaitFor(t, kind+" arrives with the key "+key, func() bool { return slices.Contains(r.typesOf(t, key), kind) })
}

func (r *received) typesOf(t *testing.T, key string) (types []string) {
	for _, q := range r.Taken() {
		if payload(t, q).Data.Key == key {
			types = append(types, q.Type)
		}
	}
	return types
}

func TestStorage_RefusedWriteAlertsAndFailsHealthCheck(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, failure := range []error{ledger.ErrFull, ledger.ErrUnsure, io.ErrUnexpectedEOF} {
			pager := newReceived(t, "pager", "alarm")
			w := alerted(t, pager)
			w.stop()
			w.clock = &clock{now: time.Now()}
			w.start()
			pager.clock.Store(w.clock)
			w.log.set(failure)
			if status := w.do("POST", "/api/v1/corrections", stopLarge, nil).StatusCode; status < 500 {
				t.Fatalf("%v: a stop was answered with %d", failure, status)
			}
			pager.awaitAlert(t, "alert.alarm", "alarm:cannot_write")
			_, metrics := w.fetchOpen("/metrics")
			if status, _ := w.fetchOpen("/healthz"); status != 503 || !strings.Contains(metrics, "\nandon_control_writable 0\n") {
				t.Errorf("%v: /healthz answers %d, or andon_control_writable is not 0", failure, status)
			}

			// No command is needed for the recovery, because a load balancer would no longer pass one on.
			w.log.set(nil)
			testx.WaitFor(t, "the control plane is healthy", func() bool {
				w.clock.advance(runs.RecordRest / 10)
				status, _ := w.fetchOpen("/healthz")
				return status == 200
			})
			pager.awaitAlert(t, "alert.alarm.over", "alarm:cannot_write")
		}
	})
}

func TestStorage_LowSpaceAlertsOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var free, reads atomic.Uint64
		free.Store(99 << 20)
		pager, other := newReceived(t, "pager"), newReceived(t, "other", "pull")
		w := newWorld(t, func(c *core.Config) {
			c.Alerts = []controlconfig.AlertEndpoint{pager.AlertEndpoint, other.AlertEndpoint}
			c.FreeSpace = func() uint64 { reads.Add(1); return free.Load() }
		})
		pager.awaitAlert(t, "alert.alarm", "alarm:disk_space")
		_, metrics := w.fetchOpen("/metrics")
		if status, _ := w.fetchOpen("/healthz"); status != 200 || !strings.Contains(metrics, "\nandon_control_disk_free_bytes 1.03809024e+08\n") {
			t.Errorf("/healthz answers %d, or the metrics lack the free space", status)
		}
		for _, space := range []uint64{core.LowDiskSpace + 1, core.LowDiskSpace - 1, 1 << 30} {
			free.Store(space)
			before := reads.Load()
			testx.WaitFor(t, "the free space was read again", func() bool { return reads.Load() >= before+2 })
		}
		pager.awaitAlert(t, "alert.alarm.over", "alarm:disk_space")
		if got := pager.typesOf(t, "alarm:disk_space"); len(got) != 2 || len(other.Taken()) > 0 {
			t.Errorf("the pager got %v, and an endpoint without the event got %d alerts", got, len(other.Taken()))
		}
	})
}

func TestStorage_AlertEndsAfterARestart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var free, reads atomic.Uint64
		free.Store(99 << 20)
		pager := newReceived(t, "pager")
		w := newWorld(t, func(c *core.Config) {
			c.Alerts = []controlconfig.AlertEndpoint{pager.AlertEndpoint}
			c.FreeSpace = func() uint64 { reads.Add(1); return free.Load() }
		})
		pager.awaitAlert(t, "alert.alarm", "alarm:disk_space")
		before := reads.Load()
		testx.WaitFor(t, "the next round has begun", func() bool { return reads.Load() > before })
		w.stop()
		free.Store(1 << 30)
		w.start()
		pager.awaitAlert(t, "alert.alarm.over", "alarm:disk_space")
	})
}
