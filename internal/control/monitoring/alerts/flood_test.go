package alerts

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestFloodLimit_NoMinuteHasMoreThanNineMessages(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var limit floodLimit
		var sent []time.Time
		now := time.Unix(0, 0)
		for _, pause := range rapid.SliceOfN(rapid.IntRange(0, 20_000), 100, 300).Draw(t, "pauses") {
			now = now.Add(time.Duration(pause) * time.Millisecond)
			if !limit.isQuiet(now) {
				limit.count(now)
				sent = append(sent, now)
			} else if len(sent) < 9 || now.Sub(sent[len(sent)-1]) >= time.Minute {
				t.Fatalf("the chat is needlessly quiet after %d messages", len(sent))
			}
		}
		for i := 9; i < len(sent); i++ {
			if span := sent[i].Sub(sent[i-9]); span < time.Minute {
				t.Fatalf("ten messages were sent in %s", span)
			}
		}
	})
}
