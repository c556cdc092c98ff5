package app

import (
	"encoding/json/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/testx/bubble"
)

// findApplyLabel returns the text of the form's final button, or "" if nothing can be applied.
func (v *visitor) findApplyLabel() string {
	for _, button := range elements(v.main(), "button") {
		if attr(button, "id") == "apply" {
			return textOf(button)
		}
	}
	return ""
}

func (v *visitor) appliesCorrection(fields ...string) *visitor {
	v.t.Helper()
	if v.findApplyLabel() == "" {
		v.t.Fatalf("nothing can be applied: %s", textOf(v.main()))
	}
	return v.presses(v.findApplyLabel(), fields...)
}

func (in *installation) expectStoredCorrections(want int) []api.Correction {
	in.t.Helper()
	var list api.CorrectionList
	in.command(in.a.OperatorToken, "GET", "/corrections?state=active", "", &list)
	if len(list.Corrections) != want {
		in.t.Fatalf("%d corrections are stored, want %d", len(list.Corrections), want)
	}
	return list.Corrections
}

func splitFormFields(query string) (fields []string) {
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		fields = append(fields, name, value)
	}
	return fields
}

func TestNewCorrection_StoresWhatItDisplays(t *testing.T) {
	t.Parallel()
	const large = `,"scope":{"models":["sim-large"]}`
	for _, tc := range []struct{ action, fields, stored string }{
		{"block", `model=&org=acme&user="Doe, Jo", bob`, `"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"users":["Doe, Jo","bob"]}`},
		{"allow", "org=acme&allow_fallback=sim-small", `"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["sim-large"],"orgs":["acme"]},"fallback":"sim-small"`},
		{"limit", "limit=0.5&metric=spend&per=key&window=1d",
			`"kind":"rate","params":{"metric":"spend","amount":"0.5","window":"1d","per":"key"}` + large},
		{"limit", "limit=40&per=key&window=1h&on_exceed=queue&except_key=k-1&except_org=globex",
			`"kind":"rate","params":{"metric":"requests","limit":40,"window":"1h","per":"key","on_exceed":"queue"},"except":{"orgs":["globex"],"or":[{"keys":["k-1"]}]}` + large},
		{"filter", "match=secrets&on_match=redact", `"kind":"capability","params":{"filter":{"direction":"output","detector":"secrets","action":"redact"}}` + large},
		{"filter", "text=MANGO, ripe&on_match=redact", `"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["MANGO, ripe"],"action":"redact"}}` + large},
		{"hold", "hold_tools=bash&hold_time=10m", `"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["bash"],` +
			`"exact":true,"action":"hold","in":["tool-calls"],"by_name":true,"hold_for":"10m"}}` + large},
		{"disable", "tools=send_email&feature=web_search&shadow=1", `"kind":"capability","params":{"disable":["web_search","tool:send_email"]},"mode":"shadow"` + large},
		{"cap", "output_tokens=200&temperature=0&share=25", `"kind":"capability","params":{"clamp":{"output_tokens":200,"temperature":0}},"share":0.25` + large},
		{"instruct", "instruction=Be frank.&replaced=tone=warm&unseen=pass",
			`"kind":"capability","params":{"instruct":{"replace":[{"old":"tone=warm","new":"Be frank."}],"unseen":"pass"}}` + large},
		{"rollback", "pin=previous", `"kind":"capability","params":{"pin":"sim-large-0"}` + large},
		{"prohibit", "use=medical&model=&all=1&prohibit_quiet=1", `"quiet":true,"kind":"use","params":{"use_case":"medical"},"scope":{"all":true}`},
		{"failover", "failover_fallback=sim-small", `"kind":"stop","params":{"level":"L2","cause":"outage"},"fallback":"sim-small","scope":{"models":["sim-large"],"only_named":true}`},
		{"stop", "level=L1&stop_fallback=none", `"kind":"stop","params":{"level":"L1"},"fallback":"none"` + large},
	} {
		t.Run(tc.action, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t, keepNames)
				v := in.colleague("desk-1", "responder").opens("/corrections/new?model=sim-large")
				v.presses("Preview", splitFormFields("for=4h&do="+tc.action+"&"+tc.fields)...).reads("for 4 hours.")
				label, command := v.findApplyLabel(), v.said[len(v.said)-1].line
				in.expectStoredCorrections(0)
				v.appliesCorrection("reason", "typed after the preview")

				var want api.NewCorrection
				if err := json.Unmarshal([]byte("{"+tc.stored+"}"), &want); err != nil {
					t.Fatal(err)
				}
				check := func(reason string) {
					t.Helper()
					stored := in.expectStoredCorrections(1)[0]
					want.Reason, want.ExpiresAt, want.ReviewBy = reason, stored.ExpiresAt, stored.ReviewBy
					if got := api.NewCorrectionFrom(stored.Correction); !reflect.DeepEqual(got, want) {
						t.Errorf("stored %+v\nwant   %+v", got, want)
					}
					if effect := stored.DescribeEffect(correction.ListSize{}).Imperative; !strings.EqualFold(effect, label) {
						t.Errorf("the button said %q, but the correction is %q", label, effect)
					}
					if lasts := stored.ExpiresAt.Sub(stored.AppliedAt).Round(time.Minute); lasts != 4*time.Hour {
						t.Errorf("the correction lasts %s", lasts)
					}
				}
				check("typed after the preview")
				in.printed("lift", "c-1", "--reason", "to try the command")
				in.printed(append(words(command)[1:], "--reason", "from the terminal")...)
				check("from the terminal")
			})
		})
	}
}

