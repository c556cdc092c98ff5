package control

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/domain/effect"
)

func TestExceptionsThatSpareNobodyOrAll(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *core.Config) { c.Models = nil })
	w.gate("gw-1", true).beatNames(bigNames...)
	stop := func(scope, except string) string {
		return `{"kind":"stop","params":{"level":"L3"},"fallback":"none","scope":` + scope + `,"except":` + except + `,"reason":"r"}`
	}
	block := func(params, scope, except string) string {
		return `{"kind":"access","params":{` + params + `},"scope":` + scope + `,"except":` + except + `,"reason":"r"}`
	}
	disable := func(scope, except string) string {
		return `{"kind":"capability","params":{"disable":["tools"]},"scope":` + scope + `,"except":` + except + `,"reason":"r"}`
	}
	const none, both = "", ". To exempt all of them, use --except "
	for body, want := range map[string]string{
		disable(`{"orgs":["acme"]}`, `{"tools":["calc"]}`):                                                                       none,
		disable(`{"all":true}`, `{"tools":["calc"]}`):                                                                            none,
		disable(`{"tools":["shell"]}`, `{"tools":["calc"]}`):                                                                     none,
		disable(`{"orgs":["acme"]}`, `{"use_cases":["legal"]}`):                                                                  none,
		stop(`{"models":["big"]}`, `{"use_cases":["legal"]}`):                                                                    none,
		stop(`{"models":["big"]}`, `{"models":["big-med"]}`):                                                                     none, // is derived from big
		stop(`{"models":["big"]}`, `{"versions":["big-1"]}`):                                                                     none,
		block(`"mode":"allow_only"`, `{"orgs":["acme"]}`, `{"orgs":["globex"]}`):                                                 none,
		block(`"mode":"block","linked":["device"]`, `{"orgs":["acme"]}`, `{"orgs":["globex"]}`):                                  none, // the exception may matter for linked accounts
		stop(`{"orgs":["acme"]}`, `{"orgs":["acme"]}`):                                                                           "reaches_nobody except",
		stop(`{"ips":["10.1.0.0/16"]}`, `{"ips":["10.0.0.0/8"]}`):                                                                "reaches_nobody except",
		stop(`{"models":["big"]}`, `{"tools":["calc"]}`):                                                                         "spares_nobody except.tools",
		stop(`{"models":["big"],"orgs":["beta"]}`, `{"orgs":["clinic"]}`):                                                        "spares_nobody except.orgs: The correction applies only to org beta, so the exception for clinic has no effect" + both + "org=clinic,beta or",
		stop(`{"orgs":["beta","acme"]}`, `{"orgs":["clinic","acme"]}`):                                                           "spares_nobody except.orgs: The correction applies only to org beta, acme, so the exception for clinic",
		stop(`{"users":["u-1"]}`, `{"tiers":["gold"],"or":[{"users":["u-2"]}]}`):                                                 "spares_nobody except.or[0].users: The correction applies only to user u-1, so the exception for u-2",
		stop(`{"models":["big"]}`, `{"models":["mid"]}`):                                                                         "spares_nobody except.models",
		stop(`{"models":["big-med"]}`, `{"models":["big"]}`):                                                                     "spares_nobody except.models",
		stop(`{"versions":["big-1"]}`, `{"versions":["big-2"]}`):                                                                 "spares_nobody except.versions",
		stop(`{"surfaces":["api"]}`, `{"surfaces":["chat"]}`):                                                                    "spares_nobody except.surfaces",
		stop(`{"keys":["k-1"]}`, `{"keys":["k-2"]}`):                                                                             "spares_nobody except.keys",
		stop(`{"tiers":["gold"]}`, `{"tiers":["free"]}`):                                                                         "spares_nobody except.tiers",
		stop(`{"ips":["10.0.0.0/8"]}`, `{"ips":["11.0.0.1"]}`):                                                                   "spares_nobody except.ips",
		stop(`{"countries":["DE"]}`, `{"countries":["FR"]}`):                                                                     "spares_nobody except.countries",
		stop(`{"attributes":["plan=free"]}`, `{"attributes":["plan=gold"]}`):                                                     "spares_nobody except.attributes: The correction applies only to attribute plan=free, so the exception for plan=gold has no effect" + both + "attribute=plan=gold --except attribute=plan=free",
		stop(`{"attributes":["plan=free"]}`, `{"attributes":["region=eu"]}`):                                                     none,
		stop(`{"use_cases":["legal"]}`, `{"use_cases":["medical"]}`):                                                             "spares_nobody except.use_cases: The correction applies only to use case legal, so the exception for medical has no effect" + both + "use-case=medical,legal",
		`{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"except":{"use_cases":["medical"]},"reason":"r"}`:      "spares_nobody except.use_cases",
		`{"kind":"use","params":{"use_case":"legal"},"scope":{"all":true},"except":{"use_cases":["legal/advice"]},"reason":"r"}`: none,
	} {
		for path, status := range map[string]int{"/corrections": 201, "/corrections/preview": 200} {
			var v struct {
				Warnings []api.Warning `json:"warnings"`
			}
			w.ok(status, "POST", path, body, &v)
			var got []string
			for _, x := range v.Warnings {
				if x.Code == "reaches_nobody" || x.Code == "spares_nobody" {
					got = append(got, x.Code+" "+x.Field+": "+x.Detail)
				}
			}
			if said := strings.Join(got, "\n"); len(got) > 1 || (said == "") != (want == "") || !strings.HasPrefix(said, want) {
				t.Errorf("%s %s\n got %s\nwant %s", path, body, said, want)
			}
		}
	}
}

