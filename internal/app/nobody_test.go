package app

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestCorrection_MatchesNobodyUntilItDoes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme"}`)
		probed := func(id string) (v api.Verified) {
			in.command(in.a.OperatorToken, http.MethodPost, "/corrections/"+id+"/probe", `{}`, &v)
			return v
		}
		ids := map[string]string{}
		for _, c := range []struct{ scope, names string }{
			{`"orgs":["acmee"]`, `"acmee"`},
			{`"tiers":["glod"]`, `"glod"`},
			{`"countries":["DE"]`, "country"},
			{`"use_cases":["bespoke"]`, `"bespoke"`},
			{`"orgs":["globex","acme"],"models":["sim-small"]`, ""},
		} {
			var made api.Correction
			in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{`+c.scope+`},"reason":"r"}`, &made)
			ids[c.names] = made.ID
			probed(made.ID)
			var list api.CorrectionList
			in.command(in.a.OperatorToken, http.MethodGet, "/corrections", "", &list)
			v := list.Corrections[slices.IndexFunc(list.Corrections, func(c api.Correction) bool { return c.ID == made.ID })].Verified
			if nobody := c.names != ""; v.MatchesNobody != nobody || (v.State == "effective") == nobody || !strings.Contains(v.Warning, c.names) {
				t.Errorf("%s: %+v", c.scope, v)
			}
		}
		in.expect("a request that matches", http.StatusForbidden, key, "sim-large", "andon-use-case", "bespoke")
		in.eventually("the warning ends", func() bool { return probed(ids[`"bespoke"`]).Warning == "" })
		in.key(`{"org":"acmee"}`)
		if v := probed(ids[`"acmee"`]); v.State != "effective" || v.Warning != "" {
			t.Errorf("after a key was issued to the organization: %+v", v)
		}
	})
}

func TestListLoad_WarnsOfPrivateNetworks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		var l api.List
		status, _, body := in.do(http.MethodPut, in.a.ControlURL()+"/api/v1/lists/feed?dimension=ips&reason=r", in.a.OperatorToken, "10.0.0.0/8\n::1\n198.51.100.0/24\n", "Content-Type", "text/plain")
		if status != http.StatusCreated || !strings.Contains(body, `"private_network"`) || !strings.Contains(body, "10.0.0.0/8, ::1.") {
			t.Errorf("%d %s", status, body)
		}
		in.command(in.a.OperatorToken, http.MethodPost, "/lists/feed/add", `{"entries":["203.0.113.9"],"reason":"r"}`, &l)
		if len(l.Warnings) > 0 {
			t.Errorf("a public address: %+v", l.Warnings)
		}
	})
}

func TestCorrection_ListMatchesNobodyUntilItDoes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.key(`{"org":"acme"}`)
		in.do(http.MethodPut, in.a.ControlURL()+"/api/v1/lists/typos?dimension=orgs&reason=r", in.a.OperatorToken, "acmee\n", "Content-Type", "text/plain")
		var made api.Correction
		in.command(in.a.OperatorToken, http.MethodPost, "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"lists":["typos"]},"reason":"r"}`, &made)
		probed := func() (v api.Verified) {
			in.command(in.a.OperatorToken, http.MethodPost, "/corrections/"+made.ID+"/probe", `{}`, &v)
			return v
		}
		in.eventually("the list is in doubt", func() bool { v := probed(); return v.MatchesNobody && v.State == "unknown" })
		in.eventually("the table says so", func() bool {
			return strings.Contains(in.printed("corrections"), "c-1: No API key matches an entry of the list")
		})
		in.key(`{"org":"acmee"}`)
		in.eventually("the doubt ends", func() bool { v := probed(); return !v.MatchesNobody && v.State == "effective" })
	})
}
