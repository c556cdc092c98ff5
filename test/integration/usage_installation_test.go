package integration

import (
	"io"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

func TestUsage_OutlastsGatewaysAndIncludesTheLastSeconds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 2})
		key := in.CreateKey("acme")
		send := func(requests int) {
			for range requests {
				response, err := in.SendRequest(t.Context(), key, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`)
				if err != nil {
					t.Fatal(err)
				}
				io.Copy(io.Discard, response.Body)
				response.Body.Close()
			}
			time.Sleep(time.Millisecond)
		}
		expect := func(served int64, gaps int) api.CustomerUsage {
			t.Helper()
			got, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.GetCustomerUsage))
			if err != nil || len(got.Customers) != 1 || got.Customers[0].Served != served || len(got.Missing) != gaps {
				t.Fatalf("The answer is %+v (%v), want %d served requests and %d gaps.", got, err, served, gaps)
			}
			return got
		}
		send(20)
		in.RollOut(apptest.DefaultConfig)
		send(6)
		if got := expect(26, 0); len(got.Customers[0].Versions) != 1 {
			t.Errorf("The served versions are %q.", got.Customers[0].Versions)
		}
		in.RestartControl()
		time.Sleep(time.Minute)
		expect(26, 0)

		gateway := in.ListGateways()[0]
		bubble.Hosts(t).Cut(gateway, apptest.ControlHost)
		expect(26, 1)
		send(4)
		bubble.Hosts(t).Heal(gateway, apptest.ControlHost)
		time.Sleep(time.Minute)
		expect(30, 0)
	})
}
