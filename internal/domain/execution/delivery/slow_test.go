package delivery

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"andon/internal/domain/execution/delivery/channel"
)

func TestSlowAttempt_NextChannelIsUsed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.cfg.Send = func(ctx context.Context, a *Attempt) error {
			if a.Channel > 0 {
				return o.send(ctx, a)
			}
			a.OnSlow()
			<-ctx.Done()
			return ctx.Err()
		}
		o.release(plain, 2, "a")
		o.after(StandbyAfter, "n-1 a1")
	})
}

func TestFailedAttempt_IsCountedAndHasTheReply(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a0", &channel.Failure{Cause: "503", Reply: "maintenance"})
		n := o.release(plain, 1, "a", "b")
		if o.Failing() != 1 || !strings.Contains(o.best(n).Cause, "“maintenance”") {
			t.Errorf("%d failing: %+v", o.Failing(), o.best(n))
		}
		o.refuse("", nil)
		if o.after(StandbyAfter, "n-1 b0", "n-1 a0"); o.Failing() != 0 {
			t.Errorf("%d failing after the success", o.Failing())
		}
	})
}
