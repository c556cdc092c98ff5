package delivery

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// The schedule of a delivery.
const (
	StandbyAfter = 2 * time.Minute // without success, the contact's next channel is used as well
	GiveUpAfter  = 72 * time.Hour
)

// retries are the pauses after failed attempts, each ±20 %. The last one repeats.
var retries = []time.Duration{5 * time.Second, 30 * time.Second, 2 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour}

// row is one delivery.
type row struct {
	*batch
	Place
}

func (r *row) result() *Result          { return &r.status[r.Recipient].Results[r.Channel] }
func (r *row) channel() *thread.Channel { return &r.status[r.Recipient].Channels[r.Channel] }

// urgent reports whether a delivery goes ahead of those to large audiences.
func (r *row) urgent() bool {
	const few = 20
	n := &r.notice
	return r.result().Tries == 0 && (n.Count <= few || n.Situation != "" && notice.Stricter(n.Audience, notice.Dependants) == notice.Dependants)
}

type laneKey struct{ contact, thread, kind, address, secret string }

func (r *row) lane() laneKey {
	to, c := &r.status[r.Recipient], r.channel()
	key := laneKey{to.Contact, to.Thread, c.Kind, c.Address, c.Secret}
	if c.Kind == channel.Webhook {
		key.secret = "" // a new signing secret does not make it another receiver
	}
	return key
}

func threadOf(s *Status) [2]string { return [2]string{s.Contact, s.Thread} }

// lane has the deliveries of a thread to one address, in order. It is ready, sending, or waiting
// for its timer, and exists only while it has deliveries.
type lane struct {
	key   laneKey
	rows  []*row
	timer *time.Timer // nil unless it waits
	asked bool        // the receiver has asked for that wait
}

func (l *lane) stopTimer() bool {
	stopped := l.timer != nil && l.timer.Stop()
	l.timer = nil
	return stopped
}

func (b *batch) stopTimer() {
	if b.standby != nil {
		b.standby.Stop()
		b.standby = nil
	}
}

// pool bounds attempts. Few are young, which bounds the processor time that sending takes. One that
// waits for its receiver gives way to the next after slowAfter.
type pool struct {
	ready             []*lane
	young, all        int
	maxYoung, maxOpen int
}

const slowAfter = 50 * time.Millisecond

// Mail has pools of its own, so that a slow mail server holds up no other channel.
const (
	bulkPool = iota // for large audiences and retries
	urgentPool
	bulkMailPool
	urgentMailPool
	poolCount
)

func newPools() [poolCount]pool {
	bulk, urgent := pool{maxYoung: 16, maxOpen: 2048}, pool{maxYoung: 64, maxOpen: 1024}
	return [...]pool{bulkPool: bulk, urgentPool: urgent, bulkMailPool: bulk, urgentMailPool: urgent}
}

// The functions below are called with mu held.

// start queues the deliveries of a batch.
func (o *Outbox) start(b *batch, n *notice.Notice) {
	if b.live {
		return
	}
	b.live = true
	if !b.notice.Released() { // it was read while it was held
		b.notice = *n
	}
	for i := range b.status {
		s := &b.status[i]
		o.threads[threadOf(s)] = append(o.threads[threadOf(s)], &row{b, Place{Recipient: i}})
		for j := range s.Results {
			switch r := (&row{b, Place{i, j}}); {
			case r.result().State == notice.Queued:
				o.enqueue(r)
			case r.result().State == "" && s.Thread != "":
				if l := o.lanes[r.lane()]; l != nil && l.rows[0].notice.Order < b.notice.Order { // an earlier message has moved to this channel
					o.activate(r)
				}
			}
		}
	}
	o.standBy(b)
	o.pump()
}

// enqueue puts a delivery into its lane. A new message is a reason to try a receiver again at once,
// unless it has asked for a pause.
func (o *Outbox) enqueue(r *row) {
	key := r.lane()
	l := o.lanes[key]
	if l == nil {
		l = &lane{key: key, rows: []*row{r}}
		o.lanes[key] = l
		o.ready(l)
		return
	}
	at, _ := slices.BinarySearchFunc(l.rows, r.notice.Order, func(x *row, order uint64) int { return cmp.Compare(x.notice.Order, order) })
	if l.rows = slices.Insert(l.rows, at, r); !l.asked && l.stopTimer() {
		o.ready(l)
	}
}

