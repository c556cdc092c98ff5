package thread

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
)

func TestCounts_EachCustomerLearnsOnlyItsOwn(t *testing.T) {
	t.Parallel()
	block := &Restriction{Listed: []string{"users"}, ListedUsers: 11, UsersByOrg: map[string]int64{"globex": 7, "initech": 4}}
	block.Kind = correction.Access
	block.Params.Mode = "block"
	block.Scope = correction.Scope{Orgs: []string{"globex", "initech"}, Lists: []string{"found"}}
	pin := &Restriction{Undoes: &incident.Finding{AtMost: true}}
	pin.Undoes.Customers = []incident.CustomerCounts{{Org: "globex", Requests: 52}}
	pin.Kind = correction.Capability
	pin.Params.Pin = "old"

	globex := Party{Audience: notice.Customers, Orgs: []string{"globex"}}
	initech := Party{Audience: notice.Customers, Orgs: []string{"initech"}}
	s := &Situation{}
	for _, c := range []struct {
		readers     []Party
		want, lacks string
	}{
		{[]Party{globex}, "We have blocked 7 of your users.", "14"},
		{[]Party{globex}, "affected up to 52 of your requests.", "14"},
		{[]Party{initech}, "We have blocked 4 of your users.", "157"},
		{[]Party{globex, initech}, "some of your users", "1457"},
		{[]Party{{Audience: notice.Public}, globex}, "certain users", "1457"},
	} {
		about := s.Narrow([]*Restriction{block, pin}, nil, globex) // Nothing may remain from other readers.
		about = s.Narrow(about, nil, c.readers...)
		text := strings.Join(s.Fields(c.readers[0].Audience, notice.First, about, nil).What, " ")
		if !strings.Contains(text, c.want) || strings.ContainsAny(text, c.lacks) {
			t.Errorf("%v read %q, want %q without the digits %s", c.readers, text, c.want, c.lacks)
		}
	}
	all := []*Restriction{block}
	if DescribeNames(s.Narrow(all, nil, globex)) == DescribeNames(s.Narrow(all, nil, initech)) {
		t.Error("customers with different counts would share a message")
	}
}
