//go:build slow

package main

import (
	"strings"
	"syscall"
	"testing"

	"andon/internal/lib/postgres/pgtest"
)

func TestReplacement_SpendLimitHoldsAcrossAFailover(t *testing.T) {
	const limit = 3000 // cents
	store := []string{"ANDON_CONTROL_STORE=" + pgtest.URL(t), "ANDON_CONTROL_STORE_KEY=" + strings.Repeat("ab", 32)}
	f := startPodFleet(t, store...)
	api := f.findFreeAddress()
	f.startServer("standby", "serve", "control", "--control-listen", api,
		"--set", "control.bus_listen="+f.findFreeAddress(), "--set", "control.advertise=https://"+api)
	f.await("the standby", func() bool { return strings.Contains(f.mustRun("status", "--all"), api) })
	f.mustRun("limit", "--spend", "30/30d", "--per", "key", "--all", "--reason", "stolen key")
	refused := f.startLoad()
	f.await("half of the limit", func() bool { return f.cents.Load() >= limit/2 })
	f.stopPods(3, syscall.SIGTERM)
	stopProcesses(syscall.SIGKILL, f.control)
	f.api = "https://" + api
	f.startPods(3)
	f.checkBill("ending all gateways and killing the leader", refused, limit)
}
