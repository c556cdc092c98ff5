package preview_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/execution/preview"
	"andon/internal/domain/effect"
)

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
