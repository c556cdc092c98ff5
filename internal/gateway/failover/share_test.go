package failover

import (
	"log/slog"
	"testing"
	"time"

	"andon/order"
)

func TestAdopt_ANewGatewayKnowsAWithdrawal(t *testing.T) {
	t.Parallel()
	now := time.Now()
	target := Target{Model: "gpt-x", BaseURL: "http://127.0.0.1:1", UpstreamModel: "gpt-x-1"}
	open := func(target Target, causes ...string) (*Set, *Tracker) {
		s := Open(t.TempDir(), slog.New(slog.DiscardHandler), now)
		return s, s.Track(target, causes)
	}
	old, tracker := open(target, order.CauseWithdrawn)
	old.ApplyRetries(map[string]uint64{"gpt-x": 4}, now)
	tracker.NoteAnswer(now, 1)
	answered := old.Share(now, false)
	for range maxWithdrawals {
		tracker.CountFailure(now, acme, order.CauseWithdrawn, false)
	}
	withdrawn := old.Share(now, false)

	s, tracker := open(target, order.CauseWithdrawn)
	s.Adopt(answered, now, true)
	if !tracker.HasAnswered(now) || tracker.Cause() != "" {
		t.Error("the model should be known to exist, and not be withdrawn")
	}
	s.Adopt(withdrawn, now, true)
	s.ApplyRetries(map[string]uint64{"gpt-x": 4}, now)
	if tracker.Cause() != order.CauseWithdrawn {
		t.Error("the withdrawal was not adopted, or an old retry has ended it")
	}
	s.ApplyRetries(map[string]uint64{"gpt-x": 5}, now)
	if tracker.Cause() != "" {
		t.Error("a new retry has not ended the failover")
	}

	s, tracker = open(target, order.CauseFailing)
	s.Adopt(withdrawn, now, true)
	if tracker.Cause() != "" {
		t.Error("a gateway without on_withdrawn has adopted the withdrawal")
	}
	target.UpstreamModel = "gpt-x-2"
	s, tracker = open(target, order.CauseWithdrawn)
	s.Adopt(withdrawn, now, true)
	if tracker.HasAnswered(now) {
		t.Error("another model at the provider has adopted the withdrawal")
	}
}

func TestNeedsAnswers_EndsWhenAnotherGatewayHasOne(t *testing.T) {
	t.Parallel()
	now := time.Now()
	target := Target{Model: "gpt-x", BaseURL: "http://127.0.0.1:1"}
	busy := Open(t.TempDir(), slog.New(slog.DiscardHandler), now)
	busy.Track(target, []string{order.CauseWithdrawn}).NoteAnswer(now, 1)
	idle := Open(t.TempDir(), slog.New(slog.DiscardHandler), now)
	idle.Track(Target{Model: "gpt-y"}, []string{order.CauseFailing})
	idle.Track(target, []string{order.CauseWithdrawn})
	if busy.NeedsAnswers(now) || !idle.NeedsAnswers(now) {
		t.Fatal("only the gateway that has seen no answer should need one")
	}
	idle.Adopt(busy.Share(now, false), now, false)
	if idle.NeedsAnswers(now) {
		t.Error("the gateway still asks after it has learned of an answer")
	}
}
