package counts

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// users returns a record of distinct values that expire in an hour.
func users(hashes ...uint64) Record {
	r := Record{Bucket: [16]byte{9}, Window: time.Hour}
	for _, hash := range hashes {
		r.Values = append(r.Values, Value{hash, time.Hour.Milliseconds()})
	}
	return r
}

func TestBook_LimitsItsHolders(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for i := range maxHolders - 1 {
		b.holders[strconv.Itoa(i)] = new(holder)
	}
	save(b, "last", start, count(1, 5))
	checkEqual(t, "losses while there is room", b.Lost, nil)

	save(b, "surplus", start, count(1, 5))
	checkEqual(t, "losses after a request", b.Lost, []Loss{{Cause: CauseFull, At: start}})

	later := start.Add(time.Minute)
	b.addHeard(Holder{Name: "surplus"}, later)
	checkEqual(t, "losses after another gateway's report", b.Lost, []Loss{{Cause: CauseFull, At: later}})

	b.Observe([]Process{{"surplus", "first", later}}, later)
	checkEqual(t, "holders", len(b.holders), maxHolders)
	if b.findHolder(Departed) == nil {
		t.Error("a full book cannot merge gateways")
	}
}

func TestBook_AcceptsWhatDoesNotGrowAnOverfullBook(t *testing.T) {
	t.Parallel()
	b := NewBook()
	save(b, "gw-1", start, count(1, 5), count(2, 5))
	b.capacity = 1
	save(b, "gw-1", start, count(1, 6), count(2, 0))
	checkEqual(t, "total", loadTotal(b, start), 6)
	checkEqual(t, "weight", b.weight, count(1, 6).weight())
	checkEqual(t, "records", len(b.holders["gw-1"].records), 1)
	checkEqual(t, "losses", b.Lost, nil)
}

func TestBook_AddsWhatOthersHaveHeard(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		prepare func(b *Book)
		heard   Record
		total   int64
		amended bool
		causes  []Cause
	}{
		"more than was saved":     {func(*Book) {}, count(1, 8), 8, true, nil},
		"as much as was saved":    {func(*Book) {}, count(1, 5), 5, false, nil},
		"less than was saved":     {func(*Book) {}, count(1, 2), 5, false, nil},
		"only distinct values":    {func(*Book) {}, users(7), 5, false, nil},
		"the gateway was merged":  {func(b *Book) { b.Merged["gw-1"] = start }, count(1, 8), 5, false, nil},
		"its own count was final": {func(b *Book) { b.holders["gw-1"].Final = true }, count(1, 8), 5, false, nil},
		"the book is full":        {func(b *Book) { b.capacity = b.weight }, count(2, 8), 5, true, []Cause{CauseFull}},
	} {
		b := NewBook()
		epoch := save(b, "gw-1", start, count(1, 5)).Epoch
		tc.prepare(b)
		b.addHeard(Holder{Name: "gw-1", Records: Records{tc.heard}}, start)
		checkEqual(t, name+": total", loadTotal(b, start), tc.total)
		checkEqual(t, name+": losses", listCauses(b), tc.causes)
		checkEqual(t, name+": witnessed", b.holders["gw-1"].Witnessed, false)
		checkEqual(t, name+": a new epoch", save(b, "gw-1", start).Epoch != epoch, tc.amended)
	}
}

func TestBook_RepliesWithWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	b := NewBook()
	b.Apply(&Request{Gateway: "gw-1", Own: Records{count(1, 5)}, Models: []Model{{Target: "digest", Answered: 5}}, Sessions: []Session{{ID: 1}}}, start, nil)
	type sizes struct{ Holders, Models, Sessions int }
	for name, tc := range map[string]struct {
		request Request
		want    sizes
	}{
		"nothing":  {Request{}, sizes{}},
		"load":     {Request{Load: true}, sizes{1, 1, 0}},
		"models":   {Request{LoadModels: true}, sizes{0, 1, 0}},
		"starting": {Request{Load: true, Starting: true}, sizes{1, 1, 1}},
	} {
		tc.request.Gateway = "gw-2"
		reply := b.Apply(&tc.request, start, nil)
		checkEqual(t, name, sizes{len(reply.Holders), len(reply.Models), len(reply.Sessions)}, tc.want)
	}
}

