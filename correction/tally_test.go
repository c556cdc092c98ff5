package correction

import "testing"

func TestTally_ChoosesTheValueWithTheFewestRules(t *testing.T) {
	t.Parallel()
	const (
		orgOnBig     = blockOn + `{"models":["big"],"orgs":["acme"]}`
		addressOnBig = blockOn + `{"models":["big"],"ips":["192.0.2.7"]}`
	)
	for _, tc := range []struct {
		name string
		all  []string
		want dim // for the first rule
	}{
		{"callers before models", []string{orgOnBig}, dimOrg},
		{"keys before tiers", []string{blockOn + `{"keys":["k-1"],"tiers":["free"]}`}, dimKey},
		{"another rule has the org", []string{orgOnBig, blockOn + onAcme}, dimModel},
		{"another rule has another org", []string{orgOnBig, blockOn + onGlobex}, dimOrg},
		{"another rule has the address", []string{addressOnBig, blockOn + `{"ips":["192.0.2.7/32"]}`}, dimModel},
		{"another rule has another address", []string{blockOn + `{"ips":["192.0.2.7"],"tiers":["free"]}`, blockOn + `{"ips":["192.0.2.8"]}`}, dimIP},
	} {
		checkEqual(t, tc.name, compileFields(t, tc.all...).base.rules[0].settled, tc.want)
	}
}

func TestTextTable_ContinuesAtTheStartAfterTheLastSlot(t *testing.T) {
	t.Parallel()
	const lastSlot = 1<<64 - 1
	table := newTextTable(2, 2)
	for i, text := range []string{"a", "b"} {
		checkEqual(t, "the error", table.put(lastSlot, text, posting(i)), nil)
		checkEqual(t, text, table.at(table.find(lastSlot, text)), posting(i))
	}
}