func TestNewCorrection_AppliesOnlyWhatWasPreviewed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("desk-1", "responder")
		const page = "/corrections/new?do=limit&limit=40&org=acme&reason=load&edit=1"
		for _, edit := range []string{"limit=4", "org=globex", "do=stop", "for=1h", "shadow=1", "except_key=k-1", "text=MANGO"} {
			v.opens(page).appliesCorrection(splitFormFields(edit)...).reads("has changed since its preview")
		}
		v.reads("Your values for Filter will not be applied", "MANGO")
		v.presses("", "do", "filter").reads("Matches: MANGO").keeps("limit", "40") // Enter presses the first button.
		v.opens(page).appliesCorrection("reason", " ").reads("Enter a reason")
		in.expectStoredCorrections(0)

		again := *v.opens(page)
		if first, second := v.appliesCorrection().at, again.appliesCorrection().at; *first != *second {
			t.Errorf("a double submit leads to %s and %s", first, second)
		}
		in.expectStoredCorrections(1)
	})
}

func TestNewCorrection_CompleteLinkOpensConfirmation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("desk-1", "responder")
		isWholeForm := func() bool { return len(elements(v.main(), "select")) > 0 }
		const link = "/corrections/new?do=block&org=acme&user=Doe,+Jo&user=bob&except_key=k-1&for=4h&public_reason=Call+us"

		v.opens(link).reads("Confirm correction", "for 4 hours.", "Doe, Jo", "Exempt API keys", "Call us")
		if isWholeForm() || len(elements(v.main(), "button")) != 1 {
			t.Errorf("the confirmation has more than a reason and one button: %s", textOf(v.main()))
		}
		v.follows("Edit").reads("New correction").keeps("user", `"Doe, Jo", bob`).keeps("except_key", "k-1")
		if !isWholeForm() {
			t.Error("Edit does not open the whole form")
		}
		if v.opens("/corrections/new?do=limit&org=acme").reads("Enter the limit"); !isWholeForm() {
			t.Error("an incomplete link does not open the whole form")
		}

		v.opens(link).appliesCorrection("reason", " ").reads("Confirm correction", "Enter a reason")
		in.expectStoredCorrections(0)
		v.appliesCorrection("reason", "abuse")
		c := in.expectStoredCorrections(1)[0]
		if len(c.Scope.Users) != 2 || c.Except == nil || c.ExpiresAt.IsZero() || c.PublicReason != "Call us" || c.Reason != "abuse" {
			t.Errorf("the confirmation stored %+v", c.Correction)
		}
	})
}

