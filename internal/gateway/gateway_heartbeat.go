package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"andon/internal/gateway/identity"
	"andon/internal/gateway/warning"
	"andon/internal/lib/durable"
	"andon/internal/lib/logstream"
	"andon/internal/lib/words"
	"andon/order"
)

// Describe fills in a heartbeat.
func (e enforcer) Describe(b *order.Beat) {
	g := e.g
	k := g.catalog()
	b.Version = Version
	b.Started = g.started
	b.Live = int64(g.live.len())
	b.Probing = g.probes.announced
	b.Notice = g.notice()
	b.UpstreamsDown = b.Notice != "" && b.Notice == k.DescribeUnreachable(time.Now())
	b.HasFailingTask = len(g.guard.ListFailing()) > 0
	b.ClockAheadSeconds = int64(g.clock.MeasureDifference() / time.Second)
	b.HasBadKeyFile = k.DescribeKeyFiles() != ""
	b.DeletesHeld = g.stores.holds.DescribeTrouble() != ""
	b.Issuers = g.issuers.Describe()
	_, b.LacksIssuerKeys = g.issuers.DescribeTrouble(time.Now())
	b.Overload = g.reportOverload()
	b.Escaped = g.restartCheck.ListEscaped()
	b.Knows = &order.Knows{
		Identity:   g.cfg.Identity.Mode,
		Countries:  g.geo.Loaded() || g.cfg.CountryHeader != "",
		Surface:    g.cfg.Surface,
		Pseudonyms: g.pseudo.ID(),

		CheckModels: !g.agent.ChecksLackModel() && !g.agent.PromptsLackModel(),
		CallModels:  !g.agent.ChecksLackModel(),
		Transcripts: order.TranscriptsOff,
		RecordStore: g.recorder.ID(),

		RecordKeepSeconds:   int64(g.recorder.MaxAge().Seconds()),
		RecoveryCheckMillis: g.cfg.RecoveryCheckInterval().Milliseconds(),
	}
	if g.transcripts != nil {
		b.Knows.Transcripts = order.TranscriptsOn
		b.Knows.TranscriptStore = g.transcripts.ID()
	}
	k.Describe(b)
	b.UncheckedCalls = g.recorder.ReportUnchecked()
	b.SpreadSessions = g.conduct.CountSpread(time.Now())
	b.Output = g.reportOutput()
	if waiting := g.waiting.Load(); waiting != nil {
		b.Waiting = *waiting
	}
	if rl := g.current.Load(); rl != nil {
		b.Hits = g.hits.Report(rl.Policy)
		b.PinMismatches = g.pinCheck.List(k, rl.Policy)
	}
	repeatFor := 2*g.cfg.Lease + 10*time.Second
	b.Served = g.versions.Report(!b.Stale, repeatFor)
	b.PromptChanges = g.promptChanges.Report(time.Now(), !b.Stale, repeatFor)
}

// reportOverload returns the current overload or nil, and logs the beginning of one.
func (g *Gateway) reportOverload() *order.Overload {
	stats := g.budget.Stats()
	overload, isNew := g.overloads.Report(stats.Refused, stats.Limit, time.Now())
	if isNew {
		g.log.Warn("the gateway refuses requests, because its memory for them is used up; add gateways, or raise gateway.max_buffered", "max_buffered", stats.Limit)
	}
	return overload
}

// littleRoom is the free disk space below which the gateway reports a problem, in bytes.
const littleRoom = 64 << 20

// notice describes a problem that does not keep the gateway from enforcing orders; "" if there
// is none.
func (g *Gateway) notice() string {
	k, now := g.catalog(), time.Now()
	logTrouble := logstream.Find(g.log).DescribeTrouble("the gateway's log")
	issuerTrouble, _ := g.issuers.DescribeTrouble(now)
	return words.Join(". ", g.describeFailingTasks(), g.describeOwnProblem(), g.describeClock(), issuerTrouble, k.DescribeKeyFiles(), k.DescribeUnreachable(now), k.DescribeRejections(now),
		g.transcripts.DescribeTrouble(), g.stores.holds.DescribeTrouble(), logTrouble)
}

func (g *Gateway) describeFailingTasks() string {
	tasks := g.guard.ListFailing()
	if len(tasks) == 0 {
		return ""
	}
	return "an internal error keeps stopping these tasks: " + strings.Join(tasks, ", ") + ". The gateway's log has the cause"
}

func (g *Gateway) describeClock() string {
	ahead := g.clock.MeasureDifference()
	if ahead == 0 {
		return ""
	}
	return "the gateway's clock is " + words.DescribeClockDifference(ahead) + " the control plane's, so its records have other times. Correct the clock that is wrong"
}

// describeOwnProblem returns the most important problem with the gateway or its configuration.
func (g *Gateway) describeOwnProblem() string {
	k := g.catalog()
	var escapes, mismatch string
	if rl := g.current.Load(); rl != nil {
		escapes = g.restartCheck.Check(k, rl.Policy)
		mismatch = g.pinCheck.Describe(k, rl.Policy)
	}
	if problem := cmp.Or(words.Join(". ", escapes, k.DescribeMisconfigured()), mismatch); problem != "" {
		return problem
	}
	if free, err := durable.BoundResult(g.cfg.Data, g.measureFreeDisk); err == nil && free < littleRoom {
		return fmt.Sprintf("the gateway's disk is nearly full (%d MB free). Free up space, or policy updates may be lost when the gateway restarts", free>>20)
	}
	now := time.Now()
	return cmp.Or(g.geo.Trouble(), g.anonymous.Current(now), g.wrongGuardrailKey.Current(now), g.rejectedFrames.Current(now), g.envoy.warning.Current(now))
}

func (g *Gateway) measureFreeDisk() (uint64, error) {
	free, isKnown := durable.Free(g.cfg.Data)
	if !isKnown {
		return 0, errors.ErrUnsupported
	}
	return uint64(free), nil
}

// warn logs a warning about the sender of r and shows it in the gateway's status, at most once a minute.
func (g *Gateway) warn(w *warning.Recent, r *http.Request, describe func() string) {
	if text := w.Renew(time.Now(), describe); text != "" {
		g.log.Warn(text, "proxy", identity.RemoteAddress(r).String())
		g.agent.Announce()
	}
}
