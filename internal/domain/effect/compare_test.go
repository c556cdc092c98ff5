package effect

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
)

// TestEveryFieldOfACorrectionIsClassified changes each field of a stop in force, and checks whether it
// still does what the unchanged stop would, and how many of that one's calls it refuses.
func TestEveryFieldOfACorrectionIsClassified(t *testing.T) {
	type cor = correction.Correction
	now, acme := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), []string{"acme"}
	type example struct {
		set     func(*cor)
		already bool
		refuses Extent
	}
	fields := map[string]example{
		// What it does, and to whom.
		"Kind":     {func(c *cor) { c.Kind = correction.Rate }, false, None},
		"Params":   {func(c *cor) { c.Params.Level = "L1" }, false, Some},
		"Scope":    {func(c *cor) { c.Scope.Orgs = acme }, false, Some},
		"Except":   {func(c *cor) { c.Except = &correction.Scope{Orgs: acme} }, false, Some},
		"Mode":     {func(c *cor) { c.Mode = correction.Shadow }, false, None},
		"Share":    {func(c *cor) { c.Share = 0.5 }, false, Some},
		"Returned": {func(c *cor) { c.Returned = []correction.Clause{{Scope: correction.Scope{All: true}}} }, false, None},
		"Fallback": {func(c *cor) { c.Fallback = "small" }, false, All}, // see Forecast
		"Quiet":    {func(c *cor) { c.Quiet = true }, false, All},
		// When. RefusedBy is only asked about corrections that are in force.
		"StartsAt":  {func(c *cor) { c.StartsAt = now.Add(time.Hour) }, false, All},
		"ExpiresAt": {func(c *cor) { c.ExpiresAt = now.Add(time.Hour) }, false, All},
		// Texts and dates for people.
		"ID":        {func(c *cor) { c.ID = "c-9" }, true, All},
		"AppliedAt": {func(c *cor) { c.AppliedAt = now }, true, All},
		"ReviewBy":  {func(c *cor) { c.ReviewBy = now }, true, All},
		// What the control plane derives or learns.
		"Links":        {func(c *cor) { c.Links = []string{"org=acme"} }, true, All},
		"Acknowledged": {func(c *cor) { c.Acknowledged = acme }, true, All},
		"Reached":      {func(c *cor) { c.Reached = []correction.Session{{ID: "s"}} }, true, All},
		"ReachedMore":  {func(c *cor) { c.ReachedMore = true }, true, All},
		"Covers": {func(c *cor) {
			c.Covers = []correction.CoveredName{{Model: "old", Version: "old-latest", SentAs: "old"}}
		}, true, All},
		"Needs":        {func(c *cor) { c.Needs = []string{"x"} }, true, All},
		"RollsBack":    {func(c *cor) { c.RollsBack = "x" }, true, All},
		"PseudonymKey": {func(c *cor) { c.PseudonymKey = "x" }, true, All},

		"Counter":          {func(c *cor) { c.Counter = "c-0" }, true, All},
		"Opening":          {func(c *cor) { c.Opening = &correction.Opening{} }, true, All},
		"NoReminder":       {func(c *cor) { c.NoReminder = true }, true, All},
		"HasDefaultReview": {func(c *cor) { c.HasDefaultReview = true }, true, All},
		"SubstituteTokens": {func(c *cor) { c.SubstituteTokens = 1 }, true, All},
		"SubstituteStops":  {func(c *cor) { c.SubstituteStops = []string{"x"} }, true, All},
	}
	for f := range correction.Fields() { // No note changes an effect.
		for field := range reflect.TypeFor[cor]().Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name == f.Name && f.Class == correction.NoteField {
				set := func(c *cor) { reflect.ValueOf(c).Elem().FieldByIndex(field.Index).SetString("x") }
				fields[field.Name] = example{set, true, All}
			}
		}
	}
	whole, names := parsed(t, "c-1", stop+`{"models":["big"]}`), Catalog{}
	for field := range reflect.TypeFor[cor]().Fields() {
		want, ok := fields[field.Name]
		if !ok {
			t.Errorf("can %s make a correction do less? Handle it in Compare, RefusedBy and Forecast, and add it to this test", field.Name)
			continue
		}
		is := *whole
		if want.set(&is); reflect.DeepEqual(reflect.ValueOf(is).FieldByIndex(field.Index).Interface(), reflect.ValueOf(*whole).FieldByIndex(field.Index).Interface()) {
			t.Errorf("the test does not change %s", field.Name)
		}
		if got := DoesAlready(nil, is, *whole, now); got != want.already {
			t.Errorf("with %s: DoesAlready is %v", field.Name, got)
		}
		if got := names.AffectedBy(whole).RefusedBy(&is); got != want.refuses {
			t.Errorf("with %s: RefusedBy is %d, want %d", field.Name, got, want.refuses)
		}
		limit := parsed(t, "c-2", `"kind":"rate","params":{"metric":"requests","limit":1,"window":"1m"},"scope":{"models":["big"]}`)
		if got := Compare(nil, &is, limit); (got == Stricter) != (want.refuses == All) {
			t.Errorf("with %s: Compare with a rate limit is %v", field.Name, got)
		}
	}
}

