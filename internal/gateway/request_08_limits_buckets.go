package gateway

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
)

// bucket is one of the counters in which a request counts under a rate correction.
type bucket struct {
	key   limit.Key
	spec  limit.Spec
	value string // the user or application, if the limit counts distinct ones
	past  bool   // it holds counts that release 0.1 stored: they count, but nothing is added
}

// distinct reports whether a metric counts different values.
func distinct(metric string) bool { return metric == "distinct_users" || metric == "distinct_apps" }

// bucketsOf returns the buckets in which a rate correction counts a request: one, or one for
// each user whom the caller names. A request without the value that the limit counts by is
// counted by its key, else by its org: so leaving the value out does not evade the limit, and
// does not use up what other callers have. Requests without any of these share one bucket.
func (g *Gateway) bucketsOf(r *correction.Rule, q *correction.Request) (all []bucket) {
	c := r.Correction
	if !c.IsBudget() {
		return findBuckets(r.Counter(), "", c, q)
	}
	// If the clocks disagree about the month, the request counts in both, so a wrong clock renews no budget.
	now, _ := g.clock.Span()
	early, late := time.Unix(0, now.Early), time.Unix(0, now.Late)
	all = findBuckets(c.NameCounter(early), correction.NameMonth(early), c, q)
	if !late.Before(correction.FindMonthEnd(early)) {
		all = append(all, findBuckets(c.NameCounter(late), correction.NameMonth(late), c, q)...)
	}
	return all
}

// findBuckets is bucketsOf for one name of the counter. month is empty unless the limit is a budget.
func findBuckets(counter, month string, c *correction.Correction, q *correction.Request) (all []bucket) {
	switch {
	case c.Params.Per == "user":
		for _, u := range countedUsers(q) {
			own, past := limit.User(counter, u, q.Org, q.Key), limit.Key{Rule: counter, Value: u}
			if all = append(all, bucket{key: own}); own != past {
				all = append(all, bucket{key: past, past: true})
			}
		}
		if all == nil {
			all = []bucket{{key: limit.Caller(counter, q.Key, q.Org)}}
		}
	default:
		all = []bucket{{key: bucketOf(counter, c, q)}}
	}
	for i := range all {
		b := &all[i]
		b.spec = limit.Spec{Limit: c.Params.Maximum(), Window: time.Duration(c.Params.Window)}
		if b.key.By == limit.ByValue {
			b.spec.Limit = max(0, b.spec.Limit-c.Opening.Find(month, b.key.Value))
		}
	}
	switch c.Params.Metric {
	case "distinct_apps":
		for i := range all {
			all[i].value = appOf(q)
		}
	case "distinct_users":
		one := all
		for i, u := range countedUsers(q) {
			if i > 0 {
				all = append(all, one...)
			}
			for j := len(all) - len(one); j < len(all); j++ {
				all[j].value = u
			}
		}
	}
	return all
}

// bucketOf returns the bucket of a request under a limit that is not per user. IPv6 addresses
// count by their /64 network, since one caller usually has all of its addresses.
func bucketOf(counter string, c *correction.Correction, q *correction.Request) limit.Key {
	value := ""
	switch c.Params.Per {
	case "org":
		value = q.Org
	case "key":
		value = q.Key
	case "ip":
		if q.IP.Is6() {
			if p, err := q.IP.Prefix(64); err == nil {
				value = p.String()
			}
		} else if q.IP.IsValid() {
			value = q.IP.String()
		}
	case "model":
		return limit.Key{Rule: counter, Value: q.CountedAs(c)}
	default:
		return limit.Key{Rule: counter}
	}
	if value == "" {
		return limit.Caller(counter, q.Key, q.Org)
	}
	return limit.Key{Rule: counter, Value: value}
}

// countedUsers returns the users as whom a request counts, without differences in spelling. A
// user verified by the key or a proxy counts alone; otherwise all users count whom the caller
// names, so that a second name in another field gains nothing.
func countedUsers(q *correction.Request) (users []string) {
	named := q.Users
	if len(named) > q.ClaimedUsers {
		named = named[:1]
	}
	for _, u := range named {
		if u = correction.FoldUser(u); u != "" && !slices.Contains(users, u) {
			users = append(users, u)
		}
	}
	return users
}

// appOf identifies the calling application by the verified attribute app, else by its key.
func appOf(q *correction.Request) string {
	for _, a := range q.Attributes {
		if strings.HasPrefix(a, "app=") {
			return a
		}
	}
	return "key:" + q.Key
}

// takeAll reserves in every bucket or in none, and appends the reservations to to.
func (g *Gateway) takeAll(to []grant, buckets []bucket, now int64, a limit.Ask, r *correction.Rule, input int64) ([]grant, limit.Denial, bool) {
	before := len(to)
	for _, b := range buckets {
		a.Value = b.value
		var got limit.Grant
		var no limit.Denial
		ok := true
		if b.past {
			if !a.Each {
				_, no = g.limits.Look(b.key, b.spec, now, a.Needs())
			}
			ok = no == limit.Denial{}
		} else if got, no, ok = g.limits.Take(b.key, b.spec, now, a); ok {
			to = append(to, grant{got, r, input})
		}
		if !ok {
			for i := before; i < len(to); i++ {
				to[i].Free(now)
			}
			return to[:before], g.capWait(no, r), false
		}
	}
	return to, limit.Denial{}, true
}

// capWait limits the waiting time to the end of a rate correction or of its month, and to one window: that is
// counted in steps, so capacity may become free slightly later.
func (g *Gateway) capWait(no limit.Denial, r *correction.Rule) limit.Denial {
	c := r.Correction
	if c.Params.Window > 0 {
		no.Wait = min(no.Wait, time.Duration(c.Params.Window))
	}
	if !c.ExpiresAt.IsZero() {
		now, _ := g.clock.Span()
		no.Wait = min(no.Wait, max(c.ExpiresAt.Sub(time.Unix(0, now.Early)), time.Second))
	}
	if c.IsBudget() {
		no.Wait = min(no.Wait, g.measureRestOfMonth())
	}
	return no
}

// measureRestOfMonth returns the time until budgets start again.
func (g *Gateway) measureRestOfMonth() time.Duration {
	now, _ := g.clock.Span()
	early := time.Unix(0, now.Early)
	return correction.FindMonthEnd(early).Sub(early)
}

// listBuckets returns the buckets in which a limit counts the request. After a failover, a limit per model also
// counts it for the models that it has left.
func (x *exchange) listBuckets(r *correction.Rule, q *correction.Request) (all []bucket) {
	kept := x.call.kept
	if len(kept) == 0 || r.Correction.Params.Per != "model" {
		return x.g.bucketsOf(r, q)
	}
	now, _ := x.g.clock.Span()
	for _, counted := range kept.ListCounted(x.g.current.Load().Policy, q, now, r) {
		for _, b := range x.g.bucketsOf(r, &counted) {
			if !slices.Contains(all, b) {
				all = append(all, b)
			}
		}
	}
	return all
}
