package record

import (
	"reflect"
	"testing"

	"andon/internal/wire"
	"andon/order"
)

func TestBilling_SurvivesTheFileFormat(t *testing.T) {
	var all order.Breakdown
	for i, count := range all.Counts() {
		*count = int64(i+1) << 20
	}
	all.Tier, all.Region = "priority", "us"
	usages := []wire.Usage{{}, {Reasoning: 7}, {Breakdown: all, Steps: &[]wire.Step{{Input: 1}, {Model: "large", CacheWrite1h: 2}}}}
	options := []*order.Breakdown{nil, nil, {Tier: "flex", Searches: 1}}

	var written, read segment
	rows := make([]row, len(usages))
	for i := range rows {
		rows[i].added = 9
		billing := NewBilling(&usages[i], options[i])
		written.setTexts(&rows[i], []byte("resp_1"), nil, billing.bytes())
	}
	back := make([]row, len(rows))
	if !read.readDetails(back, written.appendDetails(nil, rows)) {
		t.Fatal("the details cannot be read")
	}
	for i := range back {
		usage, asked := read.readUsage(&back[i])
		if !reflect.DeepEqual(usage, usages[i]) || !reflect.DeepEqual(asked, options[i]) || string(read.providerID(&back[i])) != "resp_1" || back[i].added != 9 {
			t.Errorf("row %d was read as %+v with the options %+v", i, usage, asked)
		}
	}
}

func TestBilling_DamagedDataIsHarmless(t *testing.T) {
	billing := NewBilling(&wire.Usage{Steps: &[]wire.Step{{Model: "large", Input: 1 << 30}}}, &order.Breakdown{Tier: "priority"})
	for size := range billing.bytes() {
		var s segment
		var x row
		s.setTexts(&x, nil, nil, billing.bytes()[:size])
		if usage, _ := s.readUsage(&x); usage.Breakdown != (order.Breakdown{}) {
			t.Errorf("%d bytes were read as %+v", size, usage)
		}
	}
}
