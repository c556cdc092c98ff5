package manual

import "testing"

func TestComparison_IgnoresOnlyWhatVaries(t *testing.T) {
	for _, test := range []struct {
		shown, printed string
		want           bool
	}{
		{"Enforced on 1 of 1 gateways in 2.4 ms.", "Enforced on 1 of 1 gateways in 12 s.", true},
		{"t-1  now     open", "t-1  2m5s ago  open", true},
		{"since 23:59:58 UTC", "since 2030-01-31 23:59:58 UTC", true},
		{"From: 1 Jan 2030, 00:01 UTC", "From: 28 Feb 2031, 12:00 UTC", true},
		{"From: 00:01 UTC", "From: 00:01 UTC (when the first restriction starts; the last starts at 1 Jan 2030, 00:02 UTC)", true},
		{"It began now and\n    lasts.", "It began 12s ago\n    and lasts.", true},
		{"expires in 6d23h.", "expires in 7d.", true},
		{"user ~c5f0deaee2318f1e", "user ~132aadc19644bd9b", true},
		{"Public key: andon-ed25519:…", "Public key: andon-ed25519:92LbGMsTLVMT=", true},
		{"first\n…\nKey ak_…", "first\nmore\nKey ak_x", true},

		{"Enforced on 1 of 1 gateways in 2.4 ms.", "Enforced on 0 of 1 gateways in 2.4 ms.", false},
		{"Blocked 3 users (c-1).", "Blocked 4 users (c-1).", false},
		{"Blocked 3 users (c-1).", "Blocked 3 users (c-2).", false},
		{"Blocked 3 users (c-1).", "Refused 3 users (c-1).", false},
		{"It can pass after 5m.", "It can pass after 1m.", false},
		{"first\nsecond", "second\nfirst", false},
		{"first\nsecond", "first", false},
		{"first\n…\nlast", "first\nlast\nwarning: more", false},
		{"", "warning: more", false},
	} {
		if (Comparison{}).Matches(test.shown, test.printed) != test.want {
			t.Errorf("%q and %q: want a match: %t", test.shown, test.printed, test.want)
		}
	}
}

func TestComparison_RewriteKeepsOmissions(t *testing.T) {
	const printed = "3 users blocked (c-1).\nA detail.\n\nThe filter ends tomorrow.\nAnother detail.\nnext: andon status\n"
	for shown, want := range map[string]string{
		"":                            printed,
		"Anything else.\n":            printed,
		"Blocked 3 users (c-1).\n…\n": "3 users blocked (c-1).\n…\n",
		"…\nThe filter expires tomorrow.\n…\n":   "…\nThe filter ends tomorrow.\n…\n",
		"…\nnext: andon status --watch\n":        "…\nnext: andon status\n",
		"…\nThis sentence has disappeared.\n…\n": "",
	} {
		got, err := Comparison{}.Rewrite(shown, printed)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q became %q (%v), want %q", shown, got, err, want)
		}
	}
	if got, err := (Comparison{}).Rewrite("Lifted c-1.\n", "error: There is no c-1.\n"); err == nil {
		t.Errorf("the page would show %q", got)
	}
}

func TestReplaceOutputs_TellsEqualExamplesApart(t *testing.T) {
	const start = "Text\n```console\n$ andon stop \\\n  big\nold\n$ andon stop \\\n  big\n"
	const end = "```\n```sh\n$ other\n```\n"
	examples := ListExamples(start + "old\n" + end)
	if len(examples) != 2 || examples[0].Command != "andon stop   big" || examples[0].Output != "old\n" {
		t.Fatalf("the examples are %+v", examples)
	}
	got := ReplaceOutputs(start+"old\n"+end, map[Example]string{examples[1]: "new\nlines\n"})
	if got != start+"new\nlines\n"+end {
		t.Errorf("the page is:\n%s", got)
	}
}
