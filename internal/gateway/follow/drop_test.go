package follow

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"andon/order"
)

func newEmergency() order.Emergency {
	return must(order.NewEmergency("ops@acme", time.Now(), time.Hour, newStop("")))
}

func TestEmergency_StaysUnkeptUntilItIsStored(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "with a failing disk", func(t *testing.T, r *rig) {
		e := newEmergency()
		offer := func() error {
			_, _, err := r.a.Emergency(t.Context(), must(order.Sign(e, emergencyKey)), time.Now())
			return err
		}
		r.blockFile("emergency/" + e.ID)
		r.expectError(offer(), order.ErrNotKept.Error())
		expectEqual(t, "enforced", len(r.gateway.enforced[1].Emergencies), 1)
		r.expectError(offer(), order.ErrNotKept.Error())
		r.removeFile("emergency/" + e.ID)
		r.expectError(offer(), "")
	})
}

func TestEmergency_IsReportedAsEnforcedUntilItExpires(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "with two corrections", func(t *testing.T, r *rig) {
		short, long := newStop(""), newStop("")
		short.ExpiresAt = time.Now().Add(10 * time.Second)
		long.ExpiresAt = time.Now().Add(30 * time.Second)
		e := must(order.NewEmergency("ops@acme", time.Now(), time.Hour, short, long))
		_, _, err := r.a.Emergency(t.Context(), must(order.Sign(e, emergencyKey)), time.Now())
		r.expectError(err, "")
		expectReport := func(enforced int) {
			t.Helper()
			var beat order.Beat
			var signed [][]byte
			r.do(func() { beat, signed, _ = r.a.report() })
			expectEqual(t, "orders that are enforced", len(beat.Emergencies), enforced)
			expectEqual(t, "orders for the audit log", len(signed), 1)
		}
		r.sleep(29 * time.Second)
		expectReport(1)
		r.sleep(2 * time.Second)
		expectReport(0)
	})
}

func TestEmergency_DoesNotMakeAGatewayWithoutAPolicyServe(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		_, _, err := r.a.Emergency(t.Context(), must(order.Sign(newEmergency(), emergencyKey)), time.Now())
		r.expectError(err, "")
		expectEqual(t, "in force", r.gateway.InForce(), nil)
	})
}

func TestDrop_RenamesFilesByTheirOutcome(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "in one pass", func(t *testing.T, r *rig) {
		r.writeFile("drop/valid.json", must(order.Sign(newEmergency(), emergencyKey)))
		r.writeFile("drop/with-bom.json", append([]byte("\ufeff"), must(order.Sign(newEmergency(), emergencyKey))...))
		r.writeFile("drop/forged.json", must(order.Sign(newEmergency(), strangerKey)))
		r.writeFile("drop/largest.json", make([]byte, MaxEmergency))
		r.writeFile("drop/larger.json", make([]byte, MaxEmergency+1))
		r.blockFile("drop/folder.json")
		r.expectError(os.Symlink("missing", filepath.Join(r.dir, "drop/link.json")), "")

		r.a.obeyDropped(t.Context(), filepath.Join(r.dir, dropDir))
		expectEqual(t, "files", r.listFiles(dropDir), []string{
			"folder.json", "forged.json.refused", "larger.json", "largest.json.refused", "link.json",
			"valid.json.obeyed", "with-bom.json.obeyed",
		})
	})
	withSyncedRig(t, "in observe mode", func(t *testing.T, r *rig) {
		r.gateway.mode = order.ModeObserve
		r.writeFile("drop/valid.json", must(order.Sign(newEmergency(), emergencyKey)))
		r.writeFile("drop/forged.json", must(order.Sign(newEmergency(), strangerKey)))
		r.a.obeyDropped(t.Context(), filepath.Join(r.dir, dropDir))
		expectEqual(t, "files", r.listFiles(dropDir), []string{"forged.json.refused", "valid.json.observed"})
	})
	withSyncedRig(t, "behind an Envoy that ignores the gateway", func(t *testing.T, r *rig) {
		r.gateway.endpoints = []order.Endpoint{{Type: order.EndpointExtProc, Capabilities: []order.Capability{}}}
		r.writeFile("drop/valid.json", must(order.Sign(newEmergency(), emergencyKey)))
		r.a.obeyDropped(t.Context(), filepath.Join(r.dir, dropDir))
		expectEqual(t, "files", r.listFiles(dropDir), []string{"valid.json.observed"})
	})
	withSyncedRig(t, "but not while the gateway stops", func(t *testing.T, r *rig) {
		r.writeFile("drop/valid.json", must(order.Sign(newEmergency(), emergencyKey)))
		r.stop()
		synctest.Wait()
		r.a.obeyDropped(newCanceledContext(), filepath.Join(r.dir, dropDir))
		expectEqual(t, "files", r.listFiles(dropDir), []string{"valid.json"})
	})
	withSyncedRig(t, "unless the folder cannot be created", func(t *testing.T, r *rig) {
		r.writeFile(dropDir, nil)
		r.a.watchDrop(newCanceledContext(), time.Second)
		r.expectWarnings("cannot create the folder")
	})
}
