package warehouse

import (
	"slices"
	"testing"
	"time"

	"andon/order"
)

func TestProgress_NotesEachLossOnceAndForgetsNone(t *testing.T) {
	t.Parallel()
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	var p Progress
	deliver := func(through int, losses ...order.RecordLoss) {
		p = p.Advance(&order.RecordBatch{Through: at(through), Losses: losses}, at(through))
	}
	deliver(10, order.RecordLoss{Cause: order.LossEarlier, Until: at(5)})
	if !p.LastLoss.IsZero() {
		t.Error("Records from before the first delivery count as a recent loss.")
	}
	crash := order.RecordLoss{Cause: order.LossCrash, Since: at(7), Until: at(15)}
	deliver(20, crash)
	deliver(30, crash)
	deliver(40, crash, order.RecordLoss{Cause: order.LossEarlier, Until: at(35)})
	deliver(41, order.RecordLoss{Cause: order.LossOverflow, Since: at(39), Until: at(41)})
	deliver(42, order.RecordLoss{Cause: order.LossOverflow, Since: at(41), Until: at(42)})
	want := []order.RecordLoss{
		{Cause: order.LossEarlier, Until: at(5)},
		{Cause: order.LossCrash, Since: at(10), Until: at(15)},
		{Cause: order.LossDeleted, Since: at(30), Until: at(35)},
		{Cause: order.LossOverflow, Since: at(39), Until: at(42)},
	}
	early := p
	for i := range 2 * maxLosses {
		deliver(50+10*i, order.RecordLoss{Cause: order.LossDamaged, Until: at(45 + 10*i)})
	}
	if !slices.Equal(early.Losses, want) {
		t.Errorf("The first losses are %+v.", early.Losses)
	}
	if len(p.Losses) != maxLosses || !p.Losses[0].Since.IsZero() || p.Losses[1].Since.Sub(p.Losses[0].Until) != 5*time.Second {
		t.Errorf("There are %d losses, which begin with %+v.", len(p.Losses), p.Losses[:2])
	}
}