// ready lets a lane wait for its turn, or removes it if it is empty.
func (o *Outbox) ready(l *lane) {
	if o.head(l) == nil {
		return
	}
	p := &o.pools[bulkPool]
	switch urgent, mail := l.rows[0].urgent(), l.key.kind == channel.Email; {
	case urgent && mail:
		p = &o.pools[urgentMailPool]
	case mail:
		p = &o.pools[bulkMailPool]
	case urgent:
		p = &o.pools[urgentPool]
	}
	p.ready = append(p.ready, l)
}

// head returns the next delivery of a lane. If there is none, it removes the lane.
func (o *Outbox) head(l *lane) *row {
	for ; len(l.rows) > 0; l.rows = l.rows[1:] {
		if l.rows[0].result().State == notice.Queued {
			return l.rows[0]
		}
	}
	delete(o.lanes, l.key)
	return nil
}

// pump begins attempts as far as the pools allow.
func (o *Outbox) pump() {
	for i := range o.pools {
		for p := &o.pools[i]; !o.paused && o.ctx.Err() == nil && len(p.ready) > 0 && p.young < p.maxYoung && p.all < p.maxOpen; {
			l := p.ready[0]
			p.ready = p.ready[1:]
			if r := o.head(l); r != nil {
				o.attempt(p, l, r)
			}
		}
	}
}

func (o *Outbox) attempt(p *pool, l *lane, r *row) {
	p.young, p.all = p.young+1, p.all+1
	young := true
	age := func() {
		if young {
			young, p.young = false, p.young-1
		}
	}
	slow := o.after(slowAfter, age)
	a := &Attempt{r.Place, &r.notice, r.status[r.Recipient].Recipient, r.urgent(), func() { o.noteSlow(r) }}
	known := o.health.Channels[o.Fingerprint(r.channel())]
	noted := o.noted
	o.under.Go(func() {
		o.saveResults(noted) // so that a crash repeats only the attempts that are under way
		var err error = &channel.Failure{Cause: known.Cause, Status: gone, Permanent: true}
		if !known.Gone || a.Notice.Kind == notice.Test {
			err = o.cfg.Send(o.ctx, a)
		}
		slow.Stop()
		o.mu.Lock()
		age()
		if p.all--; err == nil || o.ctx.Err() == nil {
			o.finish(l, r, err)
			o.pump()
		}
		noted = o.noted
		o.mu.Unlock()
		o.saveResults(noted)
	})
}

// noteSlow marks the channel of a running attempt as troubled, so that the contact's next channel need not wait until
// that attempt times out. It takes mu itself.
func (o *Outbox) noteSlow(r *row) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if result := r.result(); result.State == notice.Queued {
		result.Cause, result.Next = "the mail server is slow and has not accepted the email yet", time.Time{}
		o.health.note(o.Fingerprint(r.channel()), Trouble{Cause: result.Cause})
	}
}

// after calls f with mu held, unless the Outbox was closed.
func (o *Outbox) after(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ctx.Err() == nil {
			f()
			o.pump()
		}
	})
}

// finish records the result of an attempt.
func (o *Outbox) finish(l *lane, r *row, err error) {
	result := r.result()
	switch {
	case result.State != notice.Queued: // it was answered or abandoned meanwhile
	case err == nil:
		o.set(r.batch, result, notice.Sent, "")
		o.health.note(o.Fingerprint(r.channel()), Trouble{})
	default:
		f := channel.AsFailure(err)
		result.Tries++
		if f.Permanent {
			o.fail(r, f.Error(), f.Gone())
		} else if result.Tries >= len(retries) && o.cfg.Now().Sub(r.notice.ReleasedAt) >= GiveUpAfter {
			o.fail(r, "delivery was abandoned after three days of retries: "+f.Error(), false)
		} else {
			o.retry(l, r, f)
			return
		}
	}
	o.ready(l)
}

