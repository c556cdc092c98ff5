package gateway

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/limit"
	"andon/internal/gateway/record"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/sysprompt"
	"andon/internal/lib/bus"
	"andon/order"
)

// A snapshot is this gateway's part of the evidence about a correction: its state and its
// activity when the correction came into force. It is collected on request, in a goroutine of
// the bus; no request and no order waits for it.

// onSnapshot answers a request of the control plane for evidence. It does not answer if the
// request is not signed, is for another gateway, or is old: snapshots can contain prompts.
func (g *Gateway) onSnapshot(m bus.Msg) {
	q, err := order.OpenSnapshotAsk(m.Data, g.agent.Trust())
	now, _ := g.clock.Span()
	fresh := q.At.UnixNano() >= now.Early-int64(order.SnapshotFresh) && q.At.UnixNano() <= now.Late+int64(order.SnapshotFresh)
	if err != nil || q.Gateway != g.cfg.Name || !fresh {
		g.log.Warn("refused an invalid request to collect incident evidence", "error", err, "for", refusal.Printable(q.Gateway), "asked_at", q.At)
		return
	}
	s := g.collectSnapshot(&q)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.Trouble, err = g.agent.Trouble(ctx); err != nil {
		s.Missing = append(s.Missing, order.SnapshotGap{What: "trouble", Why: "the gateway was too busy to report its errors"})
	}
	data, err := follow.Encode(s)
	if err == nil && len(data) > q.Bytes { // texts from callers needed more escaping than estimated
		for i := range s.Prompts {
			for j := range s.Prompts[i].Prompts {
				if p := &s.Prompts[i].Prompts[j]; p.Text != "" {
					p.Text, p.Why = "", "the text did not fit into the gateway's evidence snapshot"
				}
			}
		}
		data, err = follow.Encode(s)
	}
	if err != nil || len(data) > q.Bytes {
		g.log.Error("cannot encode the evidence snapshot within its size limit", "bytes", len(data), "allowed", q.Bytes, "error", err)
		return
	}
	if err := m.Respond(data); err != nil {
		g.log.Error("cannot send the evidence snapshot to the control plane", "bytes", len(data), "error", err)
	}
}

// collectSnapshot collects the snapshot.
func (g *Gateway) collectSnapshot(q *order.SnapshotAsk) *order.Snapshot {
	_, mono := g.clock.Span()
	s := &order.Snapshot{Gateway: g.cfg.Name, Boot: g.boot, Version: Version, At: time.Now().UTC(), Stale: g.lease.Over(mono), Missing: []order.SnapshotGap{}}
	s.LeaseMS = g.lease.Left(mono).Milliseconds()
	wanted := func(name string) bool { return len(q.Models) == 0 || slices.Contains(q.Models, name) }
	reaching := func(name string) bool { // a correction on a model also applies to its derivatives
		return wanted(name) || slices.ContainsFunc(g.catalog().Models, func(m *catalog.Model) bool { return m.CountsAs == name && wanted(m.Name) })
	}
	now := g.current.Load()
	if now == nil {
		s.Missing = append(s.Missing, order.SnapshotGap{What: "ruling", Why: "this gateway has not received a valid policy yet"})
	} else {
		s.Revision, s.Head, s.Lists = now.revision, now.head, g.agent.ListsHeld(now.lists)
	}
	rl := now.as()
	until := s.At
	if q.Revision > 0 {
		switch x, ok := g.captures.of(q.Revision); {
		case ok:
			rl, until = x.before, x.at
			s.Captured = g.snapshotCapture(&x, wanted)
			if rl == nil {
				s.Missing = append(s.Missing, order.SnapshotGap{What: "ruling", Why: "this gateway had no policy before the requested revision"})
			}
		case rl != nil && rl.revision < q.Revision:
			s.Missing = append(s.Missing, order.SnapshotGap{What: "captured", Why: "the policy update has not reached this gateway yet, so the snapshot shows the current state"})
		default:
			s.Missing = append(s.Missing, order.SnapshotGap{What: "captured", Why: "this gateway no longer has its state from before the policy update, or it started after the update"})
		}
	}
	if rl != nil {
		s.Ruling = g.snapshotRuling(rl, reaching, &s.Missing)
	}
	s.Models, s.Detectors = g.snapshotModels(wanted, &s.Missing), g.snapshotDetectors(&s.Missing)
	s.InFlight = g.snapshotRunning(wanted)
	s.Limits = g.snapshotLimits(rl, reaching, g.limits.Now(mono))
	s.Decisions = g.decisions.ListUntil(until, min(max(q.Refusals, 0), order.MaxSnapshotRefusals), wanted)
	if g.recorder == nil {
		s.Missing = append(s.Missing, order.SnapshotGap{What: "rates", Why: "this gateway does not record requests (gateway.record.requests is 0)"})
	}
	for _, r := range g.recorder.Rates(until.Add(-time.Hour), wanted) {
		m := order.SnapshotRate{Minute: r.Minute, Outcomes: map[string]int64{}}
		for o, n := range r.Outcomes {
			if n > 0 {
				m.Outcomes[record.OutcomeNames[o]] = n
			}
		}
		s.Rates = append(s.Rates, m)
	}
	if !q.Prompts {
		return s
	}
	if g.cfg.SystemPrompts == sysprompt.Off {
		s.Missing = append(s.Missing, order.SnapshotGap{What: "system_prompts", Why: "this gateway does not store system prompts (gateway.system_prompts is off)"})
		return s
	}
	rest, err := follow.Encode(s)
	if err != nil {
		s.Missing = append(s.Missing, order.SnapshotGap{What: "system_prompts", Why: "the gateway cannot compute how much space is left for system prompts: " + err.Error()})
		return s
	}
	room := q.Bytes - len(rest) - 64<<10
	for _, m := range g.catalog().Models {
		if wanted(m.CountsAs) || wanted(m.Name) {
			s.Prompts = append(s.Prompts, m.Prompts.Report(m.Name, &room))
		}
	}
	return s
}

