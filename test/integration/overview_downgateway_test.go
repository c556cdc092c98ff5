package integration

import (
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

func TestDeadGateway_IsListedOnce(t *testing.T) {
	t.Parallel()
	for gateways, want := range map[int]string{1: "No gateway is left", 2: "gateway-1 is stale"} {
		bubble.Run(t, func(t *testing.T) {
			in := apptest.Start(t, apptest.Options{Gateways: gateways})
			bubble.Hosts(t).Cut("gateway-1", apptest.ControlHost)
			time.Sleep(2 * time.Minute)
			status, _ := in.RunCommand("status")
			expectTexts(t, status, want)
			if strings.Count(status, "No gateway is left")+strings.Count(status, "gateway-1 is stale") != 1 {
				t.Errorf("with %d gateways, the status is:\n%s", gateways, status)
			}
			bubble.Hosts(t).Heal("gateway-1", apptest.ControlHost)
			time.Sleep(time.Minute)
		})
	}
}
