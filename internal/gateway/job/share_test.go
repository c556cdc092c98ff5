package job

import (
	"testing"
	"time"

	"andon/internal/domain/execution/sharedjob"
	"andon/order"
)

// exchange does what one report and its reply do.
func exchange(book *sharedjob.Book, name string, s *Store) {
	page := s.ListUnsaved(name)
	book.Apply(&sharedjob.Report{Gateway: name, Jobs: page.Jobs, Accounts: map[string]string{"sim": "a"}}, time.Now())
	s.MarkSaved(page)
	updates := book.ReadUpdates("", 0)
	for _, j := range updates.Jobs {
		s.Adopt(j, name, updates.Epoch)
	}
	s.ResendMissing(updates.Epoch)
}

func newWork(kind string) order.Work {
	return order.Work{ID: "j-1", Kind: kind, Gateway: "gw-1", Upstream: "sim", Models: []string{"sim-large"}, State: order.WorkRunning, Created: time.Now()}
}

func TestShare_AHandoverEndsWithTheNewKeepersDecision(t *testing.T) {
	t.Parallel()
	book := sharedjob.DecodeBook(nil, time.Now())
	book.Apply(&sharedjob.Report{Gateway: "gw-1", IsLeaving: true, Jobs: []*sharedjob.Job{{Work: newWork(Batch), Keeper: "gw-1"}}}, time.Now())
	other := InMemory()
	expectKeeper := func(when, want string) {
		t.Helper()
		epoch, position := book.Position()
		page := other.ListUnsaved("gw-2")
		book.Apply(&sharedjob.Report{Gateway: "gw-2", Epoch: epoch, After: position, Jobs: page.Jobs, IsDeciding: page.IsDeciding}, time.Now())
		keepers := book.Summarize(time.Now()).Keepers
		if _, ok := keepers[want]; !ok {
			t.Errorf("%s: the summary has %v, want %s", when, keepers, want)
		}
	}
	exchange(book, "gw-2", other)
	book.Tidy([]string{"gw-2"}, time.Now())
	exchange(book, "gw-2", other)
	expectKeeper("before the decision", "gw-1")
	other.Decide(1, func(*Job) (Ruling, bool) { return Ruling{}, true })
	expectKeeper("after the decision", "gw-2")
}

func TestShare_UsageReachesTheGatewayWithTheBill(t *testing.T) {
	t.Parallel()
	book := sharedjob.DecodeBook(nil, time.Now())
	var charged int64
	starter := InMemory()
	starter.Charge = func(_ *Bill, use *Use) { charged += use.ToolCalls }
	starter.Add(&Job{Work: newWork(Background), Wire: "openai", IsBilled: true, Bill: &Bill{}})
	other := InMemory()
	for range 3 {
		exchange(book, "gw-1", starter)
		exchange(book, "gw-2", other)
		other.closeBill(other.Find("sim", "j-1"), &Use{ToolCalls: 7})
		exchange(book, "gw-2", other)
	}
	if charged != 7 {
		t.Errorf("%d tool calls were charged, want 7", charged)
	}
}

func TestShare_APodWithAVolumeTakesItsBillBackOnce(t *testing.T) {
	t.Parallel()
	book := sharedjob.DecodeBook(nil, time.Now())
	dir := t.TempDir()
	s := Open(dir, quiet)
	s.Add(&Job{Work: newWork(Background), Wire: "openai", IsBilled: true, Bill: &Bill{Input: 5}})
	s.OfferBills()
	exchange(book, "gw-1", s)
	var reserved int64
	for range 2 {
		s.Close()
		s = Open(dir, quiet)
		s.Reserve = func(bill *Bill) { reserved += bill.Input }
		exchange(book, "gw-1", s)
	}
	exchange(book, "gw-1", s)
	s.Close()
	if left := book.List(&order.WorksAsk{})[0].Bill; reserved != 5 || left != nil {
		t.Errorf("%d tokens were reserved, and the book has the bill %s", reserved, left)
	}
}
