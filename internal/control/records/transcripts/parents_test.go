package transcripts

import (
	"slices"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

func TestNameParents_NamesOnlySessionsThatTheReaderSees(t *testing.T) {
	at := func(id string) correction.Session { return correction.Session{Org: "acme", ID: id} }
	all := Collected{within: map[correction.Session][]string{
		at("root"):       {"child"},
		at("child"):      {"unrecorded", "root"},
		at("grandchild"): {"root", "child"},
	}}
	for _, id := range []string{"root", "child", "grandchild"} {
		all.Steps = append(all.Steps, order.TranscriptStep{Org: "acme", Session: id})
	}
	listParents := func() []string {
		return slicesx.Map(ViewSteps(all.Steps), func(s api.TranscriptStep) string { return s.Parent })
	}
	all.nameParents("root", map[correction.Session][]string{at("grandchild"): {"alias", "child"}})
	if got := listParents(); !slices.Equal(got, []string{"", "root", "child"}) {
		t.Errorf("the parents are %q", got)
	}
	all.conceal(Hidden{at("child"): true}, "root")
	if got := listParents(); !slices.Equal(got, []string{"", ""}) {
		t.Errorf("with a hidden session, the parents are %q", got)
	}
}
