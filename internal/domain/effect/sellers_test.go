package effect

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/order"
)

func TestCatalog_OtherSellers(t *testing.T) {
	t.Parallel()
	for named, want := range map[string]string{
		"big-aws":         "big big-gcp",
		"big-aws big-gcp": "big",
		"big-aws big":     "",
		"big":             "",
		"big-med":         "",
		"gone":            "",
	} {
		c := blockOf(correction.Scope{Models: strings.Fields(named)})
		var got []string
		for _, m := range newSellersCatalog().OtherSellers(c)["big"] {
			got = append(got, m.Name)
		}
		checkEqual(t, named, strings.Join(got, " "), want)
	}
}

func TestSplitDate(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][2]string{
		"big-20261001":  {"big", "20261001"},
		"big-latest":    {"big", ""},
		"big-mini":      {"big-mini", ""},
		"ft:big:acme:x": {"ft:big:acme:x", ""},
	} {
		family, date := SplitDate(name)
		checkEqual(t, name, [2]string{family, date}, want)
	}
}

func TestSellerNames_NameModels(t *testing.T) {
	t.Parallel()
	sellers := NewSellerNames([]order.ModelNames{
		{Name: "big-aws", SameAs: "big", Aliases: []string{"big-latest"}},
		{Name: "big-20260101", Current: "big-20260101"},
		{Name: "big-20260202", SameAs: "big", Current: "big-20260202"},
		{Name: "helpdesk", Aliases: []string{"big"}},
		{Name: "big-med", Base: "big", Aliases: []string{"big-20260303", "acme/big"}},
		{Name: "tuned", Current: "ft:big:acme:x"},
		{Name: "mid-4", BaseVersion: "mid-4-latest"},
		{Name: "MID_4"},
		{Name: "acme/Mid-4-20260101"},
		{Name: "acme/mid-4-20260202"},
		{Name: "acme/Nano_2"},
		{Name: "mid_4", SameAs: "other"},
		{Name: "small-1"},
		{Name: "Small_1"},
		{Name: "new-aws", SameAs: "new", Former: &correction.FormerName{Model: "v3"}},
		{Name: "former-gcp", SameAs: "v3"},
		{Name: "tiny-aws", SameAs: "tiny", Former: &correction.FormerName{Model: "tiny"}},
	})
	sellers.Dispute("disputed", "disputed-aws")
	for _, tc := range []struct{ name, kind, model, more, want string }{
		{"a stop covers unlinked entries", stop, "big", "", "big big-20260101 helpdesk"},
		{"a block does not", block, "big", "", "big"},
		{"a version of a sold model", block, "big-20260404", "", "big"},
		{"a stop of a version leaves other entries", stop, "big-20260404", "", "big"},
		{"a seller's entry means only itself", stop, "big-20260202", "", "big-20260202"},
		{"a fine-tune has no sellers", stop, "ft:big:acme:x", "", "ft:big:acme:x"},
		{"a stop covers other spellings", stop, "mid-4", "", "MID_4 acme/Mid-4-20260101 acme/mid-4-20260202"},
		{"but not its fallback", stop, "mid-4", `,"fallback":"MID_4"`, "acme/Mid-4-20260101 acme/mid-4-20260202"},
		{"a date selects spellings", stop, "mid-4-20260101", "", "acme/Mid-4-20260101"},
		{"a seller's ID means only itself", stop, "acme/mid-4", "", "acme/mid-4"},
		{"a block covers no spelling", block, "mid-4", "", "mid-4"},
		{"plain names prove nothing", stop, "small-1", "", "small-1"},
		{"an entry that is sold under a former name", stop, "new", "", "new former-gcp"},
		{"only a seller's ID has the spelling", stop, "nano-2", "", "acme/Nano_2"},
		{"an entry of a sold model has no other spellings", stop, "mid_4", "", "mid_4"},
		{"an unchanged former name", stop, "tiny", "", "tiny"},
	} {
		c := parsed(t, "c-1", tc.kind+`{"models":["`+tc.model+`"]}`+tc.more)
		sellers.NameModels(c, func(string) []correction.ModelName { return nil }, func(string) []string { return nil })
		checkEqual(t, tc.name, strings.Join(c.Scope.Models, " "), tc.want)
	}
	for kind, want := range map[string][]string{block: {"disputed", "disputed-aws"}, pinOldOn: {"disputed"}} {
		c := parsed(t, "c-1", kind+`{"models":["disputed"]}`)
		find := func(name string) []correction.ModelName { return []correction.ModelName{{Model: name}} }
		sellers.NameModels(c, find, func(string) []string { return nil })
		checkEqual(t, kind, c.Scope.Models, want)
	}
}
