package record

import (
	"context"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func TestChange_SelectsWhoGotItAfterARestart(t *testing.T) {
	t.Parallel()
	const good, bad, unknown = 2, 0xfedcba9876543210, 4
	began := time.Now().Add(-time.Hour)
	cfg := Config{Dir: t.TempDir(), Boot: "r-1-"}
	cfg.ClassifyPrompts = func(*order.ChangeFilter) map[order.PromptHash]bool {
		return map[order.PromptHash]bool{good: false, bad: true}
	}
	names := NewPseudonyms([]byte("secret"), nil)
	r := New(cfg, names)
	for i, edit := range []func(*Call){
		1: func(c *Call) { c.SystemPrompt = unknown }, // before the change
		2: func(c *Call) { c.ProviderID = NewProviderID([]byte("id\x00v2")) },
		3: func(c *Call) { c.Name = "small" },
		4: func(c *Call) { c.SystemPrompt = good },
		5: func(c *Call) { c.Request.Key = "k-2" },
		6: func(c *Call) { c.Status = 503 },
		7: func(c *Call) { c.Corrections = []string{"c-1"} },
		8: func(c *Call) { c.SystemPrompt = unknown },
		9: func(c *Call) { c.ProviderID = ProviderID{} },
	}[1:] {
		c := Call{ID: cfg.Boot + strconv.Itoa(i+1), Name: "large", At: began.Add(time.Duration(i-1) * time.Second), Status: 200, SystemPrompt: bad,
			ProviderID: NewProviderID([]byte("id\x00v1")), Request: correction.Request{Key: "k-1", Generates: true, Users: []string{"u-1"}}}
		edit(&c)
		r.Add(&c)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	r.Run(ended)
	r = New(cfg, names)

	prompt := &order.ChangeFilter{Keys: []order.ChangedKey{{Key: "k-1", Since: began}}, Rollbacks: []string{"c-1"}}
	for want, filter := range map[string]*order.ChangeFilter{"9832": prompt, "92": {Model: "large", Version: "v2", At: began}} {
		answer := r.Requests(&order.RequestsAsk{Change: filter, Limit: 20})
		got := ""
		for _, request := range answer.Requests {
			got += request.ID[len(cfg.Boot):]
		}
		if got != want || answer.Change.Uncertain != 1 {
			t.Errorf("got %s with %d uncertain, want %s with 1", got, answer.Change.Uncertain, want)
		}
	}
	got := r.Export(&order.RequestsAsk{Version: "v2", Limit: 20}, order.ExportPlace{}).Requests
	if len(got) != 1 || got[0].ProviderID != "id" || got[0].ServedVersion != "v2" || got[0].SystemPrompt != "fedcba9876543210" {
		t.Errorf("exported %+v", got)
	}
	prompt.Count = true
	groups := r.Requests(&order.RequestsAsk{Change: prompt}).Change.Groups
	if len(groups) != 2 || groups[0].Requests != 3 || len(groups[0].Users) != 1 {
		t.Errorf("counted %+v", groups)
	}
}
