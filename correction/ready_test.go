package correction

import (
	"slices"
	"testing"
	"time"
)

func withReady(c *Correction) {
	f := &Filter{Direction: "output", Detector: DetectorPatterns, Regexps: []string{"drop table"}, Action: "hold", In: []string{InToolCalls}}
	c.Kind = Capability
	c.Params = Params{Filter: f, Ready: []string{"sql"}}
}

func TestReady_Validation(t *testing.T) {
	for params, wantField := range map[string]string{
		`"ready":["sql"]`: "",
		`"ready":["git"],"filter":{"action":"hold","patterns":["a"]}`: "",
		`"ready":[]`:                                      "params.ready",
		`"ready":["sql","Git"]`:                           "params.ready[1]",
		`"ready":["sql"],"disable":["tools"]`:             "params.ready",
		`"ready":["sql"],"filter":{"detector":"secrets"}`: "params.ready",
		`"ready":["sql"],"filter":{"exact":true}`:         "params.filter.exact",
		`"ready":["sql"],"filter":{"direction":"input"}`:  "params.filter.direction",
		`"ready":["sql"],"filter":{"in":["text"]}`:        "params.filter.in",
		`"ready":["sql"],"filter":{"action":"drop"}`:      "params.filter.action",
	} {
		c, err := Parse([]byte(`{"kind":"capability","scope":{"all":true},"reason":"r","params":{` + params + `}}`))
		if err != nil {
			t.Fatal(err)
		}
		gotField := ""
		if err := c.Validate(time.Time{}); err != nil {
			gotField = err.(*FieldError).Field
		}
		if gotField != wantField {
			t.Errorf("%s: got an error in %q, want one in %q", params, gotField, wantField)
		}
	}
}

// A gateway that rejected the order of a newer control plane would miss every later stop.
func TestReady_AnOrderMayNameAnUnknownSet(t *testing.T) {
	c := valid(Access)
	withReady(&c)
	c.ID = "c-1"
	c.Params.Ready = []string{"sql", "future"}
	if _, err := Compile([]Correction{c}); err != nil {
		t.Error(err)
	}
	c.Params.Filter.Regexps = nil
	if _, err := Compile([]Correction{c}); err == nil {
		t.Error("an order without patterns was accepted, although older gateways would have nothing to match")
	}
}

func TestReady_AnOlderGatewayGetsThePatterns(t *testing.T) {
	c := valid(Access)
	withReady(&c)
	c.Needs = NeedsOf(&c)
	features := slices.DeleteFunc(KnownNeeds(), func(name string) bool { return name == NeedsReady })
	standIn, _ := StandIn(&c, features)
	if standIn.Params.Ready != nil || standIn.Params.Filter != c.Params.Filter || c.Params.Ready == nil {
		t.Errorf("%+v became %+v", c.Params, standIn.Params)
	}
}
