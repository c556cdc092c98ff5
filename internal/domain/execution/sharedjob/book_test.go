package sharedjob

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/order"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newJob(id, state string) *Job {
	work := order.Work{ID: id, Kind: Batch, Gateway: "gw-1", Upstream: "sim", State: state, Created: start}
	return &Job{Work: work, Keeper: "gw-1", Account: "a", Details: []byte("{}")}
}

func TestBook_ALateReportRevivesNoJob(t *testing.T) {
	t.Parallel()
	b := newBook(start)
	b.Apply(&Report{Gateway: "gw-2", Jobs: []*Job{newJob("b-1", order.WorkEnded)}}, start)
	late := newJob("b-1", order.WorkRunning)
	late.Stop = order.StopFailing
	b.Apply(&Report{Gateway: "gw-1", Jobs: []*Job{late}}, start)
	if got := b.List(&order.WorksAsk{})[0]; got.State != order.WorkEnded || got.Stop != order.StopEnded {
		t.Errorf("%+v", got)
	}
}

func TestBook_ChoosesTheFittestKeeper(t *testing.T) {
	t.Parallel()
	b := newBook(start)
	b.Apply(&Report{Gateway: "gw-1", IsLeaving: true, Jobs: []*Job{newJob("b-1", order.WorkRunning)}}, start)
	var fleet []string
	for _, better := range []Report{
		{Gateway: "observer", Observes: true, Accounts: map[string]string{"sim": "a"}},
		{Gateway: "other upstream"},
		{Gateway: "other key", Accounts: map[string]string{"sim": "b"}},
		{Gateway: "same key", Accounts: map[string]string{"sim": "a"}},
	} {
		b.Apply(&better, start)
		fleet = append(fleet, better.Gateway)
		b.Tidy(fleet, start)
		if got := b.List(&order.WorksAsk{})[0].Keeper; got != better.Gateway {
			t.Errorf("the keeper is %s, want %s", got, better.Gateway)
		}
	}
}

func TestBook_DropsRunningJobsLastAndSaysSo(t *testing.T) {
	t.Parallel()
	b := newBook(start)
	large := []byte(`"` + strings.Repeat("x", MaxDetails/2) + `"`)
	fill := func(state string, count int) {
		for i := range count {
			j := newJob(fmt.Sprint(state, i), state)
			j.Details = large
			b.Apply(&Report{Gateway: "gw-1", Jobs: []*Job{j}}, start)
		}
	}
	fill(order.WorkRunning, 10)
	fill(order.WorkEnded, 1000)
	if n := len(b.List(&order.WorksAsk{State: order.WorkRunning})); n != 10 || b.bytes > maxBytes || b.Summarize(start).HasLost {
		t.Errorf("%d running jobs in %d bytes", n, b.bytes)
	}
	fill(order.WorkRunning, 1000)
	if !b.Summarize(start).HasLost {
		t.Error("running jobs were dropped in silence")
	}
	read := 0
	for page := (&Updates{HasMore: true}); page.HasMore; read += len(page.Jobs) {
		page = b.ReadUpdates(page.Epoch, page.Until)
	}
	if read != len(b.byKey) {
		t.Errorf("the pages have %d of %d jobs", read, len(b.byKey))
	}
}

func TestDecodeBook_RemembersDamage(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]bool{`{"job":{"id`: false, "damaged\n": true} {
		data, _, err := DecodeBook([]byte(stored), start).Encode(0)
		if got := DecodeBook(data, start).Summarize(start).HasLost; err != nil || got != want {
			t.Errorf("%q: HasLost is %v: %v", stored, got, err)
		}
	}
}

func TestOpenUpdates_NeedsTheSignatureOfTheControlPlane(t *testing.T) {
	t.Parallel()
	signer, _ := order.GenerateSigner()
	stranger, _ := order.GenerateSigner()
	trust := order.Trust{Control: []order.PublicKey{signer.Public()}}
	for i, by := range []order.Signer{signer, stranger} {
		data, _ := (&Updates{Jobs: []*Job{newJob("b-1", order.WorkRunning)}}).Sign(by)
		if _, err := OpenUpdates(data, trust); (err == nil) != (i == 0) {
			t.Errorf("signer %d: %v", i, err)
		}
	}
}

// Whatever a gateway reports can be stored and read again.
func FuzzReport(f *testing.F) {
	f.Add(`{"gateway":"gw-1","jobs":[null,{"id":"b","kind":"batch","state":"running","created":"2026-01-01T00:00:00Z","details":{` + "\n" + `}}]}`)
	f.Fuzz(func(t *testing.T, message string) {
		var report Report
		if json.Unmarshal([]byte(message), &report) != nil {
			return
		}
		b := newBook(start)
		b.Apply(&report, start)
		data, _, err := b.Encode(0)
		if again := DecodeBook(data, start); err != nil || len(again.byKey) != len(b.byKey) {
			t.Fatalf("%d of %d jobs were read: %v", len(again.byKey), len(b.byKey), err)
		}
	})
}
