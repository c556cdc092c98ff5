package registry

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/lib/timex"
	"andon/order"
)

// Deliveries says which request records have reached ClickHouse. Its methods are called under the state's lock, so
// they must not wait.
type Deliveries interface {
	// FindDeliveredUntil returns a time before which every request that ended at a gateway is in ClickHouse or in
	// ListLosses. It returns the zero time if the gateway has delivered nothing.
	FindDeliveredUntil(gateway string) time.Time

	// HasDeliveredAll reports whether a gateway made its last delivery before it left, or before its disk was replaced.
	HasDeliveredAll(gateway string, joined, left time.Time) bool

	// HasDeliveredAfter reports whether the disk with which a gateway left has come back, and has delivered since.
	HasDeliveredAfter(d state.Departure) bool

	// ListLosses returns the records of a period that gateways could not deliver.
	ListLosses(p Period) []api.MissingRecord
}

// UseDeliveries makes answers include the request records in ClickHouse. Call it before the control plane starts.
func (c *Service) UseDeliveries(deliveries Deliveries) { c.deliveries = deliveries }

// StoresRequests reports whether gateways deliver their request records to ClickHouse.
func (c *Service) StoresRequests() bool { return c.deliveries != nil }

// Split says which request records ClickHouse answers for in one question, and which the gateways do. Deliveries go on
// meanwhile, so both must get the same Split. Then no record counts twice, and the last seconds are not missing.
type Split struct {
	// Cutoffs has every listed gateway. ClickHouse answers for all records of the others.
	Cutoffs order.Cutoffs
}

// SplitRecords returns the Split for a question, or nil if ClickHouse is not configured. The caller holds no lock.
func (c *Service) SplitRecords() *Split {
	if c.deliveries == nil {
		return nil
	}
	split := &Split{Cutoffs: order.Cutoffs{}}
	c.View(func(*state.State) {
		for name := range c.Points {
			split.Cutoffs[name] = c.deliveries.FindDeliveredUntil(name)
		}
	})
	return split
}

// ExcludeOtherKeys leaves all their records to the gateways whose pseudonyms the control plane cannot make, and
// reports whether there are any. A search by a user's name needs that. The caller holds no lock.
func (c *Service) ExcludeOtherKeys(split *Split) (hasOthers bool) {
	own := c.Cfg.Pseudonyms
	c.View(func(*state.State) {
		for name, p := range c.Points {
			key := p.PseudonymKey()
			if key != "" && (own == nil || key != own.ID()) {
				split.Cutoffs[name] = time.Time{}
				hasOthers = true
			}
		}
	})
	return hasOthers || own == nil
}

// MoveCutoffsToStarts lets each connected gateway answer for all requests that its process has served, because only
// that process knows the names of their users. The caller holds no lock.
func (c *Service) MoveCutoffsToStarts(split *Split) {
	c.View(func(*state.State) {
		for _, p := range c.Live() {
			if !p.started.IsZero() && p.started.Before(split.Cutoffs[p.Gateway]) {
				split.Cutoffs[p.Gateway] = p.started
			}
		}
	})
}

// covers reports whether ClickHouse has answered for all of a gateway's records in a period. s may be nil.
func (s *Split) covers(gateway string, p Period) bool {
	if s == nil {
		return false
	}
	cutoff, wasListed := s.Cutoffs[gateway]
	return !wasListed || !p.Until.IsZero() && !cutoff.Before(p.Until)
}

// includes reports whether ClickHouse has answered for any of a gateway's records. s may be nil.
func (s *Split) includes(gateway string) bool {
	if s == nil {
		return false
	}
	cutoff, wasListed := s.Cutoffs[gateway]
	return !wasListed || !cutoff.IsZero()
}

// narrowGaps starts each gateway's gap at its cutoff, and drops the gaps that end before it. s may be nil.
func (s *Split) narrowGaps(gaps []api.MissingRecord) []api.MissingRecord {
	if s == nil {
		return gaps
	}
	for i := range gaps {
		gaps[i].Since = s.Cutoffs[gaps[i].Gateway].UTC()
	}
	return slices.DeleteFunc(gaps, func(gap api.MissingRecord) bool { return !gap.Until.IsZero() && !gap.Until.After(gap.Since) })
}

// FindStoredPeriod returns the period of which ClickHouse keeps request records, by control.requests.keep.
func (c *Service) FindStoredPeriod() Period {
	return Period{Since: c.Cfg.Now().Add(-cmp.Or(c.Cfg.Requests.Keep, controlconfig.DefaultRequestsKeep))}
}

// ListStoredLosses is ListLosses for an answer that includes the records in ClickHouse. The caller holds the state's lock.
func (c *Service) ListStoredLosses(s *state.State, p Period) []api.MissingRecord {
	q := &Question{Period: p}
	if c.deliveries != nil {
		q.Split = &Split{}
	}
	return MergeGaps(c.listLosses(s, q, nil))
}

// findLoss reports whether an answer lacks records that a gateway made in a period, and that have gone with its disk.
// since is when the loss starts, if ClickHouse has the earlier records.
func (c *Service) findLoss(q *Question, gateway string, gone Period) (since time.Time, isLost bool) {
	if !q.Period.overlaps(gone.Since, gone.Until) {
		return time.Time{}, false
	}
	if !q.Split.includes(gateway) {
		return time.Time{}, true
	}
	if c.deliveries.HasDeliveredAll(gateway, gone.Since, gone.Until) {
		return time.Time{}, false
	}
	delivered := c.deliveries.FindDeliveredUntil(gateway)
	if !delivered.Before(gone.Until) { // That is the progress of a later disk.
		return time.Time{}, true
	}
	return delivered.UTC(), q.Period.overlaps(timex.Later(gone.Since, delivered), gone.Until)
}

// NewStoreGap returns the gap of an answer that only gateways have given, because ClickHouse has failed.
func NewStoreGap(err error) api.MissingRecord {
	why := strings.TrimSuffix(err.Error(), ".")
	if errors.Is(err, context.DeadlineExceeded) {
		why = "ClickHouse did not answer in time"
	}
	return api.MissingRecord{Gateway: api.StoreName, Kind: api.GapStoreDown, Why: why}
}
