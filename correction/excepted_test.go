package correction

import (
	"testing"
	"time"
)

func TestExceptedSkipsOnlyWhatItNamesAndNoStopFromL4On(t *testing.T) {
	for _, c := range []struct {
		level    string
		excepted []string
		allowed  bool
	}{{"L3", nil, false}, {"L3", []string{"c-2"}, false}, {"L3", []string{"c-2", "c-1"}, true}, {"L4", []string{"c-1"}, false}, {"L5", []string{"c-1"}, false}} {
		p, err := Compile([]Correction{{ID: "c-1", Kind: Stop, Params: Params{Level: c.level}, Scope: Scope{Models: []string{"m"}}, Reason: "r"}})
		if err != nil {
			t.Fatal(err)
		}
		var v Verdict
		if p.Decide(&Request{Model: "m", Excepted: c.excepted}, At(time.Now()), &v); v.Allowed() != c.allowed {
			t.Errorf("%+v: allowed is %v", c, v.Allowed())
		}
	}
}
