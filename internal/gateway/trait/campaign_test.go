package trait

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"andon/order"
)

func TestCampaigns(t *testing.T) {
	t.Parallel()
	b, r := newBench(t, 10_000), rand.New(rand.NewPCG(1, 1))
	var signals []order.GatewaySignal
	b.cfg.Signal = func(s order.GatewaySignal) { signals = append(signals, s) }
	send := func(group string, callers int, text string, want int, change ...func(*Call)) {
		t.Helper()
		for i := range callers {
			b.call(fmt.Sprint(group, i), text, change...)
		}
		if b.restart(); len(signals) != want {
			t.Fatalf("after group %s: %+v", group, signals)
		}
	}
	first, second, third := prose(r, 500), prose(r, 500), prose(r, 500)
	send("old", 12, "Tell me a joke about a lighthouse", 0)
	for i := range 12 {
		b.call(fmt.Sprint("templated", i), first+prose(r, 100))
	}
	b.now = b.now.Add(25 * time.Hour)
	send("old", 12, second, 0)
	send("after old", 12, second, 0)
	send("nine", 9, first, 0)
	send("nine", 9, first, 0)
	send("tenth", 1, first, 1, func(c *Call) { c.ID, c.Request.Key = "r-10", "k-2" })
	if s := signals[0]; s.Request != "r-10" || s.Key != "" || s.Org != "acme" || s.Data["callers"] != "10" {
		t.Errorf("%+v", s)
	}
	send("early", 9, third, 1)
	b.now = b.now.Add(61 * time.Minute)
	send("late", 9, third, 1)
	send("same day", 12, first, 1)
	b.now = b.now.Add(23 * time.Hour)
	send("next day", 12, first, 2)
}
