package entry

import (
	"testing"

	"andon/correction"
)

func TestCreatedBody_NamesTheFallbackOfAFailoverOnce(t *testing.T) {
	c := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.FailoverParams(), Fallback: "small", Reason: "an outage"}
	c.Scope.Models = []string{"Large"}
	word := func(c *correction.Correction) correction.Wording { return c.DescribeEffect(correction.ListSize{}) }
	if got := (CreatedBody{Correction: c}).Describe(word); got != "failed over Large to small (c-1): an outage" {
		t.Error(got)
	}
}