func TestTheSameEffectInOtherWords(t *testing.T) {
	models := testModels
	for _, tc := range []struct {
		is, cor string
		want    bool
	}{
		{block + `{"users":["Bob","eve"]}`, block + `{"users":["eve","bob"]},"share":1,"mode":"enforce","fallback":"none"`, true},
		{block + `{"all":true},"except":{"orgs":["a","b"]}`, block + `{"all":true},"except":{"orgs":["b","a"]}`, true},
		{stop + `{"models":["big"]}`, stop + `{"models":["big"]},"fallback":"small"`, true},
		{stop + `{"models":["big"]}`, stop + `{"models":["big"]},"fallback":"none"`, false},
		{block + `{"all":true},"share":0.5`, block + `{"all":true},"share":0.5`, false},
		{allow + `{"users":["Bob"]}`, allow + `{"users":["bob"]}`, false},
	} {
		if got := DoesAlready(models, *parsed(t, "c-1", tc.is), *parsed(t, "c-2", tc.cor), time.Time{}); got != tc.want {
			t.Errorf("%s and %s: %v", tc.is, tc.cor, got)
		}
	}
}

func TestStagesAndLinksChangeWhoIsRefused(t *testing.T) {
	acme := Catalog{}.AffectedBy(parsed(t, "c-1", block+`{"orgs":["acme"]}`))
	for want, stage := range map[Extent]correction.Clause{
		None: {Scope: correction.Scope{Orgs: []string{"acme"}}},
		Some: {Scope: correction.Scope{All: true}, Share: 0.5},
		All:  {Scope: correction.Scope{Orgs: []string{"globex"}}},
	} {
		other := parsed(t, "c-2", block+`{"all":true}`)
		if other.Returned = []correction.Clause{stage}; acme.RefusedBy(other) != want {
			t.Errorf("given back to %+v: %d, want %d", stage, acme.RefusedBy(other), want)
		}
	}
	linked := parsed(t, "c-2", `"kind":"access","params":{"mode":"block","linked":["org"]},"scope":{"orgs":["globex"],"users":["mallory"]}`)
	if linked.Links = []string{"org=acme"}; acme.RefusedBy(linked) != All {
		t.Error("a block does not refuse an org that is linked to its subject")
	}
	if linked.Links = []string{"device=d-1"}; acme.RefusedBy(linked) != Some {
		t.Error("a block does not refuse calls with an attribute that is linked to its subject")
	}
}

func TestWhichModelsMayAnswerInstead(t *testing.T) {
	models := testModels
	for body, want := range map[string][]string{
		stop + `{"models":["big"]}`:                     {"small"},
		stop + `{"models":["big"]},"fallback":"none"`:   nil,
		stop + `{"models":["big","small"]}`:             nil,
		stop + `{"all":true}`:                           nil,
		block + `{"models":["big"]}`:                    nil,
		block + `{"models":["big"]},"fallback":"other"`: {"other"},
	} {
		if got := models.FallbacksOf(parsed(t, "c-1", body)); !slices.Equal(got, want) {
			t.Errorf("%s: %v", body, got)
		}
	}
}
