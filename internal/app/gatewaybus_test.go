package app

import (
	"testing"
)

// The pod's lease of ten minutes outlasts the test.
func TestPods_FindMovedBusWithinLease(t *testing.T) {
	t.Parallel()
	p := newPlane(t, newClusterDatabase(t)).start()
	pod := p.startPod("pod", "sim-small")
	key := p.createKey()
	p.eventually("the pod has a lease", pod.a.gateway.HasLease)

	moved := free(t)
	p.stop()
	p.cfg.Control.BusListen = moved
	p.start().awaitSynced(1)
	p.expectExit(0, "stop", "sim-large", "--reason", "test", "--yes", "--wait", "25s")
	pod.expect("the stop", 503, key, "sim-large")
}