func (o *Outbox) retry(l *lane, r *row, f *channel.Failure) {
	result := r.result()
	wait := retries[min(result.Tries, len(retries))-1]
	wait = max(wait*4/5+rand.N(wait*2/5), f.After)
	result.Cause, result.Next = scrub(f.Error(), r.channel()), o.cfg.Now().Add(wait).UTC()
	o.health.note(o.Fingerprint(r.channel()), Trouble{Cause: result.Cause})
	l.asked = f.After > 0
	l.timer = o.after(wait, func() {
		l.timer = nil
		o.ready(l)
	})
}

// fail ends a delivery, and goes on with the recipient's next channel.
func (o *Outbox) fail(r *row, cause string, gone bool) {
	cause = scrub(cause, r.channel())
	s := &r.status[r.Recipient]
	o.health.note(o.Fingerprint(r.channel()), Trouble{Cause: cause, Gone: gone})
	// The next channel is recorded first: a crash in between repeats this attempt, and loses none.
	if !slices.ContainsFunc(s.Results, func(x Result) bool { return x.Channel != r.Channel && x.State != "" && x.State != notice.Failed }) {
		o.nextChannel(r.batch, r.Recipient)
	}
	o.set(r.batch, r.result(), notice.Failed, cause)
}

// scrub makes a cause fit to be stored and shown: one line without the address.
func scrub(cause string, c *thread.Channel) string {
	const most = 400
	if c.Address != "" {
		cause = strings.ReplaceAll(cause, c.Address, "the contact's address")
	}
	cause = strings.Join(strings.FieldsFunc(cause, func(r rune) bool { return r <= ' ' || words.Misleads(r) }), " ")
	return strings.ToValidUTF8(cause[:min(len(cause), most)], "")
}

// standBy uses the next channel of each recipient that has waited for too long, and sets a timer for
// the others.
func (o *Outbox) standBy(b *batch) {
	b.stopTimer()
	now, wait, more := o.cfg.Now(), StandbyAfter, false
	for i := range b.status {
		s := &b.status[i]
		if s.Best().State != notice.Queued || !slices.ContainsFunc(s.Results, func(r Result) bool { return r.State == "" }) {
			continue
		}
		since := b.notice.ReleasedAt
		for _, r := range s.Results {
			since = timex.Later(since, r.At)
		}
		// A delivery that has not had its turn yet is no sign of a broken channel.
		if left := StandbyAfter - now.Sub(since); left > 0 {
			wait = min(wait, max(left, time.Second))
		} else if o.troubled(s) {
			o.nextChannel(b, i)
		} else {
			wait = min(wait, retries[0])
		}
		more = true
	}
	if more {
		b.standby = o.after(wait, func() { o.standBy(b) })
	}
}

// troubled reports whether the last attempt on one of a recipient's queued channels has failed.
func (o *Outbox) troubled(s *Status) bool {
	return slices.ContainsFunc(s.Results, func(r Result) bool {
		return r.State == notice.Queued && o.health.Channels[o.Fingerprint(&s.Channels[r.Channel])].Cause != ""
	})
}

// nextChannel queues the message on the recipient's next channel on standby. The later messages of
// the thread follow it there, so that this channel gets the last one, too.
func (o *Outbox) nextChannel(b *batch, recipient int) {
	s := &b.status[recipient]
	next := slices.IndexFunc(s.Results, func(r Result) bool { return r.State == "" })
	if next < 0 {
		return
	}
	rows := []*row{{b, Place{recipient, next}}}
	for _, later := range o.threads[threadOf(s)] {
		if later.notice.Order <= b.notice.Order || s.Thread == "" {
			continue
		}
		of := &later.status[later.Recipient]
		switch j := slices.IndexFunc(of.Channels, func(c thread.Channel) bool { return c.Same(&s.Channels[next]) }); {
		case j < 0 || of.Results[j].State == notice.Sent || of.Results[j].State == notice.Answered:
			return // it would arrive after the later one, or without it
		case of.Results[j].State == "":
			rows = append(rows, &row{later.batch, Place{later.Recipient, j}})
		}
	}
	for _, r := range slices.Backward(rows) { // a crash in between leaves no first message without its last
		o.activate(r)
	}
}

func (o *Outbox) activate(r *row) {
	o.set(r.batch, r.result(), notice.Queued, "")
	o.enqueue(r)
}