// The warnings about exceptions match the decisions of gateways.
func TestExceptWarningsAreTrue(t *testing.T) {
	t.Parallel()
	n := effect.Catalog{
		"a": {Name: "a", Base: "a", Version: "a1"},
		"b": {Name: "b", Base: "b", Version: "b1"},
		"c": {Name: "c", Base: "a", Derivative: "c", Tuned: true, Version: "c1"},
	}
	r := rand.New(rand.NewPCG(1, 2))
	some := func(values ...string) (out []string) {
		for _, v := range values {
			if r.IntN(2) == 0 {
				out = append(out, v)
			}
		}
		return out
	}
	one := func(values ...string) string { return values[r.IntN(len(values))] }
	scope := func(most int) (s correction.Scope) {
		for range 1 + r.IntN(most) {
			switch r.IntN(12) {
			case 0:
				s.Models = some("a", "b", "c")
			case 1:
				s.Versions = some("a1", "b1", "c1")
			case 2:
				s.Surfaces = some("x", "y")
			case 3:
				s.Orgs = some("x", "y")
			case 4:
				s.Users = some("u", "v", "V")
			case 5:
				s.Keys = some("x", "y")
			case 6:
				s.Tiers = some("x", "y")
			case 7:
				s.IPs = some("10.0.0.0/8", "10.0.0.1", "11.0.0.0/8")
			case 8:
				s.Countries = some("DE", "de", "FR")
			case 9:
				s.Attributes = some("p=1", "p=2", "q=1")
			case 10:
				s.Tools = some("t", "z")
			case 11:
				s.UseCases = some("legal", "legal/advice", "medical")
			}
		}
		return s
	}
	request := func() *correction.Request {
		q := &correction.Request{Generates: true, ClaimedTools: true, Surface: one("x", "y"), Org: one("", "x", "y"), Key: one("", "x", "y"), Tier: one("", "x", "y"), Country: one("", "DE", "FR"),
			Attributes: some("p=1", "p=2", "q=1"), Tools: some("t", "z"), UseCases: some("legal", "legal/advice", "medical")}
		q.ClaimedUses = r.IntN(len(q.UseCases) + 1)
		if ip := one("", "10.0.0.1", "10.0.0.2", "11.0.0.1"); ip != "" {
			q.IP = netip.MustParseAddr(ip)
		}
		q.AddVerified(one("", "u", "v", "V"))
		if r.IntN(2) == 0 {
			q.AddUser(one("u", "v", "V"))
		}
		switch one("a", "b", "c") {
		case "a":
			q.Model, q.Version = "a", "a1"
		case "b":
			q.Model, q.Version = "b", "b1"
		case "c":
			q.Model, q.Version, q.Derivative, q.BaseVersion = "a", "c1", "c", "a1"
		}
		return q
	}
	refuses := func(cor correction.Correction, q *correction.Request) bool {
		cor.ID = "c-1"
		p, err := correction.Compile([]correction.Correction{cor})
		if err != nil {
			t.Fatal(err)
		}
		var v correction.Verdict
		p.Decide(q, correction.At(time.Unix(1<<30, 0)), &v)
		return !v.Allowed()
	}
	said := map[string]int{}
	for range 20000 {
		cor := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: one("block", "allow_only")}, Scope: scope(2), Reason: "r"}
		spared := scope(2)
		if cor.Scope.Unknown = ""; cor.Params.Mode == "block" && r.IntN(4) == 0 {
			cor.Scope.Unknown = "include"
		}
		cor.Except = &spared
		cor.ID = "c-1"
		if _, err := correction.Compile([]correction.Correction{cor}); err != nil {
			continue
		}
		for _, x := range preview.ExceptWarnings(n, &cor) {
			said[x.Code]++
			without := cor
			without.Except = nil
			if x.Code == "spares_nobody" { // the values that the warning names
				field := strings.TrimPrefix(x.Field, "except.")
				dims := slices.Collect(correction.AllDims.Each())
				if i := slices.IndexFunc(dims, func(d correction.Dimension) bool { return d.Name() == field }); i >= 0 {
					rest, outside := spared, n.OutsideScope(dims[i], &cor.Scope, &spared)
					values := rest.Values(dims[i])
					*values = slices.DeleteFunc(slices.Clone(*values), func(v string) bool { return slices.Contains(outside, v) })
					if len(*values) > 0 {
						without.Except = &rest
					}
				}
			}
			for range 30 {
				q := request()
				switch got, plain := refuses(cor, q), refuses(without, q); {
				case x.Code == "reaches_nobody" && got, x.Code == "spares_nobody" && got != plain:
					t.Fatalf("%+v\nscope %+v except %+v %s: %v, without it %v\n%+v", x, cor.Scope, spared, cor.Params.Mode, got, plain, fmt.Sprintf("%+v", q))
				}
			}
		}
	}
	if said["reaches_nobody"] < 50 || said["spares_nobody"] < 500 {
		t.Error(said)
	}
}