func TestNewCorrection_RejectsBadInput(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("desk-1", "responder")
		for edit, why := range map[string]string{
			"limit=ten": "Limit: Enter a whole number", "limit=0": "at least 1", "org=": "Choose a scope", "user=,": "Users: Enter a value",
			`user="bob`: "double quotes", "share=0": "above 0", "share=NaN": "Enter a number", "all=1": "cannot be combined",
			"duration=0s": "Enter a duration", "duration=2h&for=1h": "another duration", "ip=nowhere": "nowhere", "list=absent": "absent",
			"org=&do=block&model=sim-large": "Name the callers", "limit=1&do=erase": "does not exist",
		} {
			fields := splitFormFields(edit)
			v.opens("/corrections/new?do=limit&limit=40&org=acme&reason=load&edit=1").appliesCorrection(fields...)
			if label := v.reads("Nothing was applied", why).keeps(fields[0], fields[1]).findApplyLabel(); label != "" {
				t.Errorf("%s: the page offers %q", edit, label)
			}
		}
		in.expectStoredCorrections(0)
	})
}

func TestNewCorrection_FillsInTheContext(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		secret := in.misusedKey()
		v := in.colleague("desk-1", "responder")
		for _, page := range []string{"/corrections/new", "/stop?model=sim-large", "/corrections/new?case=t-1", "/corrections/new?incident=i-1"} {
			if label := v.opens(page).findApplyLabel(); label != "" {
				t.Errorf("%s preselects %q", page, label)
			}
		}
		v.keeps("key", "").keeps("reason", "a key is misused")

		in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", secret, `{"model":"sim-large","user":"bob","messages":[{"role":"user","content":"Hi"}]}`)
		in.recorded("who=k-2", 2)
		var list api.RequestList
		in.command(in.a.OperatorToken, "GET", "/requests?who=k-2", "", &list)
		v.opens("/corrections/new?edit=1&do=block&request="+list.Requests[0].ID).keeps("user", list.Requests[0].User).keeps("org", "initech").keeps("key", "")
		v.opens("/corrections/new?do=block&request="+list.Requests[1].ID).reads("names no user").keeps("org", "").keeps("key", "")
		v.opens("/corrections/new?do=block&org=initech").reads("more than half of all traffic")
		v.opens("/corrections/new?do=block&user=Doe,+Jo").keeps("user", `"Doe, Jo"`).reads("No recent request")
		v.opens("/stop?key="+secret).keeps("key", "k-2")
		in.colleague("board-1", "viewer").opens("/corrections/new").reads("Only a responder or a commander", "desk-1")

		v.opens("/corrections/new?case=t-1").presses("Stop the model for all callers").presses("Stop sim-large")
		if c := in.expectStoredCorrections(1)[0]; c.Scope.NamesCallers() || v.at.RequestURI() != "/triage/t-1?applied=c-1" {
			t.Errorf("two steps from the form lead to %q and %s", c.Title(), v.at)
		}
	})
}

func TestNewCorrection_SuggestionsOnlyFillInTheForm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("desk-1", "responder")
		var threats api.ThreatList
		in.command(in.a.OperatorToken, "GET", "/proposals/threats", "", &threats)
		for _, threat := range threats.Threats {
			var list api.ProposalList
			in.command(in.a.OperatorToken, "POST", "/proposals",
				`{"threat":"`+threat.Name+`","scope":{"models":["sim-large"],"orgs":["acme"]},"patterns":["MANGO"],"tools":["send_email"]}`, &list)
			v.opens("/stop?model=sim-large&org=acme&text=MANGO&feature=send_email&threat=" + threat.Name)
			for _, p := range list.Proposals {
				tab := *v
				label := tab.presses("Fill in suggestion " + strconv.Itoa(p.Rank)).findApplyLabel()
				if want := p.Correction.DescribeEffect(correction.ListSize{}).Imperative; !strings.EqualFold(label, want) {
					t.Errorf("%s: the suggestion %q fills in %q", threat.Name, want, label)
				}
			}
		}
		in.expectStoredCorrections(0)
	})
}
