package delivery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// office is an outbox whose receivers are a function. Contact x has the addresses x0 and x1.
type office struct {
	*testing.T
	*Outbox
	dir     string
	notices []*notice.Notice

	mu     sync.Mutex
	answer func(ctx context.Context, id, address string) error
	tried  []string // "n-1 a0"
	took   []string
}

func newOffice(t *testing.T) *office {
	o := &office{T: t, dir: t.TempDir()}
	o.open()
	t.Cleanup(func() { must(t, o.Close()) })
	return o
}

func (o *office) open() {
	var err error
	o.Outbox, err = Open(Config{Files: store.Dir(o.dir), Now: time.Now, Unsaved: func(err error) { o.Error(err) }, Send: o.send,
		Addresses: func(int) (map[string][]string, error) {
			out := map[string][]string{}
			for _, name := range append(many(300), "a", "b") {
				out[name] = []string{name + "0", name + "1"}
			}
			return out, nil
		}})
	must(o, err)
	for _, n := range o.notices {
		must(o, o.Add(n))
	}
	o.Pause(false)
}

func many(n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprint("c", i, "-"))
	}
	return out
}

func (o *office) send(ctx context.Context, a *Attempt) (err error) {
	address := a.To.Channels[a.Channel].Address
	o.mu.Lock()
	o.tried = append(o.tried, a.Notice.ID+" "+address)
	answer := o.answer
	o.mu.Unlock()
	if answer != nil {
		err = answer(ctx, a.Notice.ID, address)
	}
	if err == nil {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.took = append(o.took, a.Notice.ID+" "+address)
	}
	return err
}

// refuse makes an address fail; "" lets all work.
func (o *office) refuse(address string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answer = func(_ context.Context, _, to string) error {
		if to == address {
			return err
		}
		return nil
	}
}

// release sends a notice to contacts with so many channels, and waits until all is idle.
func (o *office) release(w notice.Written, channels int, contacts ...string) *notice.Notice {
	var all []thread.Recipient
	for _, name := range contacts {
		all = append(all, thread.Recipient{Contact: name, Thread: "i-1",
			Channels: []thread.Channel{{Kind: "webhook"}, {Kind: "email", Index: 1, Standby: !w.Exercise, Exercise: true}}[:channels]})
	}
	n := &notice.Notice{Written: w, WrittenAt: time.Now(), ReleasedAt: time.Now(), Order: uint64(len(o.notices))}
	var err error
	n.ID, n.Count = fmt.Sprint("n-", len(o.notices)+1), len(all)
	n.Recipients, err = o.Save(all)
	must(o, err)
	o.notices = append(o.notices, n)
	must(o, o.Add(n))
	synctest.Wait()
	return n
}

func (o *office) after(d time.Duration, want ...string) {
	o.Helper()
	time.Sleep(d)
	synctest.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.took, want) {
		o.Fatalf("accepted %v, want %v; tried %v", o.took, want, o.tried)
	}
	o.took = nil
}

func (o *office) best(n *notice.Notice) Result {
	all, err := o.Status(n)
	must(o, err)
	return all[0].Best()
}

var (
	errDown = errors.New("connection refused")
	plain   notice.Written
)

func TestOrderHoldsAcrossAnOutageAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.release(plain, 1, "a")
		o.refuse("a0", errDown)
		o.release(plain, 1, "a", "b")
		o.release(plain, 1, "a", "b")
		o.after(time.Hour, "n-1 a0", "n-2 b0", "n-3 b0")
		if slices.Contains(o.tried, "n-3 a0") || len(o.tried) > 10 {
			t.Errorf("tried %v", o.tried)
		}
		must(t, o.Close())
		f, err := os.OpenFile(filepath.Join(o.dir, o.journal(o.notices[1])), os.O_APPEND|os.O_WRONLY, 0)
		must(t, err)
		_, err = f.WriteString("\n{\"r\":0,\"sta") // a power cut
		must(t, errors.Join(err, f.Close()))
		o.refuse("", nil)
		o.open()
		o.after(0, "n-2 a0", "n-3 a0")
		if done, err := o.Finished(); err != nil || done["n-2"] != (notice.Totals{Sent: 2}) {
			t.Errorf("%v, %v", done, err)
		}
		must(t, o.Close())
		o.open()
		o.after(time.Hour)
	})
}

func TestRetriesEndAfterThreeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a0", errors.New("a0 is down"))
		n := o.release(plain, 1, "a")
		if o.after(GiveUpAfter - time.Minute); o.best(n).State != notice.Queued {
			t.Fatal(o.best(n))
		}
		o.after(2 * time.Hour)
		if r := o.best(n); r.State != notice.Failed || r.Cause != "delivery was abandoned after three days of retries: the contact's address is down" || r.Tries < 60 || r.Tries > 100 {
			t.Errorf("%+v", r)
		}
		files, _ := filepath.Glob(filepath.Join(o.dir, "*.json*"))
		for _, name := range files {
			if data, _ := os.ReadFile(name); strings.Contains(string(data), `"a0`) || strings.Contains(string(data), " a0") {
				t.Errorf("%s has the address: %s", name, data)
			}
		}
	})
}

