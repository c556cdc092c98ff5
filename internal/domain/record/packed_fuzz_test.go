package record

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"andon/internal/domain/calledtools"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/wire"
	"andon/order"
)

// Whatever is read from a damaged billing has no negative count, and is packed again without loss.
func FuzzBilling(f *testing.F) {
	seed := NewBilling(&wire.Usage{Steps: &[]wire.Step{{Model: "large", Input: 300}}}, &order.Breakdown{Tier: "priority"})
	f.Add(seed.bytes())
	f.Add([]byte("\x00\x00\x03\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x05"))
	read := func(packed []byte) (used, asked order.Breakdown, steps *[]wire.Step) {
		r := billingReader{packed}
		return r.readBreakdown(), r.readBreakdown(), r.readSteps()
	}
	f.Fuzz(func(t *testing.T, packed []byte) {
		used, asked, steps := read(packed[:min(len(packed), maxName)]) // A longer name would be cut.
		for _, count := range used.Counts() {
			if *count < 0 {
				t.Fatalf("read %+v", used)
			}
		}
		billing := NewBilling(&wire.Usage{Breakdown: used, Steps: steps}, &asked)
		usedAgain, askedAgain, stepsAgain := read(billing.bytes())
		if usedAgain != used || askedAgain != asked || !reflect.DeepEqual(stepsAgain, steps) {
			t.Fatalf("%+v, %+v and %+v became %+v, %+v and %+v", used, asked, steps, usedAgain, askedAgain, stepsAgain)
		}
	})
}

// A row's session and tools are read as they were packed, and damaged ones stay within their limits.
func FuzzActivity(f *testing.F) {
	f.Add("run-17", "Bash", []byte("\x01a\x00\x01b\x01\xff\x7f"))
	read := func(packed []byte) (string, calledtools.List) {
		s := &segment{ids: packed}
		x := &row{activityLen: uint16(min(len(packed), math.MaxUint16))}
		return string(s.sessionID(x)), s.readTools(x)
	}
	f.Fuzz(func(t *testing.T, session, name string, damaged []byte) {
		if _, tools := read(damaged); len(tools.Calls) > order.MaxCalledTools {
			t.Fatalf("read %d tools", len(tools.Calls))
		}
		name = valid(name)
		if len(session) > maxName || len(name) > order.MaxToolNameBytes {
			return
		}
		if strings.Contains(name, serverSeparator) { // Package calledtools keeps it out of names.
			return
		}
		want := calledtools.List{Calls: []order.CalledTool{{Name: name, Server: name, Rules: []string{name}}, {Name: "b", Matched: []string{"set"}, Unchecked: true}}, Incomplete: true}
		gotSession, got := read(appendActivity(nil, session, want, uint64(mark.Present)<<verdictShift))
		if gotSession != session || !reflect.DeepEqual(got, want) {
			t.Fatalf("read the session %q and %+v", gotSession, got)
		}
	})
}
