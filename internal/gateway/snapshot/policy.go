package snapshot

import (
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/limit"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/order"
)

// mayApply reports whether the models in a correction's scope include a wanted one, or the base of one.
func (d *draft) mayApply(c *correction.Correction) bool {
	coversWanted := func(name string) bool {
		isWantedDerivative := func(m *catalog.Model) bool { return m.CountsAs == name && d.isWanted(m.Name) }
		return d.isWanted(name) || slices.ContainsFunc(d.catalog.Models, isWantedDerivative)
	}
	return len(c.Scope.Models) == 0 || slices.ContainsFunc(c.Scope.Models, coversWanted)
}

// addRuling describes a policy, and those of its corrections that can apply to the wanted models.
func (d *draft) addRuling(policy *policyView) {
	ruling := order.SnapshotRuling{
		Revision:    policy.revision,
		Head:        policy.head,
		IssuedAt:    policy.issuedAt,
		Emergencies: policy.emergencies,
		Corrections: []order.SnapshotCorrection{},
	}
	all := sha256.New()
	isTruncated := false
	for c := range policy.corrections {
		ruling.Rules++
		data, err := follow.Encode(c)
		if err != nil {
			d.noteMissing("ruling."+c.ID, err.Error())
			continue
		}
		all.Write(data)
		all.Write([]byte{'\n'})
		switch {
		case !d.mayApply(c):
		case len(ruling.Corrections) == order.MaxSnapshotCorrections:
			isTruncated = true
		default:
			ruling.Corrections = append(ruling.Corrections, d.describeCorrection(c, data, policy.filterErrors[c]))
		}
	}
	ruling.Digest = hex.EncodeToString(all.Sum(nil))
	if isTruncated {
		d.noteMissing("ruling.corrections", "the list of corrections is truncated, but the digest covers all of them")
	}
	d.out.Ruling = ruling
}

func (d *draft) describeCorrection(c *correction.Correction, encoded []byte, filterError error) order.SnapshotCorrection {
	out := order.SnapshotCorrection{ID: c.ID, Kind: c.Kind, Shadow: c.Mode == correction.Shadow, Digest: digest(encoded), Detector: c.Params.Detector}
	f := c.Params.Filter
	if f == nil {
		return out
	}
	out.Detector = f.Detector
	if f.Detector == correction.DetectorPatterns {
		out.Patterns = d.digestJSON(c.ID+".patterns", [2][]string{f.Patterns, ready.Expand(&c.Params).Regexps})
	}
	if filterError != nil {
		out.Error = filterError.Error()
	}
	return out
}

// addLimits adds the limits that can apply to the wanted models, with their usage.
func (d *draft) addLimits(policy *policyView, now int64) {
	byCounter := map[string]int{}
	for c := range policy.corrections {
		if c.Kind != correction.Rate || !d.mayApply(c) || len(d.out.Limits) == order.MaxSnapshotCorrections {
			continue
		}
		l := order.SnapshotLimit{Correction: c.ID, Metric: c.Params.Metric, Limit: c.Params.Maximum(), Per: c.Params.Per, Most: []order.SnapshotBucket{}}
		if c.Params.Window > 0 {
			l.Window = c.Params.Window.String()
		}
		byCounter[c.NameCounter(time.Now())] = len(d.out.Limits)
		d.out.Limits = append(d.out.Limits, l)
	}
	isListed := func(counter string) bool {
		_, ok := byCounter[counter]
		return ok
	}
	for counter, usage := range d.Limits.Used(now, isListed, order.MaxSnapshotBuckets) {
		l := &d.out.Limits[byCounter[counter]]
		l.Buckets = usage.Buckets
		l.Used = usage.Used
		for _, b := range usage.Most {
			l.Most = append(l.Most, order.SnapshotBucket{Value: d.maskBucket(l.Per, b), Used: b.Used})
		}
	}
}

// maskBucket returns the value that a bucket counts by, with pseudonyms for users and addresses.
func (d *draft) maskBucket(per string, b limit.Bucket) string {
	if value, ok := strings.CutSuffix(b.Value, limit.TokenCounting); ok {
		b.Value = value
		return strings.TrimSpace(d.maskBucket(per, b) + " (token-counting requests)")
	}
	switch {
	case b.Value == "":
		return ""
	case b.By == limit.ByKey:
		return "key " + b.Value + ", " + per + " unknown"
	case b.By == limit.ByOrg:
		return "org " + b.Value + ", " + per + " unknown"
	case per == "user":
		return d.Pseudonyms.User(b.Value)
	case per == "ip":
		return d.maskAddress(b.Value)
	}
	return b.Value
}

func (d *draft) maskAddress(value string) string {
	if network, err := netip.ParsePrefix(value); err == nil {
		return d.Pseudonyms.Prefix(network).String()
	}
	if address, err := netip.ParseAddr(value); err == nil {
		return d.Pseudonyms.Addr(address).String()
	}
	return "?"
}