func (g *Gateway) snapshotCapture(x *capture, wanted func(string) bool) *order.Captured {
	c := &order.Captured{At: x.at.UTC(), Revision: x.after, Stale: x.stale, InFlight: g.describeFlight(x.flight, wanted)}
	if x.before != nil {
		c.Before = x.before.revision
		c.Emergency = x.extra > x.before.extra
	}
	return c
}

// snapshotRunning counts the running calls.
func (g *Gateway) snapshotRunning(wanted func(string) bool) []order.InFlight {
	f, now := make(flight, g.flightSize()), time.Now()
	g.live.all(func(c *call) { f.count(c, now) })
	return g.describeFlight(f.lines(), wanted)
}

// snapshotRuling describes a ruleset, and those of its corrections that can apply to the wanted models.
func (g *Gateway) snapshotRuling(rl *rulesetView, wanted func(string) bool, missing *[]order.SnapshotGap) order.SnapshotRuling {
	out := order.SnapshotRuling{Revision: rl.revision, Head: rl.head, IssuedAt: rl.issued, Rules: rl.len(), Emergencies: rl.extra, Corrections: []order.SnapshotCorrection{}}
	h := sha256.New()
	more := 0
	rl.each(func(c *correction.Correction) bool {
		data, err := follow.Encode(c)
		if err != nil {
			*missing = append(*missing, order.SnapshotGap{What: "ruling." + c.ID, Why: err.Error()})
			return true
		}
		h.Write(data)
		h.Write([]byte{'\n'})
		if !canReach(c, wanted) {
			return true
		}
		if len(out.Corrections) == order.MaxSnapshotCorrections {
			more++
			return true
		}
		x := order.SnapshotCorrection{ID: c.ID, Kind: c.Kind, Shadow: c.Mode == correction.Shadow, Digest: digest(data), Detector: c.Params.Detector}
		if f := c.Params.Filter; f != nil {
			x.Detector = f.Detector
			if f.Detector == correction.DetectorPatterns {
				x.Patterns = digestOf([2][]string{f.Patterns, f.Regexps}, c.ID+".patterns", missing)
			}
			if sc := rl.screens.rules[c]; sc != nil && sc.err != nil {
				x.Error = sc.err.Error()
			}
		}
		out.Corrections = append(out.Corrections, x)
		return true
	})
	out.Digest = hex.EncodeToString(h.Sum(nil))
	if more > 0 {
		*missing = append(*missing, order.SnapshotGap{What: "ruling.corrections", Why: "the list of corrections is truncated, but the digest covers all of them"})
	}
	return out
}

// canReach reports whether a correction can apply to one of the wanted models, judged by the
// models in its scope.
func canReach(c *correction.Correction, wanted func(string) bool) bool {
	return len(c.Scope.Models) == 0 || slices.ContainsFunc(c.Scope.Models, wanted)
}

func digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// digestOf returns the SHA-256 of v as JSON. If v cannot be encoded, it returns "" and adds a
// note to missing.
func digestOf(v any, what string, missing *[]order.SnapshotGap) string {
	data, err := follow.Encode(v)
	if err != nil {
		*missing = append(*missing, order.SnapshotGap{What: what + ".digest", Why: err.Error()})
		return ""
	}
	return digest(data)
}

