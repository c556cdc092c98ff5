package stage

import "testing"

func TestWithoutFinds_KeepsEveryOtherCondition(t *testing.T) {
	for _, tc := range []struct{ pass, breach, want string }{
		{DefaultPass, DefaultBreach, " if probes succeed and errors stay below 5%; closes if errors reach 5 and the error rate exceeds 20%"},
		{"under(finds, served, 0.01)", "finds > 0", ""},
		{"finds == 0 && (probes || errors < 2)", "finds > 0", " if probes succeed, or errors stay below 2"},
	} {
		x := (&Stages{Steps: []Stage{{Pass: tc.pass, Breach: tc.breach}}}).Filled().Steps[0]
		shown := x.WithoutFinds()
		if got := shown.Terms(); got != "passes after 10m and 1 request"+tc.want {
			t.Errorf("%s: %s", tc.pass, got)
		}
	}
}