func TestRetryAfterIsHonouredAlsoWhenANewMessageComes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a0", &channel.Failure{Cause: "429", After: time.Minute})
		o.release(plain, 1, "a")
		o.refuse("", nil)
		o.release(plain, 1, "a")
		o.after(59 * time.Second)
		o.after(time.Second, "n-1 a0", "n-2 a0")
	})
}

func TestRetryMail_SendsWhatWaitsForItsNextAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a1", &channel.Failure{Cause: "no mail server is configured", After: time.Hour})
		o.release(notice.Written{Exercise: true}, 2, "a") // Only the email gets an exercise.
		o.refuse("", nil)
		o.after(time.Minute)
		o.RetryMail()
		o.after(0, "n-1 a1")
	})
}

func TestOnly410SwitchesAChannelOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a0", &channel.Failure{Cause: "400", Status: 400, Permanent: true})
		o.release(plain, 1, "a")
		o.refuse("", nil)
		o.release(plain, 1, "a")
		o.after(0, "n-2 a0")
		o.refuse("a0", &channel.Failure{Cause: "410", Status: 410, Permanent: true})
		o.release(plain, 1, "a")
		o.refuse("", nil)
		must(t, o.Close())
		o.open()
		o.release(plain, 2, "a")
		o.after(0, "n-4 a1")
		o.release(notice.Written{Kind: notice.Test}, 1, "a")
		o.release(plain, 1, "a")
		o.after(0, "n-5 a0", "n-6 a0")
	})
}

func TestTheNextChannelGetsTheLaterMessagesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.refuse("a0", errDown)
		o.release(plain, 2, "a")
		o.after(StandbyAfter - time.Second)
		o.release(plain, 2, "a")
		o.after(time.Second, "n-1 a1", "n-2 a1")
		o.refuse("", nil)
		o.after(time.Hour, "n-1 a0", "n-2 a0")
	})
}

func TestABounceMovesToTheNextChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		n := o.release(plain, 2, "a")
		o.after(time.Hour, "n-1 a0")
		o.Forget(n.ID)
		must(t, o.Bounce(n, Place{}, "mailbox full"))
		o.after(0, "n-1 a1")
		if all, _ := o.Status(n); all[0].Results[0].State != notice.Failed || o.Trouble(&all[0].Channels[0]).Cause != "mailbox full" {
			t.Errorf("%+v", all)
		}
	})
}

func TestReceiversThatHangDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.answer = func(ctx context.Context, _, address string) error {
			if strings.HasPrefix(address, "c") {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		o.release(plain, 1, append(many(300), "b")...)
		o.release(plain, 1, "a")
		o.after(0, "n-2 a0")
		o.after(time.Second, "n-1 b0")
	})
}

func TestAnExerciseReachesOnlyMarkedChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		n := o.release(notice.Written{Exercise: true}, 1, "a")
		o.release(notice.Written{Exercise: true}, 2, "a")
		if o.after(time.Hour, "n-2 a1"); o.best(n).State != notice.Held {
			t.Error(o.best(n))
		}
	})
}

func TestWhatIsAbandonedDuringAPauseIsNeverSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.Pause(true)
		old := o.release(plain, 2, "a")
		o.release(plain, 1, "a")
		o.after(time.Hour)
		must(t, o.Abandon(old, "restored"))
		o.Pause(false)
		o.after(time.Hour, "n-2 a0")
	})
}

func TestATokenIsGoodForOneDeliveryAndOneUse(t *testing.T) {
	k, n := Keys{[]byte("key")}, &notice.Notice{ID: "n-1"}
	get := func(string) *notice.Notice { return n }
	token := k.Token(AckLink, n, Place{3, 1})
	if found, p := k.Find(AckLink, token, get); found != n || p != (Place{3, 1}) {
		t.Errorf("%s: %v", token, p)
	}
	for _, bad := range []string{"", strings.Replace(token, "_3_", "_4_", 1), "ack" + k.Token(MessageID, n, Place{3, 1})[3:], Keys{[]byte("other")}.Token(AckLink, n, Place{3, 1})} {
		if found, _ := k.Find(AckLink, bad, get); found != nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestResultsAreSavedAfterAnOutageOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		files := o.cfg.Files
		o.cfg.Unsaved = func(error) {}
		o.cfg.Files = storetest.Remote{Store: files, Before: func(method, _ string) error {
			if method == "Append" {
				return storetest.ErrDown
			}
			return nil
		}}
		o.release(plain, 1, "a")
		o.release(plain, 1, "a")
		o.after(0, "n-1 a0", "n-2 a0")
		if _, err := o.Finished(); err == nil {
			t.Error("unsaved results count as durable")
		}
		o.cfg.Files = files
		must(t, o.Sync())
		o.release(plain, 1, "a")
		o.after(0, "n-3 a0")
		o.open() // as after kill -9
		o.after(time.Hour)
	})
}