// snapshotModels returns the configuration of the wanted models, without keys.
func (g *Gateway) snapshotModels(wanted func(string) bool, missing *[]order.SnapshotGap) []order.SnapshotModel {
	out := []order.SnapshotModel{}
	for _, m := range g.catalog().Models {
		if !wanted(m.CountsAs) && !wanted(m.Name) {
			continue
		}
		v := order.SnapshotModel{Name: m.Name, Version: m.Version, Upstream: m.Upstream, Wire: m.Wire, UpstreamModel: m.UpstreamModel,
			Base: m.Base, Aliases: m.Aliases, OnStale: string(m.OnStale), Fallback: m.Fallback}
		for _, x := range m.Versions {
			text := x.Version + "=" + x.UpstreamModel
			if x.Upstream != "" {
				text += " at " + x.Upstream
			}
			v.Versions = append(v.Versions, text)
		}
		v.Digest = digestOf(v, "models."+m.Name, missing)
		out = append(out, v)
	}
	return out
}

// detectorFacts is the configuration of a detector without its key. Its digest is part of the
// snapshot.
type detectorFacts struct {
	Name      string `json:"name"`
	Type      string `json:"type"`
	URL       string `json:"url"`
	Model     string `json:"model"`
	Category  string `json:"category"`
	Policy    string `json:"policy"`
	TimeoutMS int64  `json:"timeout_ms"`
}

// snapshotDetectors returns the classifiers that filters can use, without keys.
func (g *Gateway) snapshotDetectors(missing *[]order.SnapshotGap) []order.SnapshotDetector {
	out := []order.SnapshotDetector{}
	for _, d := range g.catalog().Settings.Detectors {
		facts := detectorFacts{d.Name, d.Type, d.URL, d.Model, d.Category, d.Policy, d.Timeout.Milliseconds()}
		out = append(out, order.SnapshotDetector{Name: d.Name, Type: d.Type, Model: d.Model, Digest: digestOf(facts, "detectors."+d.Name, missing)})
	}
	return out
}

// snapshotLimits returns the limits that can apply to the wanted models, with their usage.
func (g *Gateway) snapshotLimits(rl *rulesetView, wanted func(string) bool, now int64) []order.SnapshotLimit {
	out := []order.SnapshotLimit{}
	if rl == nil {
		return out
	}
	place := map[string]int{}
	rl.each(func(c *correction.Correction) bool {
		if c.Kind != correction.Rate || !canReach(c, wanted) || len(out) == order.MaxSnapshotCorrections {
			return true
		}
		v := order.SnapshotLimit{Correction: c.ID, Metric: c.Params.Metric, Limit: c.Params.Maximum(), Per: c.Params.Per, Most: []order.SnapshotBucket{}}
		if c.Params.Window > 0 {
			v.Window = c.Params.Window.String()
		}
		place[cmp.Or(c.Counter, c.ID)] = len(out)
		out = append(out, v)
		return true
	})
	uses := g.limits.Used(now, func(rule string) bool { _, ok := place[rule]; return ok }, order.MaxSnapshotBuckets)
	for id, u := range uses {
		v := &out[place[id]]
		v.Buckets, v.Used = u.Buckets, u.Used
		for _, b := range u.Most {
			v.Most = append(v.Most, order.SnapshotBucket{Value: g.maskBucket(v.Per, b), Used: b.Used})
		}
	}
	return out
}

// maskBucket returns the value that a bucket counts by, with pseudonyms for users and addresses.
func (g *Gateway) maskBucket(per string, b limit.Bucket) string {
	if value, ok := strings.CutSuffix(b.Value, counting); ok {
		b.Value = value
		return strings.TrimSpace(g.maskBucket(per, b) + " (token-counting requests)")
	}
	switch {
	case b.Value == "":
		return ""
	case b.By == limit.ByKey:
		return "key " + b.Value + ", " + per + " unknown"
	case b.By == limit.ByOrg:
		return "org " + b.Value + ", " + per + " unknown"
	case per == "user":
		return g.pseudo.User(b.Value)
	case per == "ip":
		if p, err := netip.ParsePrefix(b.Value); err == nil {
			return g.pseudo.Prefix(p).String()
		}
		if a, err := netip.ParseAddr(b.Value); err == nil {
			return g.pseudo.Addr(a).String()
		}
		return "?"
	}
	return b.Value
}