func TestBook_ListHolders(t *testing.T) {
	t.Parallel()
	b := NewBook()
	save(b, "asker", start, users(1))
	save(b, "silent", start, users(2, 3, 4))
	save(b, "idle", start)
	save(b, "heard", start, users(2))
	save(b, "also heard", start, count(1, 5))
	b.Apply(&Request{Gateway: "stopped", Final: true}, start, nil)
	b.holders["also heard"].records[users().Bucket] = Record{Values: []Value{{2, start.UnixMilli()}, {3, start.UnixMilli()}}}
	b.put(b.findHolder(Departed), count(2, 7).shift(0, start.UnixMilli()))

	got := b.listHolders("asker", []string{"heard", "also heard", "unknown"}, start.UnixMilli())
	slices.SortFunc(got, func(x, y Holder) int { return strings.Compare(x.Name, y.Name) })
	slices.SortFunc(got[0].Records, func(x, y Record) int { return slices.Compare(x.Bucket[:], y.Bucket[:]) })
	checkEqual(t, "holders", got, []Holder{
		{Name: Departed, Records: Records{count(2, 7), users(3, 4)}},
		{Name: "asker", Records: Records{users(1)}},
		{Name: "silent", Records: Records{users()}},
		{Name: "stopped", Final: true},
	})
}

func TestBook_KeepsTheLatestWithdrawal(t *testing.T) {
	t.Parallel()
	old := Model{Withdrawn: 50, Since: 40, Retry: 1}
	for name, tc := range map[string]struct{ report, want Model }{
		"an earlier one":   {Model{Withdrawn: 49, Since: 45}, old},
		"at the same time": {Model{Withdrawn: 50, Since: 45}, Model{Withdrawn: 50, Since: 45}},
	} {
		b := NewBook()
		b.addModel(old, start)
		b.addModel(tc.report, start)
		checkEqual(t, name, b.Models[""], tc.want)
	}
	b := NewBook()
	b.addModel(Model{Answered: 5, Since: 4, Retry: 1}, start)
	checkEqual(t, "without a withdrawal", b.Models[""], Model{Answered: 5})
}

func TestBook_LimitsItsModels(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for i := range 8*MaxModels + 1 {
		b.addModel(Model{Target: strconv.Itoa(i), Answered: 1}, start)
	}
	b.addModel(Model{Target: "0", Answered: 2}, start)
	checkEqual(t, "models", len(b.Models), 8*MaxModels)
	checkEqual(t, "a known model's last answer", b.Models["0"].Answered, 2)
}

func TestBook_TidiesHolders(t *testing.T) {
	t.Parallel()
	const idle = mergeAfter + 1
	for name, tc := range map[string]struct {
		status       status
		counted      int64
		after        time.Duration
		kept, merged bool
	}{
		"released, and may restart": {status{Released: true}, 5, mergeAfter, true, false},
		"released long ago":         {status{Released: true}, 5, idle, false, true},
		"its disk may come back":    {status{}, 5, idle, true, false},
		"without counts":            {status{}, 0, idle, false, false},
		"without counts, just gone": {status{}, 0, mergeAfter, true, false},
		"without counts, running":   {status{Running: true}, 0, idle, true, false},
		"its loss still matters":    {status{Risk: CauseOutage}, 0, MaxWindow, true, false},
		"its loss has expired":      {status{Risk: CauseOutage}, 0, MaxWindow + 1, false, false},
	} {
		b := NewBook()
		save(b, "gw-1", start, count(1, tc.counted))
		tc.status.Seen = start
		b.holders["gw-1"].status = tc.status
		b.Tidy(start.Add(tc.after), nil)
		checkEqual(t, name+": kept", b.holders["gw-1"] != nil, tc.kept)
		checkEqual(t, name+": total", loadTotal(b, start), tc.counted)
		checkEqual(t, name+": merged", len(b.Merged) == 1, tc.merged)
		if tc.merged {
			checkEqual(t, name+": departure", b.holders[Departed].Seen, start)
			save(b, "gw-1", start)
			checkEqual(t, name+": merged after its return", len(b.Merged), 0)
		}
	}
}

func TestBook_TidiesWhatIsTooOld(t *testing.T) {
	t.Parallel()
	twoUsers := users(1, 2)
	twoUsers.Values[0].Until = time.Minute.Milliseconds()
	for name, tc := range map[string]struct {
		add  func(b *Book)
		kept time.Duration
	}{
		"a merged name":    {func(b *Book) { b.Merged["gw-1"] = start }, MaxWindow},
		"a model":          {func(b *Book) { b.addModel(Model{Answered: start.Unix()}, start) }, modelKept},
		"a loss":           {func(b *Book) { b.NoteDamage(start) }, MaxWindow},
		"a distinct value": {func(b *Book) { save(b, "gw-1", start, twoUsers) }, time.Minute - 1},
	} {
		b := NewBook()
		tc.add(b)
		b.Tidy(start.Add(tc.kept), nil)
		checkEqual(t, name+" is deleted early", b.NeedsRewrite(), false)
		b.Tidy(start.Add(tc.kept+1), nil)
		checkEqual(t, name+" is deleted in time", b.NeedsRewrite(), true)
	}
}
